// Runs tests by name: node test/support/run-tests.cjs NAME[,NAME...] [MOCHA OPTION...]
// A name is a job, a mode, `benchmarks`, or whole words of a path, such as `soak` or `peer/tab`.
const { spawn } = require('node:child_process')
const { once } = require('node:events')
const picomatch = require('picomatch')
const { modes, mochaOptions } = require('./modes.cjs')
const { jobs, suites, quick, benchmarks } = require('./suites.cjs')

function hasName(name, suite, file) {
  if (Object.hasOwn(jobs, name)) return suite.job === name
  if (Object.hasOwn(modes, name)) return suite.mode === name && suite !== benchmarks
  if (name === 'benchmarks') return suite === benchmarks
  const words = (path) => `/${path}/`.replace(/[/.-]+/g, '/')
  return words(file).includes(words(name))
}

function refuse(name, pattern) {
  console.error(`no test has the name "${name}"${pattern ? ` and matches SKEIN_FILES=${pattern}` : ''}`)
  console.error(
    `give a job (${Object.keys(jobs).join(', ')}), "benchmarks", or a part of a path such as peer/tab`,
  )
  process.exit(2)
}

/** The suites, reduced to their files that have one of these names and match the pattern. */
function select(names, pattern) {
  const matches = picomatch(pattern || '**')
  const named = (some) =>
    [quick, ...suites, benchmarks]
      .map((suite) => ({
        ...suite,
        files: suite.files.filter((file) => matches(file) && some.some((name) => hasName(name, suite, file))),
      }))
      .filter(({ files }) => files.length > 0)
  for (const name of names) if (named([name]).length === 0) refuse(name, pattern)
  return named(names)
}

/** @param {(text: Buffer) => void} [collect] gets the output instead of the terminal */
async function run({ job, mode, files }, options, collect) {
  const { spec, ...configured } = mochaOptions(mode, files)
  const flags = Object.entries(configured).flatMap(([key, value]) =>
    [value].flat().map((one) => `--${key.replace(/[A-Z]/g, '-$&').toLowerCase()}=${one}`),
  )
  const mocha = spawn(
    process.execPath,
    ['node_modules/mocha/bin/mocha.js', '--no-config', ...flags, ...options, ...spec],
    {
      env: {
        ...process.env,
        SKEIN_TEST_MODE: mode,
      },
      stdio: collect ? ['ignore', 'pipe', 'pipe'] : 'inherit',
    },
  )
  for (const stream of [mocha.stdout, mocha.stderr]) stream?.on('data', collect)
  // Not 'close': a process that a failed test has left behind would keep the pipes open.
  const [code, signal] = await once(mocha, 'exit')
  if (code === 0) return
  const what = `the suite with test/${files[0]}${job ? ` in the job ${job}` : ''}`
  console.log(`${what} ${signal ? `died of ${signal}` : 'failed'}`)
  process.exitCode = 1
}

/** Runs the lanes of one job side by side. The first prints as it goes, and the others after it. */
async function runLanes(ofJob, options) {
  const lanes = [...new Set(ofJob.map(({ lane }) => lane))].map(async (lane, position) => {
    const output = []
    for (const suite of ofJob.filter((one) => one.lane === lane))
      await run(suite, options, position === 0 ? undefined : (text) => output.push(text))
    return output
  })
  for (const output of lanes) process.stdout.write(Buffer.concat(await output))
}

async function main([names = 'quick', ...options]) {
  const selected = select(names.split(/[,+]/), process.env.SKEIN_FILES)
  for (const job of new Set(selected.map(({ job }) => job)))
    await runLanes(
      selected.filter((suite) => suite.job === job),
      options,
    )
}

void main(process.argv.slice(2)).then(() => process.stdout.write('', () => process.exit()))
