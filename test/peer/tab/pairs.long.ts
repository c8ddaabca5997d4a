// Pairs of features with a tab, in a real browser. Skipped if there is no browser.
import assert from 'node:assert/strict'
import type { Browser } from 'playwright-core'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { PageServer } from '../../../src/views/web/server.js'
import { withOwnCache } from '../../support/own-cache.js'
import { openBrowser } from '../../views/web/browsers.js'
import { runReal } from '../pairs/real.js'
import { itRunsPairs } from '../pairs/runs.js'

/** Runs in the page, and passes on the records of its peer. */
const forwardRecords = `Worker = class extends Worker {
  constructor(...given) {
    super(...given)
    this.addEventListener('message', ({ data }) => data?.is === 'record' && onRecord(data.record))
  }
}`
const listen = ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws']

describe('Pairs with a browser tab', () => {
  let browser: Browser
  let server: PageServer
  withOwnCache()
  before(async function () {
    browser = await openBrowser(this)
    server = await PageServer.open({ host: '127.0.0.1', port: 0, peers: async () => [], ask: async () => {} })
  })
  after(async () => {
    await browser?.close()
    server?.close()
  })

  itRunsPairs('tabs', async (file, evidence, nest) => {
    const page = await browser.newPage()
    page.setDefaultTimeout(90_000)
    const records: EventRecord[] = []
    await page.exposeFunction('onRecord', (record: EventRecord) => records.push(record))
    await page.addInitScript(forwardRecords)
    // A tab with under a twentieth of the others' speed goes on standby, and the test would wait for its rounds for ever.
    // A busy machine starves the browser much more than the peers, so these get a fixed and slow pace.
    const optionsOf = () => ({ engine: 'onnx-cpu', link: true, listen, stepMs: 200 })
    await runReal(file, evidence, nest, optionsOf, async (founder) => {
      const { link = '' } = await founder.next('listening')
      await page.goto(server.linksFor(link)[0])
      await page.getByRole('textbox').fill('worker')
      await page.getByRole('button', { name: 'Train with us' }).click()
      return { records }
    }).finally(() => page.close())
    assert.ok(!records.some(({ type }) => type === 'apart'), 'a tab waits for its leader')
  })
})
