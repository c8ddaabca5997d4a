// Bundles the command for Node and the live page for browsers: a peer starts in a third of the time that its 1,500 modules
// would take one by one, and straight from the sources, with no types to check.
import { createHash } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { build } from 'esbuild'
import { bundledFiles, licenceNotices } from './notices.mjs'

const folder = 'dist/bin'
const shared = { bundle: true, format: 'esm', logLevel: 'warning', metafile: true, write: false }

/** What runs on threads and in processes of its own is looked for beside the code that starts it. */
const programs = [
  'src/cli/ask/ask-process.ts',
  'src/cli/hosts/host-agent.ts',
  'src/cli/hosts/engine-check-process.ts',
  'src/lab/bench/engine/engine-process.ts',
  'src/lab/bench/network/network-process.ts',
  'src/lab/bench/engine/products-process.ts',
  'src/training/engine/threads/thread.ts',
  'src/data/documents/pdf-worker.ts',
  'src/network/bulk/chunk-worker.ts',
  'src/network/reach/webrtc-port-worker.ts',
  'src/peer/checkpoints/initial-model-worker.ts',
  'src/peer/dataset/stream/reader-worker.ts',
  'src/peer/dataset/stream/tokenizer-worker.ts',
  'src/peer/state/outer-worker.ts',
  'src/peer/state/vector-worker.ts',
  'src/lab/simulator/storms/storm-thread.ts',
]

/** Native code, and what a model of one's own must share with the program. */
const external = ['@resvg/*', '@tensorflow/*', 'msgpackr-extract', 'node-datachannel', 'onnxruntime-node']

/** HyperDHT's two native libraries come with 30 MB of binaries. Only those for these systems go beside the bundle. */
const addons = ['sodium-native', 'udx-native']
const systems = ['linux-x64', 'linux-arm64', 'darwin-x64', 'darwin-arm64', 'win32-x64']
const addonsBeside = {
  name: 'addons',
  setup: ({ onLoad }) =>
    onLoad({ filter: new RegExp(`(${addons.join('|')})[/\\\\]binding\\.js$`) }, ({ path }) => ({
      // esbuild would try to bundle the argument of a plain call of require.
      contents: `const load = require
module.exports = load('./${basename(dirname(path))}-' + process.platform + '-' + process.arch + '.node')`,
    })),
}

const [{ outputFiles, metafile }, page] = await Promise.all([
  build({
    ...shared,
    entryPoints: ['src/cli/main.ts', 'src/index.ts', ...programs],
    outdir: folder,
    entryNames: '[name]',
    chunkNames: '[name]-[hash]',
    splitting: true,
    platform: 'node',
    target: 'node26',
    external,
    plugins: [addonsBeside],
    // For bundled CommonJS modules that ask for those of Node.
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
  }),
  build({
    ...shared,
    entryPoints: ['src/views/web/browser/page.tsx', 'src/views/web/browser/page.css'],
    outdir: 'dist/page',
    minify: true,
    target: 'es2022',
  }),
])

// The live page is served as a single file, so its notices are a comment in its script, which they must not end.
const comment = licenceNotices(bundledFiles(page.metafile)).replace(/\*(?=\/)|<(?=[/!])/g, '$& ')
mkdirSync('dist/page', { recursive: true })
for (const { path, text } of page.outputFiles)
  writeFileSync(path, path.endsWith('.js') ? `${text}/*!\n${comment}*/\n` : text)

// By which peers and experiments tell one build from another.
const digest = createHash('sha256')
const files = new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]))
for (const name of [...files.keys()].sort()) digest.update(files.get(name))
files.set('digest', Buffer.from(digest.digest('hex')))

for (const addon of addons)
  for (const system of systems)
    files.set(
      `${addon}-${system}.node`,
      readFileSync(join('node_modules', addon, 'prebuilds', system, `${addon}.node`)),
    )

// npm packs `bundleDependencies` whole, with all that they depend on.
const packedWhole = Object.entries(JSON.parse(readFileSync('package-lock.json', 'utf8')).packages)
  .filter(([, { inBundle }]) => inBundle)
  .map(([path]) => `${path}/package.json`)
files.set('NOTICES.txt', Buffer.from(licenceNotices([...bundledFiles(metafile), ...packedWhole])))

// Peers may be running from there, or another build be under way: what is the same is left alone, the rest replaced whole.
mkdirSync(folder, { recursive: true })
for (const [name, contents] of files) {
  const path = join(folder, name)
  if (existsSync(path) && readFileSync(path).equals(contents)) continue
  const fresh = `${path}.${process.pid}`
  writeFileSync(fresh, contents)
  renameSync(fresh, path)
}
// npx made it so when it first linked it, and runs whatever lies there since.
chmodSync(join(folder, 'main.js'), 0o755)
// Chunks of earlier builds have other names.
for (const name of readdirSync(folder))
  if (name.endsWith('.js') && !files.has(name)) rmSync(join(folder, name), { force: true })
