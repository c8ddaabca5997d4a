// Finds the files of each suite of ../jobs.cjs, and the jobs that a change calls for. It needs no package and no build.
const { readdirSync, readFileSync } = require('node:fs')
const { join, posix } = require('node:path')
const { jobs } = require('../jobs.cjs')

const root = join(__dirname, '..')

/** All paths in test/. The sources decide, because dist keeps the compiled files of tests that were removed. */
const paths = readdirSync(root, { recursive: true })
  .map((path) => path.replaceAll('\\', '/'))
  .sort()
const endingIn = (suffix) => paths.filter((path) => path.endsWith(suffix))

/** These files, in the order of the first of the beginnings that each has. */
const ordered = (beginnings, files) => [
  ...new Set(beginnings.flatMap((beginning) => files.filter((file) => file.startsWith(beginning)))),
]

const listed = Object.entries(jobs).flatMap(([job, { lanes }]) =>
  lanes.flatMap((suites, lane) => suites.map((suite) => ({ ...suite, job, lane, beginnings: suite.files }))),
)

/** The suite that lists the longest beginning of this path, if any lists one. */
function suiteOf(path) {
  const match = ({ beginnings }) =>
    Math.max(0, ...beginnings.filter((one) => path.startsWith(one)).map(({ length }) => length))
  return listed.filter((suite) => match(suite) > 0).sort((a, b) => match(b) - match(a))[0]
}

const long = endingIn('.long.ts')

/** The suites of all jobs, with the whole paths of their files. */
const suites = listed.map((suite) => ({
  ...suite,
  files: ordered(
    suite.beginnings,
    long.filter((file) => suiteOf(file) === suite),
  ),
}))

/** What `npm test` runs, slowest first. */
const quick = {
  mode: 'quick',
  files: ordered(['network/', 'peer/', 'protocol/swarm/', ''], endingIn('.test.ts')),
}

/** Measurements that no job runs. */
const benchmarks = { mode: 'network-serial', files: endingIn('.bench.ts') }

/** These files, and all in test/ that they import or start, also indirectly. */
function withHelpers(files) {
  const found = new Set(files)
  for (const file of found)
    for (const [, name] of readFileSync(join(root, file), 'utf8').matchAll(/'([\w./-]+)\.js'/g)) {
      const helper = posix.join(file, '..', `${name}.ts`)
      if (paths.includes(helper)) found.add(helper)
    }
  return [...found]
}

/** Every job depends on these. */
const sharedByAll = /^(package(-lock)?\.json$|\.ci\/|test\/jobs\.cjs$|test\/support\/(?!.*\.test\.ts$))/

/**
 * @param {readonly string[]} changed paths from the project's root
 * @returns {Map<string, string[]>} each job that guards some of these paths, with those paths
 */
function jobsGuarding(changed) {
  const guarded = Object.entries(jobs).map(([job, { guards }]) => {
    const tests = suites.filter((suite) => suite.job === job).flatMap(({ files }) => files)
    const code = withHelpers(tests).map((file) => `test/${file}`)
    // Python programs and stored data lie beside the tests that use them.
    const isData = (path) =>
      !/\.(ts|md)$/.test(path) && tests.some((file) => path.startsWith(`test/${posix.dirname(file)}/`))
    const isGuarded = (path) =>
      guards.some((guard) => path.startsWith(guard)) ||
      sharedByAll.test(path) ||
      code.includes(path) ||
      isData(path)
    return [job, changed.filter(isGuarded)]
  })
  return new Map(guarded.filter(([, own]) => own.length > 0))
}

module.exports = { jobs, paths, suites, quick, benchmarks, withHelpers, jobsGuarding }
