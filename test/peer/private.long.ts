// Real peers of a federated run. A marked sentence is in each text, and is searched for wherever it must not be.

import assert from 'node:assert/strict'
import { existsSync, linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { openTokens } from '../../src/base/node/token-file.js'
import { nameOfTokens } from '../../src/data/manifest.js'
import { loadOwnText } from '../../src/peer/dataset/site-dataset.js'
import { type AskedLimits, issueTicket } from '../../src/peer/join/issue-ticket.js'
import { peerPaths, runPaths } from '../../src/peer/store/run-paths.js'
import { parseSwarmFile } from '../../src/protocol/swarmfile/parse.js'
import { readTicket } from '../../src/protocol/wire/ticket.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { until } from '../network/peers.js'
import { Evidence } from './pairs/evidence.js'
import { Nest, type RunningPeer, ticketOf } from './peers.js'

const marks = {
  anser: 'Quillwort hums at dusk',
  branta: 'Zigzag ferns keep time',
  cygnus: 'Jackdaws owe us nine',
}
type Name = keyof typeof marks
const names = Object.keys(marks) as Name[]

function swarmOf(data: object, run: object = {}) {
  const settings = {
    ...{ model: { kind: 'llama', preset: 'nano' }, recipe: 'auto', membership: 'open', startPeers: 3 },
    ...{ data, stop: { epochs: 1 }, validation: { batches: 2 }, localSteps: 4, ...run },
  }
  const file = {
    name: 'homes',
    run: settings,
    clusters: [{ name: 'one' }],
    peers: [{ name: 'anser', cluster: 'one' }],
  }
  return parseSwarmFile(JSON.stringify(file), 'the test')
}

/** As text, and as tokens of 16 and 32 bits, learned or only read. */
function formsOf(mark: string): Buffer[] {
  const ids = [...Buffer.from(mark)]
  const tokens = [Uint16Array.from(ids), Int32Array.from(ids), Int32Array.from(ids, (id) => ~id)]
  return [Buffer.from(mark), ...tokens.map(({ buffer }) => Buffer.from(buffer))]
}

/** Records all that libp2p is given to send, before it is encrypted. */
async function tapStreams(): Promise<{ traffic: () => Buffer; untap: () => void }> {
  // The copy that libp2p brings along.
  const utils = '@libp2p/utils'
  const { AbstractMessageStream } = await import(utils)
  const sent: Uint8Array[] = []
  const { send } = AbstractMessageStream.prototype
  // A mock of node:test would capture a stack trace for every frame that is sent.
  AbstractMessageStream.prototype.send = function (this: unknown, data: Uint8Array) {
    sent.push(Buffer.from(data.subarray()))
    return send.call(this, data)
  }
  return {
    traffic: () => Buffer.concat(sent),
    untap: () => Object.assign(AbstractMessageStream.prototype, { send }),
  }
}

describe('A federated run', () => {
  const nest = new Nest()
  let traffic: () => Buffer
  let untap: () => void
  let texts: Record<Name, string>

  beforeEach(async () => {
    await nest.open()
    ;({ traffic, untap } = await tapStreams())
    const lines = (name: Name, count: number) =>
      Array.from({ length: count }, (_, i) => `${marks[name]} ${i % 9}.`)
    const chats = (name: Name, count: number) =>
      jsonLines(...lines(name, count).map((line) => ({ messages: [user(line), assistant(line)] })))
    texts = {
      anser: await nest.write('diary-of-anser.jsonl', chats('anser', 200)),
      branta: await nest.write('notes-of-branta.txt', lines('branta', 400).join('\n')),
      cygnus: await nest.write('letters-of-cygnus.jsonl', chats('cygnus', 60)),
    }
  })
  afterEach(async () => {
    await nest.close()
    untap()
  })

  const found = (swarm: ReturnType<typeof swarmOf>) =>
    nest.start({ name: 'anser', founder: true, swarm, corpus: texts.anser, engine: 'onnx-cpu' })
  const joined = async (founder: RunningPeer, name: Name, more: object = {}) =>
    nest.start({ name, corpus: texts[name], engine: 'onnx-cpu', ...(await ticketOf(founder)), ...more })

  function filesOf(name: string): Buffer {
    const entries = readdirSync(nest.folder(name), { recursive: true, withFileTypes: true })
    return Buffer.concat(
      entries.filter((one) => one.isFile()).map((one) => readFileSync(join(one.parentPath, one.name))),
    )
  }

  it('trains one model on conversations and plain text, and nothing of them leaves their sites', async () => {
    const swarm = swarmOf({ at: 'home' })
    const anser = found(swarm)
    const holder = nest.start({ name: 'shelf', corpus: null, role: 'holder', ...(await ticketOf(anser)) })
    const peers = [anser, await joined(anser, 'branta'), await joined(anser, 'cygnus', { role: 'worker' })]
    for (const { ended } of [...peers, holder]) assert.equal((await ended).kind, 'finished')
    for (const peer of [...peers, holder]) {
      const { homes } = peer.of('homes').at(-1) ?? assert.fail('there is no table')
      assert.deepEqual(homes.map(({ name }) => name).sort(), names)
      assert.ok(
        homes.every(({ before, loss, passes }) => loss! < before! && passes > 0.8 && passes <= 2),
        JSON.stringify(homes),
      )
      assert.deepEqual(peer.of('refused'), [])
    }
    for (const [at, name] of names.entries()) {
      const { dataset } = await loadOwnText({
        ...swarm.run,
        data: { ...swarm.run.data, corpus: texts[name] },
      })
      const hashes = [dataset.manifest.content, nameOfTokens([openTokens(dataset.tokens.heldOut)])]
      const secrets = [...formsOf(marks[name]), basename(texts[name]), ...hashes]
      const shown = JSON.stringify(peers[at].records.filter(({ isPrivate }) => !isPrivate))
      const places = {
        traffic: traffic(),
        shown: Buffer.from(shown),
        ...Object.fromEntries([...names, 'shelf'].map((one) => [one, filesOf(one)])),
      }
      for (const [place, bytes] of Object.entries(places))
        for (const secret of secrets) assert.ok(!bytes.includes(secret), `${place} has ${secret}`)
      assert.ok(peers[at].of('text')[0].example.includes(marks[name]))
    }
  })

  it('streams datasets of over 1 GiB, and keeps their tokens, names and cursors at their sites', async () => {
    // Links make a large folder of one small file.
    for (const name of ['anser', 'branta'] as const) {
      const [file, folder] = [texts[name], nest.folder(`heap-of-${name}`)]
      const content = `${readFileSync(file, 'utf8').trim()}\n`
      writeFileSync(file, content.repeat(Math.ceil(2 ** 22 / content.length)))
      mkdirSync(folder)
      for (let i = 0; i <= 2 ** 8; i++) linkSync(file, join(folder, `${i}-${basename(file)}`))
      texts[name] = folder
    }
    const swarm = swarmOf({ at: 'home' }, { startPeers: 2, replicas: 1, stop: { epochs: 1 } })
    const anser = found(swarm)
    const contributes = (worker: Name, after = 0) =>
      anser.next('applied', (one) => one.worker === worker && one.version > after)
    const first = await joined(anser, 'branta')
    await Promise.all([contributes('anser', 3), contributes('branta', 3)])
    await first.stop()
    const own = peerPaths(nest.folder('branta'), 'branta')
    const cursors = readFileSync(own.cursors, 'utf8')
    const resumed = await joined(anser, 'branta', { resume: true })
    const { assignment } = await resumed.next('contributed')
    await anser.next('applied', (one) => one.assignment === assignment)
    await Promise.all([resumed.stop(), anser.stop()])
    assert.ok(readFileSync(own.cursors, 'utf8').startsWith(cursors))
    for (const [name, peer, other] of [
      ['anser', anser, 'branta'],
      ['branta', resumed, 'anser'],
    ] as const) {
      assert.ok(
        peer.of('text')[0].isPart && formsOf(marks[name]).some((form) => filesOf(name).includes(form)),
      )
      const shown = Buffer.from(JSON.stringify(peer.records.filter(({ isPrivate }) => !isPrivate)))
      for (const bytes of [traffic(), filesOf(other), shown])
        for (const secret of [...formsOf(marks[name]), `-of-${name}`]) assert.ok(!bytes.includes(secret))
    }
    assert.ok(traffic().includes('assignment'))
    for (const word of ['bookmark', 'cursor', 'blockTokens']) assert.ok(!traffic().includes(word), word)
  })

  it('differs in this from a run with a common text, in which the search finds the sentence', async () => {
    const anser = found(swarmOf({}))
    await (await joined(anser, 'branta', { corpus: null })).next('run-started')
    for (const bytes of [traffic(), filesOf('branta')])
      assert.ok(formsOf(marks.anser).some((form) => bytes.includes(form)))
  })

  it('tells a joiner without a text, or with too little, what it needs', async () => {
    const anser = found(swarmOf({ at: 'home' }))
    await assert.rejects((await joined(anser, 'branta', { corpus: null })).ended, {
      message: /its own dataset, and this one has none/,
      remedy: /--corpus PATH.*--role holder/,
    })
    const corpus = await nest.write('little.txt', 'A goose. '.repeat(110))
    await assert.rejects(
      (await joined(anser, 'cygnus', { corpus })).ended,
      /needs 1024 \(run\.data\.leastTokens\)/,
    )
  })

  it('makes one site of machines with its ticket and its dataset, also after a restart and without the first', async () => {
    const anser = found(
      swarmOf(
        { at: 'home', leastTokens: 64 },
        { membership: 'ticket', startPeers: 2, replicas: 1, stop: { epochs: 100_000 } },
      ),
    )
    const ticketFrom = async (peer: RunningPeer, limits?: AskedLimits) => {
      const { peer: name, addresses } = await peer.next('listening')
      await peer.next('homes')
      const folder = nest.folder(name)
      await until(() => existsSync(runPaths(folder).genesis))
      if (peer !== anser) await peer.next('contributed')
      const { ticket } = await issueTicket(folder, peerPaths(folder, name), addresses, null, limits)
      const { run, invitation } = readTicket(ticket)
      return { run, invitation, bootstrap: addresses }
    }
    const start = (name: string, more: object) =>
      nest.start({ name, corpus: texts.branta, engine: 'onnx-cpu', ...more })
    const branta = start('branta', await ticketFrom(anser))
    const ticket = await ticketFrom(branta, { site: true })
    await assert.rejects(
      start('wrong', { ...ticket, corpus: texts.cygnus }).ended,
      /differs from that of its site, branta/,
    )
    const second = start('second', ticket)
    const { loss, parts = [] } = await anser.next('applied', ({ parts }) => parts !== undefined)
    assert.deepEqual(
      parts.map((part) => part.loss),
      [loss],
    )
    const { homes } = await anser.next('homes', ({ homes }) => homes[1]?.machines?.length === 2)
    assert.deepEqual(
      homes.map(({ name }) => name),
      ['anser', 'branta'],
    )
    await second.stop()
    await branta.stop()
    const again = start('second', { resume: true, ...(await ticketOf(anser)) })
    await again.next('contributed')
    await again.next('homes', ({ homes }) => homes.length === 2 && homes[1].machines?.join() === 'second')
    assert.ok(!traffic().includes(Buffer.from(ticket.invitation?.siteKey ?? [])))
    await assert.rejects(
      start('branta', { ...(await ticketFrom(anser, { site: true })), resume: true }).ended,
      /cannot change its site/,
    )
  })

  it("lets a site's machines share their steps, once their certificates have shown the site", async () => {
    const evidence = new Evidence([])
    evidence.watch()
    try {
      const run = {
        membership: 'ticket',
        startPeers: 1,
        inner: { shareSteps: true },
        stop: { epochs: 1_000 },
      }
      const swarm = swarmOf({ at: 'home', leastTokens: 1 }, run)
      const common = { corpus: texts.branta, engine: 'onnx-cpu', cluster: 'one' }
      const anser = nest.start({ ...common, name: 'anser', founder: true, swarm })
      const { addresses: bootstrap } = readTicket((await anser.next('listening')).ticket ?? '')
      await anser.next('contributed')
      const folder = nest.folder('anser')
      const { ticket } = await issueTicket(folder, peerPaths(folder, 'anser'), bootstrap, null, {
        site: true,
      })
      const { run: id, invitation } = readTicket(ticket)
      nest.start({ ...common, name: 'worker', run: id, invitation, bootstrap })
      await until(() => evidence.parts.some(({ shared }) => shared?.steps && !shared.isBroken))
    } finally {
      evidence.close()
    }
  })

  it('goes on with a text that was changed between two starts', async () => {
    const swarm = swarmOf({ at: 'home' }, { startPeers: 1, stop: { epochs: 50 } })
    const first = found(swarm)
    await first.next('homes', ({ homes }) => homes[0].passes > 0)
    await first.stop()
    const again = nest.start({
      name: 'anser',
      founder: true,
      swarm,
      corpus: texts.branta,
      engine: 'onnx-cpu',
      resume: true,
    })
    const [{ trainTokens }] = [await again.next('text')]
    await again.next(
      'homes',
      ({ homes: [own] }) => own.tokens === trainTokens && own.passes > 0 && own.loss !== null,
    )
  })
})
