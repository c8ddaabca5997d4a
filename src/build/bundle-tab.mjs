// Bundles what runs in a browser's tab that trains along: the project's own code, with stand-ins for what Node has and a
// browser has not.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { build } from 'esbuild'
import { bundledFiles, licenceNotices } from './notices.mjs'

const own = (name) => resolve('src/peer/tab/stand-ins', name)
const nothing = own('nothing.cjs')

const modules = {
  'node:crypto': own('crypto.ts'),
  crypto: own('crypto.ts'),
  'node:events': own('events.ts'),
  events: own('events.ts'),
  'node:net': own('net.ts'),
  'node:path': own('path.ts'),
  'node:timers/promises': own('timers.ts'),
  'onnxruntime-node': own('onnxruntime.ts'),
}
/** Of Node's alone, or for parts of the network that a tab has not. */
const missing =
  /^(node:|(fs|os|dgram|http|https|stream|util|worker_threads|path|url|module|buffer|child_process|perf_hooks|net|tls|dns|zlib|async_hooks)$|ws$|@libp2p\/(mdns|upnp-nat|kad-dht|pnet)$|@huggingface\/(hub|gguf)|@tensorflow\/tfjs-(backend|node))/

const standIns = {
  name: 'stand-ins',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\.?\/.*signatures\.js$/ }, ({ importer, path }) =>
      resolve(importer, '..', path).endsWith('/src/network/admission/signatures.js')
        ? { path: own('signatures.ts') }
        : undefined,
    )
    onResolve(
      { filter: /^\.\/(reach\/)?(reach|probe|certificate|stun|machine-probe)\.js$/ },
      ({ importer }) => (importer.includes('/src/network/') ? { path: nothing } : undefined),
    )
    onResolve({ filter: /\/transports\.js$/ }, ({ importer }) =>
      importer.includes('/src/network/') ? { path: own('transports.ts') } : undefined,
    )
    onResolve({ filter: /\/package-root\.js$/ }, () => ({ path: own('package-root.ts') }))
    onResolve({ filter: /^node:worker_threads$/ }, ({ importer }) => ({
      path: own(importer.endsWith('/serving.ts') ? 'own-thread.ts' : 'workers.ts'),
    }))
    onResolve({ filter: /^[^./]/ }, ({ path }) => {
      if (path in modules) return { path: modules[path] }
      return missing.test(path) ? { path: nothing } : undefined
    })
  },
}

const folder = 'dist/tab'
const { metafile, outputFiles } = await build({
  entryPoints: {
    peer: 'src/peer/tab/peer/program.ts',
    thread: 'src/peer/tab/engine/thread.ts',
    page: 'src/peer/tab/page/page.tsx',
    style: 'src/peer/tab/page/page.css',
  },
  outdir: folder,
  chunkNames: '[name]-[hash]',
  write: false,
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'browser',
  target: 'es2022',
  minify: true,
  keepNames: true,
  metafile: true,
  logLevel: 'warning',
  define: { 'process.env.NODE_ENV': '"production"' },
  inject: [own('globals.ts')],
  plugins: [standIns],
})

// A page may be loading from there: what is the same is left alone.
mkdirSync(folder, { recursive: true })
const place = (name, contents) => {
  const path = join(folder, name)
  if (!existsSync(path) || !readFileSync(path).equals(contents)) writeFileSync(path, contents)
}
const files = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]))
const headers = readFileSync('src/peer/tab/page/_headers', 'utf8')
files.set('_headers', Buffer.from(headers))
// For hosts that send no headers of ours. Pages cannot say themselves who may show them in a frame.
const policy = /^ +content-security-policy: (.+); frame-ancestors/m.exec(headers)[1]
const page = readFileSync('src/peer/tab/page/index.html', 'utf8')
files.set(
  'index.html',
  Buffer.from(
    page.replace(
      '<meta charset="utf-8">',
      `$&\n    <meta http-equiv="content-security-policy" content="${policy}">`,
    ),
  ),
)
// These also cover the files that are copied below, since onnxruntime-web is in the bundle.
files.set('NOTICES.txt', Buffer.from(licenceNotices(bundledFiles(metafile))))
for (const [name, contents] of files) place(name, contents)

// What ONNX Runtime loads by itself: one for processors, one for graphics cards too.
const runtime = 'node_modules/onnxruntime-web/dist'
const loaded = ['', '.asyncify'].flatMap((kind) =>
  ['mjs', 'wasm'].map((end) => `ort-wasm-simd-threaded${kind}.${end}`),
)
for (const name of loaded) {
  const [from, to] = [join(runtime, name), join(folder, name)]
  if (!existsSync(to) || statSync(to).size !== statSync(from).size) copyFileSync(from, to)
}
for (const name of readdirSync(folder))
  if (!files.has(name) && !loaded.includes(name)) rmSync(join(folder, name))

if (process.argv.includes('--sizes')) {
  const sizes = {}
  for (const { inputs } of Object.values(metafile.outputs))
    for (const [path, { bytesInOutput }] of Object.entries(inputs)) {
      const name =
        /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? path.split('/').slice(0, 2).join('/')
      sizes[name] = (sizes[name] ?? 0) + bytesInOutput
    }
  for (const [name, bytes] of Object.entries(sizes)
    .sort((a, b) => b[1] - a[1])
    .slice(0, 20))
    console.log(Math.round(bytes / 1024), name)
}
