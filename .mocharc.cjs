// Gives mocha the suite in SKEIN_SUITE, or those of its files that match the pattern in SKEIN_FILES.
const { suiteNamed } = require('./test/support/suites.cjs')

const { files, options } = suiteNamed(process.env.SKEIN_SUITE ?? 'quick', process.env.SKEIN_FILES)

module.exports = {
  spec: files.map((path) => `dist/test/${path.replace(/ts$/, 'js')}`),
  parallel: 'jobs' in options,
  forbidOnly: true,
  slow: 2000,
  ...options,
}
