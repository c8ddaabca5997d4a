// Tabs in runs with adapters, in a real browser. Skipped if there is no browser.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rename, stat } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { Browser, BrowserContext, Page } from 'playwright-core'
import { chatml } from '../../../src/data/chat/chatml.js'
import { makeCertificate } from '../../../src/network/reach/certificate.js'
import type { PeerOptions } from '../../../src/peer/options/peer-options.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { PageServer } from '../../../src/views/web/server.js'
import { TabFiles } from '../../../src/views/web/tab-files.js'
import { withOwnCache } from '../../support/own-cache.js'
import { openBrowser } from '../../views/web/browsers.js'
import { endless, Nest, type RunningPeer, tinySwarm } from '../peers.js'
import { baseModel, saveModel } from '../pretrained/model-folder.js'

/** Runs in the page: what its storage has, after `change` was applied to the store. */
const storedAfter = (change: string): string => `new Promise((resolve) => {
  indexedDB.open('skein').onsuccess = ({ target: { result: database } }) => {
    const store = database.transaction('bases', 'readwrite').objectStore('bases')
    ${change}
    store.getAllKeys().onsuccess = ({ target }) => { store.transaction.oncomplete = () => resolve(target.result) }
  }
})`

describe('A browser that opened the link of a run with adapters', () => {
  const nest = new Nest(40)
  const listen = ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws']
  let browser: Browser
  let server: PageServer
  let anser: RunningPeer
  let release = (): void => {}
  const cache = withOwnCache()

  before(async function () {
    browser = await openBrowser(this, ['--host-resolver-rules=MAP friend.test 127.0.0.1'])
    server = await PageServer.open({ host: '127.0.0.1', port: 0, peers: async () => [], ask: async () => {} })
    await nest.open()
    anser = nest.start({ name: 'anser', engine: 'onnx-cpu', ...(await founding('short', 32)) })
  })
  after(async () => {
    release()
    await browser?.close()
    server?.close()
    await nest.close()
  })

  async function founding(name: string, context: number, data = {}): Promise<Partial<PeerOptions>> {
    const files = { ...baseModel.files, 'config.json': { max_position_embeddings: context } }
    const folder = await saveModel(nest.folder(name), { ...baseModel, files })
    const swarm = tinySwarm({
      ...{ warmStart: folder, model: { kind: 'llama', preset: 'nano', context }, adapter: {} },
      inner: { ...tinySwarm({}).run.inner, replay: 1 },
      data: { shards: 4, heldOut: 0.1, tokenizer: join(folder, 'tokenizer.json'), ...data },
      ...{ ...endless, membership: 'ticket', grace: 'all' },
    })
    return { founder: true, swarm, link: true, listen }
  }

  async function invited(profile: BrowserContext, says: RegExp, by = anser): Promise<Page> {
    const page = await profile.newPage()
    page.setDefaultTimeout(90_000)
    const { link = '' } = await by.next('listening')
    // As from another machine, where a page has the fewest means to store anything.
    await page.goto(server.linksFor(link)[0].replace('127.0.0.1', 'friend.test'))
    await page.getByText(says).waitFor()
    return page
  }

  async function contribute(page: Page, name: string, to = anser): Promise<void> {
    await page.getByRole('textbox').fill(name)
    await page.getByRole('button', { name: 'Train with us' }).click()
    await page.getByText('This machine is training').waitFor()
    await to.next('applied', ({ worker }) => worker === name)
  }

  async function leave(page: Page): Promise<void> {
    await page.getByRole('button', { name: 'Stop' }).click()
    await page.getByText(/^Stopped after/).waitFor()
    await page.close()
  }

  it('contributes and writes, and needs no base from members on its next visit', async () => {
    const profile = await browser.newContext()
    const first = await invited(profile, /download includes the base model/)
    await first.evaluate(storedAfter(`store.put(new Blob(['of another run']), 'old')`))
    await contribute(first, 'maria')
    // The second text needs a new thread.
    for (const prompt of ['The goose', 'The mill']) {
      await first.getByRole('textbox').fill(prompt)
      await first.getByRole('button', { name: 'Write' }).click()
      await first.locator('blockquote', { hasText: new RegExp(`^${prompt}.`, 's') }).waitFor()
    }
    const [content, ...others] = await first.evaluate<string[]>(storedAfter(''))
    assert.deepEqual([content.length, others], [64, []])
    await leave(first)

    // The founder's engine has the file open, but it can serve it only by its path.
    const path = join(cache(), 'skein', 'bases', `${content}.bin`)
    await rename(path, `${path}.away`)
    try {
      const second = await invited(profile, /has the base model .* from an earlier visit/)
      await contribute(second, 'marta')
      await leave(second)
    } finally {
      await rename(`${path}.away`, path)
    }

    const third = await invited(profile, /from an earlier visit/)
    const { size } = await stat(path)
    await third.evaluate(storedAfter(`store.put(new Blob([new Uint8Array(${size})]), '${content}')`))
    await contribute(third, 'mira')
    await third.getByText(/was damaged, so it is downloaded again/).waitFor()
    await leave(third)
  })

  it('trains from a page on HTTPS, and first answers once the founder and that page are gone', async () => {
    const files = new TabFiles()
    const site = createServer(await makeCertificate(Date.now()), (request, response) => {
      void files.answer(request, response, request.url ?? '')
    })
    await once(site.listen(0, '127.0.0.1'), 'listening')
    const olor = nest.start({
      name: 'olor',
      engine: 'onnx-cpu',
      ...(await founding('secure', 64, { template: chatml })),
    })
    const { link = '' } = await olor.next('listening')
    const page = await browser.newPage({ ignoreHTTPSErrors: true })
    page.setDefaultTimeout(90_000)
    await page.goto(`https://friend.test:${(site.address() as AddressInfo).port}${TabFiles.path}#${link}`)
    await contribute(page, 'petra', olor)
    assert.equal(await page.evaluate('crossOriginIsolated'), true)
    await page.getByRole('button', { name: 'Ask' }).waitFor()
    await olor.stop()
    site.close().closeAllConnections()
    await page.getByText('Waiting for the run').waitFor()
    await page.getByRole('button', { name: 'Stop' }).click()
    await page.getByText(/^Stopped after/).waitFor()
    await page.getByRole('button', { name: 'Ask' }).click()
    await page.locator('blockquote', { hasText: /^Who flies south\?./s }).waitFor()
    await page.close()
  })

  it("asks a chat model by the run's template, and shows why that failed, also after training", async () => {
    const picky = `{% if messages[0].content == 'Ducks?' %}{{ raise_exception('only geese') }}{% endif %}${chatml}`
    const chen = nest.start({
      name: 'chen',
      engine: 'onnx-cpu',
      ...(await founding('chat', 64, { template: picky })),
    })
    const page = await invited(await browser.newContext(), /download includes the base model/, chen)
    await contribute(page, 'paula', chen)
    const ask = async (question: string) => {
      await page.getByLabel('Question for the model').fill(question)
      await page.getByRole('button', { name: 'Ask' }).click()
    }
    await ask('Geese?')
    await page.locator('blockquote', { hasText: /^Geese\?./s }).waitFor()
    await page.getByRole('button', { name: 'Pause' }).click()
    await page.getByRole('button', { name: 'Stop' }).click()
    await page.getByText(/^Stopped after/).waitFor()
    await ask('Ducks?')
    await page
      .getByRole('alert')
      .getByText(/rejects the conversation: only geese/)
      .waitFor()
    await page.close()
    await chen.stop()
  })

  it('contributes to a run that holds nothing out', async () => {
    const all = nest.start({
      name: 'alle',
      engine: 'onnx-cpu',
      ...(await founding('all', 32, { heldOut: 0 })),
    })
    const page = await invited(await browser.newContext(), /download includes the base model/, all)
    await contribute(page, 'tab', all)
    await leave(page)
    await all.stop()
  })

  it('gets the base from another member if the link is from a holder, which has none', async () => {
    const { run, addresses, invitation } = readTicket((await anser.next('listening')).ticket ?? '')
    const joining = { run, invitation, bootstrap: addresses }
    const dora = nest.start({ name: 'dora', role: 'holder', link: true, listen, ...joining })
    await dora.next('run-started')
    const page = await invited(await browser.newContext(), /download includes the base model/, dora)
    await contribute(page, 'olga')
    await leave(page)
  })

  it('trains if it cannot keep the base, and says so', async () => {
    const profile = await browser.newContext()
    const page = await invited(profile, /download includes the base model/)
    // Without its store, every use of the database fails.
    await page.evaluate(`new Promise((resolve) => {
      indexedDB.open('skein', 2).onupgradeneeded = ({ target }) => resolve(target.result.deleteObjectStore('bases'))
    })`)
    await contribute(page, 'nora')
    await page.getByText(/could not keep the base model/).waitFor()
    await leave(page)
  })

  it('refuses before the download if training does not fit in its memory', async () => {
    // The base is tiny, but attention over such a context takes many gigabytes.
    const context = 16_384
    const corpus = await nest.write('mill.txt', 'The goose was at the mill.\n'.repeat(20_000))
    // The founder answers while it waits for its engine, which need not take that memory.
    const over = new Promise<void>((resolve) => {
      release = resolve
    })
    const branta = nest.start({ name: 'branta', corpus, ...(await founding('long', context)) }, over)
    const page = await invited(await browser.newContext(), /download includes the base model/, branta)
    await page.getByRole('button', { name: 'Train with us' }).click()
    await page.getByText(/too large for a browser on this machine/).waitFor()
    assert.deepEqual(await page.evaluate(storedAfter('')), [])
    await page.close()
  })
})
