// Ends the output of .ci/run with the times, the skips, every failure again, and the counts: summary.cjs JOB SECONDS
const { execFileSync } = require('node:child_process')
const { readFileSync } = require('node:fs')
const { suites, quick } = require('../test/support/suites.cjs')

const [job, seconds] = process.argv.slice(2)
const linesOf = (name) => readFileSync(`${__dirname}/${name}`, 'utf8').split('\n').filter(Boolean)
const results = linesOf('results.log').map((line) => JSON.parse(line))
const those = (wanted) => results.filter(({ result }) => result === wanted)

const allowed = linesOf('allowed-skips').filter((line) => !line.startsWith('#'))
const unexpected = those('pending').filter(({ title }) => !allowed.some((part) => title.includes(part)))

const reported = new Set(results.map(({ file }) => file?.replace(/^.*\/dist\/test\/(.*)js$/, '$1ts')))
const files = [...suites.filter((suite) => suite.job === job), ...(job === 'core' ? [quick] : [])].flatMap(
  (suite) => suite.files,
)
const silent = results.length === 0 ? [] : files.filter((file) => !reported.has(file))

const failures = [
  ...those('fail').map(({ title, error = '' }) => [title, ...error.split('\n').slice(0, 30)].join('\n')),
  ...unexpected.map(({ title }) => `skipped, but not in .ci/allowed-skips: ${title}`),
  ...(silent.length > 0 ? [`these files ran no test: ${silent.join(', ')}`] : []),
]
// An installation, a check of types, or a mocha that has died can fail without any test.
const steps = linesOf('failures.log')
const failed = failures.length || steps.filter((line) => line.startsWith('FAILED: ')).length

execFileSync(process.execPath, [`${__dirname}/times.mjs`, `${__dirname}/times.log`], { stdio: 'inherit' })
console.log()
for (const { title } of those('pending')) console.log(`skipped: ${title}`)
for (const failure of failures) console.log(`FAILED: ${failure}`)
for (const line of steps) console.log(line)
console.log(
  `the job ${job} took ${(seconds / 60).toFixed(1)} minutes, and skipped ${those('pending').length} tests`,
)
console.log(`${those('pass').length} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1
