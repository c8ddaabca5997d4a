// Bundles the programs that run on the test bed, because loading hundreds of modules one by one takes four
// times the CPU time. Mocha does this once, before the scenarios.
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))

export const mochaGlobalSetup = () =>
  build({
    entryPoints: [
      here('mesh-process.js'),
      here('relay-process.js'),
      // Thread programs are loaded from the folder of the code that starts them.
      here('../../../src/network/bulk/chunk-worker.js'),
      here('../../../src/network/reach/webrtc-port-worker.js'),
    ],
    // Next to dist/bin, because the bundled UPnP code reads a package.json two folders up.
    outdir: here('../../../bed'),
    entryNames: '[name]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    logLevel: 'warning',
    // Native modules.
    external: ['hyperdht', 'msgpackr-extract', 'node-datachannel'],
    // Bundled CommonJS modules need `require` for Node's own modules.
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
  })
