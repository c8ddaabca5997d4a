// The test suites: their files, as patterns inside test/, and their options for mocha. test/README.md describes them.
const { globSync } = require('tinyglobby')

const minutes = 60_000
const support = (...names) => names.map((name) => `./dist/test/support/${name}.js`)
const usual = support('v8-flags', 'stacks', 'seeds', 'left-behind')
const inRealTime = [...usual, ...support('priority')]
const onBed = [...support('v8-flags', 'priority'), './dist/test/network/bed/bundle.js']

/** A suite that starts other programs, one file at a time. */
const bed = (files, options) => ({ files, exit: true, timeout: 5 * minutes, ...options })
const engine = (name) =>
  bed([`e2e/reference/${name}-*.bed.ts`, 'training/engine/conformance.test.ts'], { fgrep: `engine ${name}` })

const simulated = '{lab,protocol}/**/*.long.ts'
const traffic = 'network/bed/{cluster,login}-traffic.bed.ts'
const needingAllCores =
  'network/bed/{clusters,full-links,hierarchy,hosts,login-nodes,many,tab,teaching}.bed.ts'

// Files start in the order of their patterns, so the slowest come first.
const suites = {
  quick: {
    files: [
      'protocol/swarm/storms.test.ts',
      '{network,peer}/**/*.test.ts',
      'protocol/swarm/*.test.ts',
      '**/*.test.ts',
    ],
    require: inRealTime,
    jobs: 3,
    timeout: 3 * minutes,
  },
  simulated: {
    files: [simulated],
    require: [...usual, ...support('lowest-priority')],
    jobs: 2,
    timeout: 60 * minutes,
  },
  real: {
    files: [
      '{cli/finetune,peer/memory,peer/tab/*}.long.ts',
      'peer/{large-model,private}.long.ts',
      '**/*.long.ts',
    ],
    except: [simulated],
    require: inRealTime,
    jobs: 4,
    timeout: 10 * minutes,
  },
  'network-serial': bed([needingAllCores], { require: onBed, timeout: 8 * minutes }),
  'network-parallel': bed(['network/bed/{apart,cuts,home,training}.bed.ts', 'network/bed/*.bed.ts'], {
    except: [needingAllCores, traffic],
    require: onBed,
    jobs: 4,
    timeout: 8 * minutes,
  }),
  traffic: bed([traffic], { require: onBed, timeout: 20 * minutes }),
  torch: engine('torch'),
  tensorflow: engine('tensorflow'),
  webgpu: bed(['training/engine/webgpu.bed.ts']),
  pytorch: bed(['e2e/pytorch/*.bed.ts'], {
    require: ['./dist/test/e2e/pytorch/environment.js'],
    timeout: 10 * minutes,
  }),
  reference: bed(['e2e/reference/*.bed.ts']),
  agreement: bed(['e2e/reference/{bits,pytorch,peft,published}.bed.ts'], {
    // An optimizer's steps are compared for one architecture, and gradients for all.
    grep: 'llama\\.cpp|openai-community|a (gpt2|qwen.) twenty steps',
    invert: true,
  }),
  'llama.cpp': bed(['e2e/reference/gguf-adapters.bed.ts']),
  families: bed(['e2e/reference/{families,vocabularies}.bed.ts']),
  manual: bed(['e2e/docs/*.bed.ts']),
  windows: bed(['e2e/windows/*.bed.ts']),
  friends: bed(['e2e/friends/*.bed.ts'], { require: ['./dist/test/network/bed/bundle.js'] }),
  slurm: bed(['e2e/slurm/*.bed.ts'], { timeout: 20 * minutes }),
  soak: bed(['e2e/soak/*.bed.ts'], { timeout: 45 * minutes }),
  thousand: bed(['protocol/swarm/thousand.bed.ts'], { timeout: 60 * minutes }),
  coverage: { files: ['**/*.{test,long}.ts'], require: inRealTime, timeout: 10 * minutes },
}

const name = process.env.SKEIN_SUITE ?? 'quick'
if (!Object.hasOwn(suites, name))
  throw new Error(`there is no suite "${name}"; choose from ${Object.keys(suites).join(', ')}`)
const { files, except = [], ...options } = suites[name]

// The sources decide, because dist keeps the compiled files of tests that were renamed or removed.
const sources = files.flatMap((pattern) => {
  const found = globSync(pattern, { cwd: `${__dirname}/test`, ignore: except })
  if (found.length === 0) throw new Error(`no file matches test/${pattern} of the suite "${name}"`)
  return found.sort()
})

module.exports = {
  spec: [...new Set(sources)].map((path) => `dist/test/${path.replace(/ts$/, 'js')}`),
  parallel: 'jobs' in options,
  forbidOnly: true,
  slow: 2000,
  ...options,
}
