// What `npm test` gives to mocha. test/jobs.cjs has all other tests.
const { mochaOptions } = require('./test/support/modes.cjs')
const { quick } = require('./test/support/suites.cjs')

const isWanted = require('picomatch')(process.env.SKEIN_FILES || '**')

module.exports = mochaOptions(
  quick.mode,
  quick.files.filter((file) => isWanted(file)),
)
