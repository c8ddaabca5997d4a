// Mocha's usual report, which also appends the full title of each skipped test to .ci/skipped.log.
const { appendFileSync } = require('node:fs')
const { reporters } = require('mocha')

module.exports = class extends reporters.Spec {
  constructor(runner, options) {
    super(runner, options)
    runner.on('pending', (test) => appendFileSync(`${__dirname}/skipped.log`, `${test.fullTitle()}\n`))
  }
}
