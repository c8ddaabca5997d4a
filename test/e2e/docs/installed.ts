// The terminal that the files of the job `manual` share, with skein installed once for all of them.
import { resolve } from 'node:path'
import { textOf } from './pages.js'
import { Shell } from './shell.js'

/** The manual's commands that build and install the package. */
export const installation = [
  'npm ci',
  'npm pack',
  `npm install -g ./skein-${JSON.parse(textOf('package.json')).version}.tgz`,
]

/** A package file to install instead of building one. CI gives it, because it has run the npm scripts itself. */
export const packed = process.env.SKEIN_PACKED

export const shell = new Shell()

before(function () {
  this.timeout(15 * 60_000)
  return shell.open(packed === undefined ? installation : [`npm install -g '${resolve(packed)}'`])
})
after(() => shell.close())
