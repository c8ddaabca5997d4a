// The live page in a real browser. Skipped if there is none.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import type { Browser, Page, Request } from 'playwright-core'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import type { AskModel } from '../../../src/views/questions.js'
import { afterRecord } from '../../../src/views/state/fold.js'
import { type SwarmState, unseenSwarm } from '../../../src/views/state/swarm-state.js'
import type { LocalPeer } from '../../../src/views/web/connections.js'
import { PageServer } from '../../../src/views/web/server.js'
import {
  applied,
  at,
  endRecords,
  joined,
  outlook,
  runRecords,
  sites,
  stepLoss,
  validated,
} from '../records.js'
import { openBrowser } from './browsers.js'

describe('The live page in a browser', () => {
  let browser: Browser
  let server: PageServer
  let page: Page
  let state: SwarmState
  const peers: readonly LocalPeer[] = []
  /** Errors that the browser reported. */
  const complaints: string[] = []

  before(async function () {
    browser = await openBrowser(this)
    // Shared by all tests, because opening a new page takes three times as long as reusing one.
    page = await browser.newPage()
    // Shorter than the test's own limit, because this error names what was missing.
    page.setDefaultTimeout(15_000)
    page.on('pageerror', ({ message }) => complaints.push(message))
    page.on('console', (message) => message.type() === 'error' && complaints.push(message.text()))
  })
  after(() => browser?.close())

  const markup = '<img src=x onerror=alert(1)></script><b>&amp;'
  const ask: AskModel = async (question, show, stop) => {
    show({ by: 'trained', name: 'version 6', text: question })
    if (question === 'wait') await once(stop, 'abort')
    else show({ by: 'base', text: `${markup}${'w'.repeat(200)}` })
  }
  const region = (name: string) => page.getByRole('region', { name, exact: true })
  const unfold = () => page.getByText(/^Protocol:/).click()
  const serve = (port = 0) => PageServer.open({ host: '127.0.0.1', port, peers: async () => peers, ask })
  const tell = (...records: readonly EventRecord[]): void => {
    for (const record of records) {
      state = afterRecord(state, record)
      server.record(state, record)
    }
  }
  const shows = (words: string) => page.getByText(words).first().waitFor()

  beforeEach(async () => {
    state = unseenSwarm()
    server = await serve()
    tell(...runRecords(6))
    await page.setViewportSize({ width: 1280, height: 720 })
    await page.goto(server.ownUrl)
    await page.getByText('live', { exact: true }).waitFor()
    await unfold()
  })
  afterEach(async () => {
    // Before the server closes. Otherwise the page would try to reconnect and report errors.
    await page.goto('about:blank')
    await page.unrouteAll()
    server.close()
  })

  it('draws the run without errors, and stays live through a change of leader', async () => {
    const leaders = () => page.getByRole('row').filter({ hasText: 'leads' })
    await leaders().filter({ hasText: 'anser' }).waitFor()
    tell(
      at(30, 'branta', {
        type: 'leader',
        term: 2,
        leader: 'branta',
        id: 'id-branta' as never,
        reason: 'anser fell silent',
      }),
    )
    await leaders().filter({ hasText: 'branta' }).waitFor()
    assert.equal(await leaders().count(), 1)
    await shows('term 2: branta, anser fell silent')
    tell(applied(31, 7, 'cygnus', 'branta'))
    await shows('17: version 7 by cygnus, 10 steps, staleness 1')
    assert.deepEqual(complaints.splice(0), [])
  })

  it('opens with the results, and the protocol folded away', async () => {
    const [started] = runRecords(0)
    const config = runSchema.parse({ adapter: {}, data: { at: 'home' } })
    tell(
      { ...started, base: 'geese/chat', config, tokensPerStep: 100 } as EventRecord,
      sites(17, ['a', 'b'], 1),
      outlook(18),
    )
    await page.reload()
    for (const words of [
      'Model: geese/chat, adapters, private',
      '1000 tokens that stay at 2 sites',
      'about 5 s',
      '5.500 → 3.250',
    ])
      await shows(words)
    assert.deepEqual(await page.locator('h2').allTextContents(), [
      'Loss',
      'Validation loss by site',
      'Learning rate',
      'Ask the model',
      'Sites',
      'Machines',
    ])
    await page.getByRole('row', { name: 'cygnus south 33 % 2000 2' }).waitFor()
  })

  it('shows a worker its own rounds if it hears of no others', async () => {
    await page.goto('about:blank')
    server.close()
    server = await serve()
    tell(
      runRecords(0)[0],
      at(5, 'anser', {
        type: 'contributed',
        assignment: assignmentId(1),
        bytes: 1,
        codec: 'int4',
        norm: 1,
        loss: 2.5,
      }),
    )
    await page.goto(server.ownUrl)
    await region('Loss').getByText('anser 2.500').waitFor()
    await region('Machines').getByText('1 sent').waitFor()
  })

  it('shows the exact match of the latest validation', async () => {
    for (const version of [0, 7, 8])
      tell({ ...validated(20, version, 1), exact: { right: version, of: 10 } } as EventRecord)
    await shows('95 % confidence interval, 8 of 10 right')
    await shows('accuracy (exact match), version 8')
    await region('Accuracy').getByText('exact match 80 %').waitFor()
  })

  it('smooths the training loss, and downloads it as it was', async () => {
    await region('Loss').getByText('training 4.400').waitFor()
    await page.getByRole('slider').fill('0.5')
    await region('Loss').getByText('training 4.490').waitFor()
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('Download CSV').click()])
    assert.match(await text(await file.createReadStream()), /^training loss,run,6,11,60,4.4$/m)
  })

  for (const width of [390, 1_400])
    it(`shows markup in names and answers as text, and both answers side by side, in ${width} px`, async () => {
      await page.setViewportSize({ width, height: 900 })
      const name = markup + 'n'.repeat(80)
      const answers = [{ question: name, expected: name, answer: name }]
      tell({ ...runRecords(0)[0], name, base: name } as EventRecord, joined(17, name), sites(17, [name], 1))
      tell(
        at(18, name, { type: 'answers', version: 6, answers }),
        at(18, name, { type: 'warning', message: name }),
      )
      for (const part of ['Machines', 'Sites', 'Samples', 'Validation loss by site', 'Warnings'])
        await region(part).getByText(name).first().waitFor()
      await page.getByRole('textbox').fill(markup)
      await page.keyboard.press('Enter')
      const [trained, base] = ['trained', 'base'].map((by) =>
        page.getByLabel(`${by} model`).getByText(markup),
      )
      await base.waitFor()
      const [left, right] = [(await trained.boundingBox())!, (await base.boundingBox())!]
      assert.ok(left.x + left.width < right.x)
      assert.equal(await page.locator('img').count(), 0)
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), width)
      assert.deepEqual(complaints.splice(0), [])
    })

  it('stops an answer on request', async () => {
    await page.getByRole('textbox').fill('wait')
    await page.getByRole('button', { name: 'Ask' }).click()
    await shows('trained, version 6')
    await page.getByRole('button', { name: 'Stop' }).click()
    await shows('Stopped.')
  })

  it('offers the ticket and the box only with the key', async () => {
    const addresses = ['/ip4/192.0.2.1/tcp/1']
    tell(at(17, 'anser', { type: 'listening', id: peerId('id-anser'), addresses, ticket: 'skein1abc' }))
    await page.getByText('Invite a machine').click()
    await shows('skein join skein1abc')
    assert.equal(await page.locator('.invite code').textContent(), 'skein join skein1abc')
    await page.goto(server.urls[0])
    await shows('skein: trio')
    await shows('only for the user who started the run')
    assert.equal(await page.getByRole('textbox').or(page.getByText('Invite')).count(), 0)
  })

  it('says that the program has stopped, and continues when it is back', async () => {
    const { port } = new URL(server.urls[0])
    server.close()
    await shows('stopped; this page continues when the run does')
    server = await serve(Number(port))
    tell(...runRecords(9))
    await shows('19: version 9 by cygnus, 10 steps, staleness 0')
    complaints.splice(0)
  })

  it('needs a single response to draw, and afterwards receives only news', async () => {
    const asked: string[] = []
    const ask = (request: Request) => asked.push(new URL(request.url()).pathname)
    // A route keeps the browser from using its cache.
    await page.route('**/events', () => {})
    page.on('request', ask)
    await page.reload()
    await page.getByRole('heading', { name: 'Machines' }).waitFor()
    await page.getByText('The peers are starting.').first().waitFor()
    while (!asked.includes('/events')) await page.waitForEvent('request')
    page.off('request', ask)
    assert.deepEqual(
      asked.filter((path) => path.startsWith('/')),
      ['/', '/events'],
    )
  })

  it('shows a peer as gone once its process has ended', async () => {
    await region('Machines')
      .getByRole('row', { name: /branta/ })
      .getByText('training, step 7')
      .waitFor()
    server.note('peer branta ended unexpectedly (killed by SIGKILL)', 'branta')
    await region('Machines')
      .getByRole('row', { name: /branta/ })
      .getByText('gone')
      .waitFor()
    await shows('peer branta ended unexpectedly (killed by SIGKILL)')
  })

  it('says at the end that the run is over, and how it ended', async () => {
    tell(...endRecords())
    await shows('12 versions applied')
    assert.equal(await page.getByRole('progressbar').getAttribute('value'), '1')
    server.close()
    await shows('the run has ended')
    assert.deepEqual(complaints.splice(0), [])
  })

  it('says that the connection is lost if the server vanishes', async () => {
    await page.route('**/events', (route) => route.abort())
    await page.reload()
    await shows('connection lost, trying again')
    complaints.splice(0)
  })

  it('fits a phone, and lets wide tables scroll', async () => {
    await page.setViewportSize({ width: 390, height: 844 })
    const widths = () => page.evaluate('[document.documentElement.scrollWidth, innerWidth]')
    assert.deepEqual(await widths(), [390, 390])
    const last = page.getByRole('columnheader', { name: 'received' })
    await last.scrollIntoViewIfNeeded()
    assert.ok(await page.getByRole('rowheader', { name: 'cygnus' }).first().isVisible())
    assert.deepEqual(await widths(), [390, 390])
  })

  it('shows clusters and machines on a phone without unfolding or scrolling', async () => {
    await page.setViewportSize({ width: 390, height: 844 })
    const clusters = ['north', 'south'].map((cluster) => {
      const machines = [`${cluster}-laptop`, `${cluster}-workstation`]
      return {
        cluster,
        size: 2,
        machines,
        voters: machines,
        heads: machines.slice(1),
        interClusterBytes: 12e6,
      }
    })
    tell(joined(17, 'north-workstation'), at(18, 'anser', { type: 'clusters', clusters }))
    await page.reload()
    for (const name of ['Clusters', 'Machines']) {
      const table = (await region(name).getByRole('table').boundingBox())!
      const box = (await region(name).getByRole('group').first().boundingBox())!
      assert.ok(table.width <= box.width + 1, `${name}: ${table.width} px in ${box.width} px`)
    }
  })

  it('shows details of a round by mouse and by keyboard', async () => {
    const rounds = page.getByRole('application')
    await rounds.focus()
    // First the latest round, then that of the peer above.
    await page.keyboard.press('ArrowUp')
    await page.keyboard.press('ArrowUp')
    await rounds.getByText(/^branta: 20 steps from version 0$/).waitFor()
    await rounds.hover({ position: { x: 200, y: 50 } })
    await rounds.getByText(/^cygnus: 12 steps/).waitFor()
  })

  it('stays usable with 200 peers and 100,000 events, also by keyboard', async () => {
    const names = Array.from({ length: 200 }, (_, index) => `peer-${index}`)
    tell(...names.map((name) => joined(20, name)))
    for (let second = 0; second < 500; second++)
      tell(...names.map((name) => stepLoss(21 + second, name, 1 + (second % 30))))
    tell(applied(600, 7, 'peer-199'))
    await shows('17: version 7 by peer-199, 10 steps, staleness 1')
    assert.equal(await page.getByRole('region', { name: 'Peers' }).locator('tbody tr').count(), 203)
    await page.getByRole('radio', { name: 'time' }).focus()
    await page.keyboard.press('ArrowRight')
    assert.ok(await page.getByRole('radio', { name: 'local steps' }).isChecked())
    assert.deepEqual(complaints.splice(0), [])
  })
})
