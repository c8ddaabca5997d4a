// Mocha's usual report, which also appends the result of each test to .ci/results.log for summary.cjs.
const { appendFileSync } = require('node:fs')
const { reporters } = require('mocha')

module.exports = class extends reporters.Spec {
  constructor(runner, options) {
    super(runner, options)
    for (const result of ['pass', 'fail', 'pending'])
      runner.on(result, (test, error) => {
        const line = {
          result,
          file: test.file,
          title: test.fullTitle(),
          error: error?.stack ?? error?.message,
        }
        appendFileSync(`${__dirname}/results.log`, `${JSON.stringify(line)}\n`)
      })
  }
}
