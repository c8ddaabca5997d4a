// Friends who train in a browser, using a page from a web host that knows nothing about the run.
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { needBrowser } from '../../views/web/browsers.js'
import type { Bed, Host } from './bed.js'
import type { Flock } from './flock.js'

export type BrowserName = 'chromium' | 'firefox'

const program = (name: string) => fileURLToPath(new URL(`${name}-process.js`, import.meta.url))

/** Call this in a `describe` before anything that removes machines, or the browsers would keep running. */
export function visitorsOn(bed: () => Bed, flock: () => Flock) {
  const visitors: ChildProcess[] = []
  afterEach(async () => {
    for (const visitor of visitors.splice(0)) {
      visitor.stdin?.end()
      if (visitor.exitCode === null) await once(visitor, 'exit')
    }
  })
  return {
    /** Skips the test if this browser is not available. */
    need(test: Mocha.Context, browser: BrowserName = 'chromium'): void {
      needBrowser(test, browser === 'firefox' ? 'FIREFOX' : 'CHROMIUM')
    },

    /** Starts a web host on the network `wan`, and returns its address. */
    async site(): Promise<string> {
      const host = bed().host('site', 'wan', 30)
      const { stdout } = bed().node(host, program('site'))
      await once(stdout ?? assert.fail(), 'data')
      return `https://${host.address}/skein/`
    },

    /** Opens the link printed by a peer in a browser, and trains there. */
    async visit(
      host: Host,
      site: string,
      of: string,
      name: string,
      browser: BrowserName = 'chromium',
    ): Promise<void> {
      const { link = assert.fail('no link') } = await flock().next('listening', ({ peer }) => peer === of)
      // Chromium aborts all its requests when an address of its machine changes.
      await bed().settled(host)
      const visitor = bed().node(host, program('visitor'), [browser, `${site}#${link}`, name])
      visitor.stderr?.on('data', (text) => console.log(`      ${name}: ${text}`))
      visitor.once('exit', (code) => assert.ok(!code, `the browser of ${name} failed`))
      visitors.push(visitor)
    },
  }
}
