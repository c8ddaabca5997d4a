// The layers of the design, enforced by `npm run layers`. Type imports count.

/** From the bottom up. A folder imports only from lower layers, so those of one layer never import each other. */
const layers = ['base', 'protocol', 'data|training|network', 'views', 'peer', 'lab', 'cli|api|build']

const pure = '^src/(base/[^/]+$|protocol/)'
const purePackages =
  'zod|msgpackr|multiformats|yaml|immutable|fastest-levenshtein|canonicalize|@noble/hashes|watr'
const toolPackages =
  '@biomejs|c8|dependency-cruiser|esbuild|fast-check|hyparquet-writer|mocha|playwright-core|typedoc|typescript|typescript-native'
const npm = ['npm', 'npm-dev', 'npm-optional', 'npm-peer', 'npm-no-pkg', 'npm-unknown']
const loadedAtOnce = { dynamic: false, dependencyTypesNot: ['type-only'] }

const rule = (name, comment, from, to) => ({ name, comment, severity: 'error', from, to })

/** Files that match `from` import nothing of src/ but what matches `allowed`. */
const importsOnly = (name, comment, from, allowed) =>
  rule(name, comment, { path: from }, { path: '^src/', pathNot: allowed })

/** Only the files below src/ that match `users` import these packages. */
const confined = (packages, users, comment) =>
  rule(
    'confined-package',
    comment,
    { path: '^src/', pathNot: `^src/(${users})` },
    { path: `^node_modules/(${packages})` },
  )

module.exports = {
  forbidden: [
    rule(
      'no-circular',
      'Files that import each other in a circle cannot be read one by one.',
      {},
      { circular: true },
    ),
    rule(
      'no-orphans',
      'A file that nothing imports, and that imports nothing, is dead.',
      // The bundler puts stand-ins in the place of others.
      { orphan: true, pathNot: '\\.d\\.ts$|^src/(build|peer/tab/stand-ins)/' },
      {},
    ),
    rule('no-unresolvable', 'An import must lead somewhere.', {}, { couldNotResolve: true }),
    rule(
      'packages-are-declared',
      'A package that package.json does not list may be gone tomorrow.',
      { path: '^src/' },
      { dependencyTypes: ['npm-no-pkg', 'npm-unknown'] },
    ),
    rule(
      'no-development-packages',
      'The program runs without the packages that only build and test it.',
      { path: '^src/', pathNot: '^src/build/' },
      { path: `^node_modules/(${toolPackages})/`, dependencyTypesNot: ['type-only'] },
    ),

    // 1. Imports point down.
    ...layers.map((layer, i) =>
      importsOnly(
        'imports-point-down',
        'A folder imports only from itself and from lower layers.',
        `^src/(${layer})/`,
        `^src/(${['$1', ...layers.slice(0, i)].join('|')})/`,
      ),
    ),
    rule(
      'every-folder-has-a-layer',
      'Add a new folder to `layers`.',
      { path: '^src/[^/]+/', pathNot: `^src/(${layers.join('|')})/` },
      {},
    ),

    // 2. The protocol is pure, and the runtime is given its world.
    importsOnly('protocol-is-pure', 'What is pure imports only what is pure.', pure, pure),
    importsOnly(
      'runtime-is-given-its-world',
      'What carries out effects runs in the real world and in a virtual one, so it knows neither.',
      '^src/peer/runtime/',
      '^src/(base|protocol|peer/runtime)/',
    ),
    rule(
      'no-node-built-ins',
      'Time, chance and storage come from outside.',
      { path: `${pure}|^src/peer/runtime/` },
      { dependencyTypes: ['core'] },
    ),
    rule(
      'protocol-uses-few-packages',
      'Only schemas, serialisation, persistent maps, the assembler and the nearest word come from packages.',
      { path: pure },
      { dependencyTypes: npm, pathNot: `^node_modules/(${purePackages})/` },
    ),

    // 3. What shows, stores or disturbs a run knows it only by the protocol's types.
    ...['peer/store', 'lab/faults'].map((part) =>
      importsOnly(
        'protocol-types-only',
        'It needs no running peer.',
        `^src/${part}/`,
        `^src/(base|protocol|${part})/`,
      ),
    ),
    importsOnly(
      'views-see-records-only',
      'A view is made of the records of events.jsonl. It knows a model by its sizes.',
      '^src/views/',
      '^src/(base/|protocol/|views/|training/model/config\\.ts$)',
    ),
    rule(
      'views-share-state-and-format',
      'Terminal and page do not import each other.',
      { path: '^src/views/(terminal|web)/' },
      { path: '^src/views/(terminal|web)/', pathNot: '^src/views/$1/' },
    ),
    rule(
      'results-are-returned',
      'Peers, simulations and benchmarks return what they find, and commands show it. A tab has a page of its own.',
      { path: '^src/(peer|lab/(simulator|bench))/', pathNot: '^src/peer/tab/page/' },
      { path: '^src/views/' },
    ),

    // 4. Commands only start things, and engines execute models.
    rule(
      'commands-only-start-things',
      'A command neither speaks on the network nor computes a model, and only `skein storm` simulates by itself.',
      { path: '^src/cli/', pathNot: '^src/cli/commands/storm\\.ts$' },
      {
        path: '^src/(network|training/model|lab/simulator)/',
        pathNot: '^src/training/model/(config|kinds)\\.ts$',
      },
    ),
    rule(
      'models-know-no-engine',
      'Any engine executes them.',
      { path: '^src/training/model/' },
      { path: '^src/training/engine/' },
    ),

    // 5. Each large library is used in one place, and loaded only when it is needed.
    confined(
      '(@libp2p|libp2p|@multiformats)/',
      'network/|peer/tab/stand-ins/',
      'The network can be changed in one place.',
    ),
    confined(
      '@chainsafe/libp2p-gossipsub/',
      'network/gossip/gossip\\.ts$',
      'Its traps are avoided in one module.',
    ),
    confined('@tensorflow/', 'training/', 'Others see the trainer port.'),
    confined(
      '@tensorflow/tfjs-core/',
      'training/model/tensorflow\\.ts$',
      'It is required there, which is several times faster than importing it.',
    ),
    confined('vega|@resvg', 'lab/report/', 'They take a second to load.'),
    rule(
      'nat-traversal-loads-late',
      'A peer that stays on its machine does not wait for its many packages.',
      { path: '^src/network/', pathNot: '^src/network/reach/' },
      { path: '^src/network/reach/(reach|relays/relay)\\.ts$', ...loadedAtOnce },
    ),
    rule(
      'commands-load-late',
      'Help and mistakes are answered before network, engine and simulation are loaded: by import() in an action.',
      { path: '^src/cli/' },
      {
        path: '^src/(lab/(simulator/|experiments/trial\\.|report/|bench/.*(-bench|dump)\\.)|views/web/|peer/.*(run-peer|run-relay|query-status|issue-ticket|revoke-requests|doctor)\\.)',
        ...loadedAtOnce,
      },
    ),
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'types', 'default'] },
  },
}
