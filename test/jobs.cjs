// The jobs of CI. `.ci/run JOB` runs one, the workflow in .github runs all side by side, and README.md explains them.
//
// A test's file decides its job. Every *.test.ts belongs to `npm test`, with which the core begins. Any other test belongs
// to the suite that lists the longest beginning of its path. This file needs no package, so it works before `npm ci`.

/**
 * @typedef {object} Suite Files that one mocha runs, in the order of their paths, so the slowest should come first.
 * @property {string} mode How they run; see support/modes.cjs.
 * @property {string[]} files Beginnings of paths in test/.
 *
 * @typedef {object} Job
 * @property {string} checks What it is for.
 * @property {number} minutes Its duration with installations, on two cores of an AMD EPYC.
 * @property {string[]} installs Functions of .ci/programs.sh.
 * @property {string[]} guards Beginnings of the paths whose changes call for this job, besides those of its own tests.
 * @property {Suite[][]} lanes The lanes run side by side, and the suites of a lane in turn.
 */

/** @returns {Suite} */
const suite = (mode, ...files) => ({ mode, files })
const within = (folder, names) => names.split(' ').map((name) => `${folder}/${name}`)

/** @type {Record<string, Job>} */
const jobs = {
  core: {
    checks:
      '`npm test`, ruff and mypy, stored runs, simulations, whole peers, real text and the installed package',
    minutes: 11,
    installs: ['tools', 'browsers', 'transformers', 'archive'],
    guards: [''],
    lanes: [
      [
        suite('real', 'training/', 'data/', 'network/', 'views/'),
        suite('real', 'peer/private', 'peer/', 'e2e/compat/'),
        suite('network-serial', 'network/bed/teaching'),
        suite('alone', 'e2e/python-lint', 'e2e/package/'),
      ],
      [suite('simulated', ...within('protocol/swarm', 'storms mutations'), 'lab/', 'protocol/')],
    ],
  },
  commands: {
    checks: 'the command line, the library, large models, and the live page and the tab in two browsers',
    minutes: 10,
    installs: ['tools', 'browsers'],
    guards: [...within('src', 'api/ cli/ lab/ peer/ training/engine/ views/ build/ index.ts'), 'peers/'],
    lanes: [
      [
        suite(
          'real',
          ...['cli/finetune', 'peer/memory', 'peer/tab/', 'peer/large-model'],
          ...['views/web/browser', 'cli/', 'api/'],
        ),
      ],
    ],
  },
  homes: {
    checks: 'peers and browsers behind emulated routers, with and without `--internet`',
    minutes: 18,
    installs: ['tools', 'browsers', 'archive'],
    guards: within(
      'src',
      'network/ peer/join/ peer/doctor/ peer/status/ peer/tab/ protocol/core/apart/ protocol/wire/',
    ),
    lanes: [
      [
        suite(
          'network-parallel',
          'e2e/internet/lines',
          ...within('network/bed', 'apart cuts home training'),
          'network/bed/',
        ),
        suite('network-serial', ...within('network/bed', 'full-links many tab')),
        suite('network-serial', 'e2e/internet/'),
      ],
    ],
  },
  clusters: {
    checks: '`--hosts`, login nodes, Slurm, teams with torch.distributed, and the bytes between clusters',
    minutes: 16,
    installs: ['tools', 'slurm', 'torch'],
    guards: [
      ...within('src', 'cli/hosts/ cli/supervisor/ network/ protocol/core/teams/ training/external/'),
      'peers/service/',
    ],
    lanes: [
      [
        suite(
          'network-serial',
          ...within('network/bed', 'hosts clusters login-nodes cluster-traffic login-traffic torch-hosts'),
        ),
      ],
      [suite('alone', 'e2e/slurm/')],
    ],
  },
  python: {
    checks: "the engine `torch`, skein's Python package, users' loops, and models of transformers",
    minutes: 6,
    installs: ['tools', 'compiler', 'torch', 'transformers'],
    guards: [
      ...within('src', 'training/external/ training/engine/torch/ training/model/ peer/external/'),
      'peers/pytorch/',
    ],
    lanes: [
      [suite('pytorch', 'e2e/pytorch/examples', 'e2e/pytorch/pairs')],
      [suite('alone', 'e2e/reference/torch-'), suite('pytorch', 'e2e/pytorch/')],
    ],
  },
  exports: {
    checks: 'models, tokenizers, chat templates and scores against transformers, PEFT, llama.cpp and Ollama',
    minutes: 10,
    installs: ['tools', 'transformers', 'llama', 'ollama'],
    guards: within(
      'src',
      'data/ training/model/ training/engine/ peer/pretrained/ peer/checkpoints/ lab/scoring/',
    ),
    lanes: [[suite('alone', 'e2e/reference/templates')], [suite('alone', 'e2e/reference/')]],
  },
  platforms: {
    checks: 'Windows in Wine, Arm in QEMU, and the engines `onnx-webgpu` and `tensorflow`',
    minutes: 7,
    installs: ['tools', 'lists', 'wine', 'vulkan', 'tensorflow', 'archive'],
    guards: within('src', 'base/node/ build/ cli/hosts/ cli/supervisor/ training/engine/'),
    lanes: [
      [suite('alone', 'e2e/arm/hosts')],
      [
        suite('alone', 'e2e/arm/', 'e2e/windows/'),
        suite('alone', 'training/engine/webgpu'),
        suite('alone', 'e2e/reference/tensorflow-'),
      ],
    ],
  },
  manual: {
    checks: 'the commands of the README and the manual, and the tutorial with its published model',
    minutes: 14,
    installs: ['tools', 'torch', 'ollama', 'archive'],
    guards: [
      ...within('src', 'cli/ build/ protocol/recipe/ training/engine/int8/ views/'),
      'README.md',
      'docs/',
      'peers/',
    ],
    lanes: [[suite('alone', 'e2e/docs/')]],
  },
  endurance: {
    checks:
      'five machines under everyday faults for 15 minutes, 1,000 simulated peers, and 1,200 more storms',
    minutes: 17,
    installs: ['tools', 'archive'],
    guards: within('src', 'protocol/core/ protocol/recipe/ peer/runtime/ peer/store/ lab/simulator/'),
    lanes: [[suite('alone', 'e2e/endurance/soak')], [suite('simulated', 'e2e/endurance/')]],
  },
}

module.exports = { jobs }
