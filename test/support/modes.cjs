// The ways in which mocha runs a suite of ../jobs.cjs: how many files at once, at which priority, and with which hooks.

const minutes = 60_000
const support = (...names) => names.map((name) => `./dist/test/support/${name}.js`)
const usual = support('v8-flags', 'stacks', 'seeds', 'left-behind')
const inRealTime = [...usual, ...support('priority', 'no-extra-certificates')]
/** Other programs may leave handles open, so mocha exits by itself. Timeouts only end a test that hangs. */
const alone = { require: [], exit: true, timeout: 10 * minutes }
const onBed = { ...alone, require: [...support('v8-flags', 'priority'), './dist/test/network/bed/bundle.js'] }

const modes = {
  /** `npm test`. */
  quick: { require: inRealTime, jobs: 3, timeout: 3 * minutes },
  /** Real peers often wait, so more files run at once than there are cores. */
  real: { require: inRealTime, jobs: 4, timeout: 10 * minutes },
  /** Tests in virtual time get the cores while those of other lanes wait. */
  simulated: { require: [...usual, ...support('lowest-priority')], jobs: 2, timeout: 60 * minutes },
  /** Between emulated routers. */
  'network-parallel': { ...onBed, jobs: 4 },
  /** The same, for scenarios that need all cores. */
  'network-serial': { ...onBed, timeout: 20 * minutes },
  /** One file at a time, for tests that start other programs. */
  alone,
  /** The same, with skein's Python package installed. */
  pytorch: { ...alone, require: ['./dist/test/e2e/pytorch/environment.js'] },
}

/** Mocha's options for running these files of test/ in a mode. */
function mochaOptions(mode, files) {
  const { require: hooks, ...options } = modes[mode]
  return {
    spec: files.map((path) => `dist/test/${path.replace(/ts$/, 'js')}`),
    require: [...hooks, ...support('record-times')],
    parallel: 'jobs' in options,
    forbidOnly: true,
    slow: 2000,
    ...options,
  }
}

module.exports = { modes, mochaOptions }
