// Complete tabs in a real browser, opened by a link as a friend would. Skipped if there is no browser.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import type { Browser, Page } from 'playwright-core'
import { issueTicket } from '../../../src/peer/join/issue-ticket.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { readSafetensors } from '../../../src/peer/store/safetensors-file.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { PageServer } from '../../../src/views/web/server.js'
import { openBrowser, openFirefox } from '../../views/web/browsers.js'
import { endless, Nest, tinySwarm } from '../peers.js'

/** Runs in the page. Returns the number of updates in the AdamW state that the browser keeps. */
async function updatesKept(): Promise<number> {
  const { storage } = navigator as unknown as { storage: { getDirectory(): Promise<Folder> } }
  const folder = await (await storage.getDirectory()).getDirectoryHandle('adamw')
  for await (const file of folder.values()) {
    const bytes = await (await file.getFile()).slice(0, 8).arrayBuffer()
    return new Float64Array(bytes)[0]
  }
  return 0
}
interface Folder {
  getDirectoryHandle(name: string): Promise<Folder>
  values(): AsyncIterable<{ getFile(): Promise<Blob> }>
}

/** All browser processes started by a process, directly or not. */
function browsersOf(parent: number): readonly number[] {
  const children = readdirSync('/proc').flatMap((name) => {
    try {
      const [, command, of] = /\((.*)\) . (\d+)/.exec(readFileSync(`/proc/${name}/stat`, 'utf8')) ?? []
      return Number(of) === parent && /chrom/.test(command) ? [Number(name)] : []
    } catch {
      // Not a process, or one that has ended.
      return []
    }
  })
  return children.flatMap((child) => [child, ...browsersOf(child)])
}

/** A tab cannot be slowed down, but it can be made to wait for peers that are. */
const paced = { ...endless, membership: 'ticket', grace: 'all' }

describe('A browser that opened the link of a run', () => {
  const nest = new Nest(40)
  let browser: Browser
  let server: PageServer
  const complaints: string[] = []

  before(async function () {
    browser = await openBrowser(this)
    server = await PageServer.open({ host: '127.0.0.1', port: 0, peers: async () => [], ask: async () => {} })
    await nest.open()
  })
  after(async () => {
    await browser?.close()
    server?.close()
    await nest.close()
  })

  async function openPage(of = browser): Promise<Page> {
    const page = await of.newPage()
    page.setDefaultTimeout(60_000)
    page.on('pageerror', ({ message }) => complaints.push(message))
    return page
  }

  /** Opens the link and trains, as a friend called Maria would. */
  async function trainBy(link: string, of = browser): Promise<Page> {
    const page = await openPage(of)
    await page.goto(server.linksFor(link)[0])
    await page.getByRole('textbox').fill('maria')
    await page.getByRole('button', { name: 'Train with us' }).click()
    return page
  }
  const isHers = ({ worker }: { readonly worker: string }) => worker === 'maria'
  const listen = ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws']

  it('trains, returns by itself after a reload, and leaves when asked to', () => visitRun(browser))

  it('does so in Firefox, too', async function () {
    const firefox = await openFirefox(this)
    await visitRun(firefox).finally(() => firefox.close())
  })

  it('takes the only use of its link when its user decides to train, and not by looking', async () => {
    const folder = nest.folder('olor')
    const olor = nest.start({
      name: 'olor',
      founder: true,
      swarm: tinySwarm(paced, ['olor']),
      link: true,
      listen,
    })
    const { addresses } = await olor.next('listening')
    await olor.next('leader')
    const { ticket } = await issueTicket(
      folder,
      peerPaths(folder, 'olor'),
      addresses,
      null,
      { uses: 1 },
      'link',
    )
    const hesitant = await openPage()
    await hesitant.goto(server.linksFor(ticket)[0])
    const button = hesitant.getByRole('button', { name: 'Train with us' })
    await button.waitFor()
    const page = await trainBy(ticket)
    await olor.next('joined', ({ name }) => name === 'maria')
    await button.click()
    await hesitant.getByText('has been used up').waitFor()
    await Promise.all([page.close(), hesitant.close()])
    await olor.stop()
  })

  async function visitRun(of: Browser): Promise<void> {
    const swarm = tinySwarm(paced)
    const anser = nest.start({ name: 'anser', founder: true, swarm, link: true, listen })
    const { link = '' } = await anser.next('listening')
    const page = await trainBy(link, of)
    const { id, replica } = await anser.next('joined', ({ name }) => name === 'maria')
    assert.ok(!replica, 'its ticket lets it train, and no more')
    await anser.next('applied', isHers)

    // While it trains, it can continue a text.
    await page.getByRole('button', { name: 'Write' }).click()
    await page.locator('blockquote', { hasText: /^Once upon a time./s }).waitFor()
    // Firefox's driver does not report downloads.
    if (of === browser) await saveModel(page)

    const updates = await page.evaluate(updatesKept)
    await page.reload()
    await page.getByText('This machine is training').waitFor()
    const before = anser.records.length
    const isLater = (record: EventRecord) => anser.records.indexOf(record) >= before
    // The first may have been sent before the reload.
    const first = await anser.next('applied', (record) => isHers(record) && isLater(record))
    await anser.next('applied', (record) => isHers(record) && record.version > first.version)
    // AdamW continued with its previous state.
    assert(updates > 0 && (await page.evaluate(updatesKept)) > updates)
    // It returned before anyone noticed, or joined again. Either way it is the same peer.
    assert.ok(anser.of('joined').every((one) => one.name !== 'maria' || one.id === id))

    await page.getByRole('button', { name: 'Stop' }).click()
    await page.getByText(/^Stopped after/).waitFor()
    await anser.next('left', ({ name }) => name === 'maria')
    await page.close()
    await anser.stop()
    assert.deepEqual(complaints, [])
  }

  /** The saved model is a checkpoint like those in a run folder. */
  async function saveModel(page: Page): Promise<void> {
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Save the model' }).click()
    const file = await download
    assert.equal(file.suggestedFilename(), 'tiny.safetensors')
    const { metadata, tensors } = await readSafetensors(await file.path())
    assert.ok(Number(metadata.get('version')) > 0 && tensors.size > 0)
  }

  it('continues when the leader leaves', async () => {
    const names = ['branta', 'cygnus', 'olor']
    const swarm = tinySwarm(paced, names)
    const founder = nest.start({ name: names[0], founder: true, swarm, link: true, listen })
    const { link = '', ticket } = await founder.next('listening')
    const { run, addresses, invitation } = readTicket(ticket ?? '')
    const others = names
      .slice(1)
      .map((name) => nest.start({ name, swarm, listen, run, invitation, bootstrap: addresses }))
    await founder.next('voters', ({ voters }) => voters.length === 3)
    const page = await trainBy(link)
    const all = [founder, ...others]
    // On a busy machine, another peer may have been elected while the tab was starting.
    const { peer: leader, term } = await Promise.race(all.map((peer) => peer.next('applied', isHers)))
    const [leaving] = all.splice(names.indexOf(leader), 1)
    await leaving.stop()
    const { time } = await Promise.race(all.map((peer) => peer.next('leader', (one) => one.term > term)))
    await Promise.race(all.map((peer) => peer.next('applied', (one) => isHers(one) && one.time > time)))
    await page.close()
    await Promise.all(all.map((peer) => peer.stop()))
  })

  it('continues when its machine wakes up from sleep', async function () {
    if (process.platform !== 'linux') this.skip()
    const swarm = tinySwarm(paced)
    const tadorna = nest.start({ name: 'tadorna', founder: true, swarm, link: true, listen })
    const { link = '' } = await tadorna.next('listening')
    const page = await trainBy(link)
    await tadorna.next('applied', isHers)
    const asleep = browsersOf(process.pid)
    for (const pid of asleep) process.kill(pid, 'SIGSTOP')
    const { time } = await tadorna
      .next('left', ({ name }) => name === 'maria')
      .finally(() => {
        for (const pid of asleep) process.kill(pid, 'SIGCONT')
      })
    await tadorna.next('applied', (record) => isHers(record) && record.time > time)
    await page.close()
    await tadorna.stop()
  })

  it('computes nothing while it is paused, and then continues', async () => {
    // Each peer has only the shards that it trains on.
    const corpus = await nest.write('mill.txt', 'The goose was at the mill.\n'.repeat(5_000))
    const data = { corpus, shards: 4, heldOut: 0.1, tokens: 40_000 }
    const swarm = tinySwarm({ ...paced, data })
    const anas = nest.start({ name: 'anas', founder: true, swarm, corpus, link: true, listen })
    const { link = '' } = await anas.next('listening')
    const page = await trainBy(link)
    await anas.next('applied', isHers)
    await page.getByRole('button', { name: 'Pause' }).click()
    await page.getByText('computes nothing').waitFor()
    // The current round expires, and its data is assigned to others.
    const { time } = await anas.next('expired', isHers)
    await page.getByRole('button', { name: 'Resume' }).click()
    await anas.next('applied', (record) => isHers(record) && record.time > time)
    await page.close()
    await anas.stop()
  })

  it('says at once what is wrong with a broken link', async () => {
    const page = await openPage()
    await page.goto(server.linksFor('')[0])
    await page.getByText('The link is incomplete').waitFor()
    await page.goto(server.linksFor('skein1abc')[0])
    await page.getByRole('alert').waitFor()
    await page.close()
  })
})
