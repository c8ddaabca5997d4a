// Real peers stop, their founder hands the run over to a stage on other data, and they go on.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { silentListener } from '../../../src/data/corpus/source.js'
import { bestPath } from '../../../src/peer/checkpoints/best-checkpoint.js'
import { markGroup, revokeBetweenRuns } from '../../../src/peer/group/founder-files.js'
import { loadGenesis } from '../../../src/peer/join/founding.js'
import { handOver } from '../../../src/peer/stages/handover.js'
import { changeOfData } from '../../../src/peer/stages/other-data.js'
import { storedLedger } from '../../../src/peer/stages/stored-replica.js'
import { peerPaths, runPaths } from '../../../src/peer/store/run-paths.js'
import { listVersions } from '../../../src/peer/store/versioned-files.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import type { SwarmFile } from '../../../src/protocol/swarmfile/schema.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { withOwnCache } from '../../support/own-cache.js'
import { addressOf, Nest, type RunningPeer, ticketOf, tinySwarm } from '../peers.js'

const text = (word: string, lines: number) =>
  Array.from({ length: lines }, (_, i) => `${word} ${i} follows ${word} ${i + 1}. `).join('')
const chats = (word: string, length: number) =>
  jsonLines(
    ...Array.from({ length }, (_, i) => ({ messages: [user(`${word} ${i}?`), assistant(`${i} ${word}s`)] })),
  )

describe('A run that is handed over to a stage on other data', () => {
  const nest = new Nest(4)
  withOwnCache()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  const genesisOf = async (peer: string) => (await loadGenesis(runPaths(nest.folder(peer)).genesis))!
  const ledgerOf = async (peer: string) => (await storedLedger(peerPaths(nest.folder(peer), peer)))!
  const found = (swarm: SwarmFile, corpus = nest.corpus) =>
    nest.start({ name: 'anser', founder: true, swarm, corpus })
  const resume = (corpus: string) => nest.start({ name: 'anser', founder: true, resume: true, corpus })
  async function stopAt(version: number, founder: RunningPeer, ...others: RunningPeer[]) {
    await founder.next('digest', (record) => record.version >= version)
    for (const peer of [...others, founder]) await peer.stop()
  }
  async function changeTo(corpus: string, changes = {}) {
    const [folder, genesis] = [nest.folder('anser'), await genesisOf('anser')]
    const change = await changeOfData(
      folder,
      genesis,
      { ...genesis.run.data, corpus, ...changes },
      silentListener,
    )
    return change && handOver(folder, genesis, change)
  }

  it('keeps its state, members, history, checkpoints and budget, also if it is open and from scratch', async () => {
    const swarm = tinySwarm({
      replicas: 1,
      startPeers: 2,
      stop: { versions: 60 },
      checkpoints: { everyVersions: 2, keep: 100 },
    })
    // A signal may stop a peer between the commit of a version and its digest, which is compared below.
    const first = nest.start({ name: 'anser', founder: true, swarm, stopAfter: 5 })
    const member = nest.start({ name: 'branta', ...(await ticketOf(first)), corpus: null })
    await Promise.all([first.ended, member.ended])
    const { run } = first.of('run-started')[0]
    const last = first.of('digest').at(-1)!
    const before = await ledgerOf('anser')
    const { history, checkpoints } = runPaths(nest.folder('anser'))
    const [sessions, models] = [readdirSync(history), await listVersions(checkpoints)]
    assert.equal(await changeTo(nest.corpus), null)

    const corpus = await nest.write('other.txt', text('swan', 900))
    const next = (await changeTo(corpus))!
    assert.deepEqual([next.continues?.origin, next.handover?.version], [run, last.version])
    const founder = resume(corpus)
    const back = nest.start({
      name: 'branta',
      resume: true,
      corpus: null,
      bootstrap: [await addressOf(founder)],
    })
    await Promise.all([founder.ended, back.ended])

    assert.equal(founder.of('digest')[0].stateDigest, last.stateDigest)
    assert.equal(founder.of('applied')[0].version, last.version + 1)
    assert.equal(founder.of('run-finished')[0].versions, 60)
    assert.deepEqual([back.of('stage')[0].stage, await genesisOf('branta')], [2, next])
    const after = await ledgerOf('anser')
    for (const { id, steps } of before.members.values()) assert.ok(after.members.get(id)!.steps > steps)
    assert.equal(after.members.size, 2)
    for (const name of sessions) assert.ok(existsSync(join(history, name)))
    for (const { path } of models) assert.ok(existsSync(path), path)
  })

  it('has as many epochs left as before, although they have another length', async () => {
    const first = found(tinySwarm({ stop: { epochs: 0.25 } }))
    await stopAt(4, first)
    const { steps } = await ledgerOf('anser')
    const corpus = await nest.write('other.txt', text('swan', 400))
    await changeTo(corpus)
    const founder = resume(corpus)
    await founder.ended
    const [was, is] = [first, founder].map((peer) => peer.of('run-started')[0].pass!.steps)
    const left = (0.25 - steps / was) * is
    const taken = founder.of('run-finished')[0].steps - steps
    assert.ok(is < 0.7 * was && taken >= left && taken < left + 4, `${taken} steps of ${left}`)
  })

  it('has as many tokens left as before, although a step has more of them', async () => {
    const swarm = tinySwarm({
      model: { kind: 'llama', preset: 'nano' },
      data: { shards: 1 },
      stop: { tokens: 8_000 },
    })
    const first = found(swarm, await nest.write('short.jsonl', chats('elk', 60)))
    await stopAt(4, first)
    const { steps } = await ledgerOf('anser')
    const corpus = await nest.write('long.jsonl', chats('great white pelican', 60))
    await changeTo(corpus)
    const founder = resume(corpus)
    await founder.ended
    const [was, is] = [first, founder].map((peer) => peer.of('run-started')[0].tokensPerStep)
    const total = steps * was + (founder.of('run-finished')[0].steps - steps) * is
    assert.ok(is > 1.3 * was && total >= 7_999 && total < 8_000 + 3 * is, `${total} tokens`)
  })

  it('takes other samples only in the shape of its model, and counts their epochs', async () => {
    const images = (count: number, side: number) => {
      const folder = nest.folder(`images-${count}`)
      const idx = (extents: number[], values: Uint8Array) =>
        Buffer.concat([Buffer.of(0, 0, 8, extents.length, ...extents.flatMap((n) => [0, 0, 0, n])), values])
      const labels = Uint8Array.from({ length: count }, (_, i) => i % 3)
      mkdirSync(folder)
      writeFileSync(join(folder, 'train-labels-idx1-ubyte'), idx([count], labels))
      writeFileSync(
        join(folder, 'train-images-idx3-ubyte'),
        idx([count, side, side], new Uint8Array(count * side * side)),
      )
      return folder
    }
    await found(tinySwarm({ model: { kind: 'mlp' } }), images(200, 4)).ended
    await assert.rejects(changeTo(images(150, 5)), /5 x 5 x 1 in 3 classes, but .* 4 x 4 x 1 in 3 classes/)
    const { steps } = await ledgerOf('anser')
    assert.equal((await changeTo(images(100, 4)))?.handover?.epochsFrom?.toFixed(6), (steps / 2).toFixed(6))
  })

  it('is not ended by a loss on the earlier data', async () => {
    await found(tinySwarm({ stop: { loss: 100 } })).ended
    const corpus = await nest.write('other.txt', text('swan', 900))
    await changeTo(corpus)
    assert.deepEqual((await ledgerOf('anser')).validation, { first: null, last: null })
    assert.equal(existsSync(bestPath(runPaths(nest.folder('anser')).checkpoints)), false)
    const founder = resume(corpus)
    await founder.ended
    const types = founder.records.map(({ type }) => type)
    assert.ok(types.includes('validated') && types.indexOf('validated') < types.indexOf('run-finished'))
  })

  it('tells its members who was revoked while it was stopped', async () => {
    const first = found(tinySwarm({ startPeers: 2, stop: { versions: 1_000 } }))
    await stopAt(1, first, nest.start({ name: 'branta', ...(await ticketOf(first)) }))
    const { id } = [...(await ledgerOf('anser')).members.values()].find(({ name }) => name === 'branta')!
    await markGroup(nest.folder('anser'))
    await revokeBetweenRuns(nest.folder('anser'), id, 'stolen')
    assert.deepEqual((await changeTo(await nest.write('other.txt', text('swan', 900))))?.continues?.revoked, [
      id,
    ])
  })

  it('is followed by a member whose swarm file names the data of the first stage, two stages later', async () => {
    const swarm = tinySwarm({ replicas: 1, stop: { versions: 1_000 } }, ['anser', 'branta'])
    const first = nest.start({ name: 'anser', founder: true, swarm, corpus: null })
    const member = { name: 'branta', swarm, corpus: null }
    await stopAt(2, first, nest.start({ ...member, ...(await ticketOf(first)) }))
    await changeTo(nest.corpus)
    const corpus = await nest.write('other.txt', text('swan', 900))
    await changeTo(corpus)
    const back = nest.start({ ...member, resume: true, bootstrap: [await addressOf(resume(corpus))] })
    await back.next('contributed')
    assert.deepEqual(
      back.of('stage').map(({ stage }) => stage),
      [3],
    )
  })

  it('reads a streamed dataset from its beginning', async () => {
    const first = found(tinySwarm({ stop: { versions: 12 } }))
    await stopAt(6, first)
    const lines = Array.from({ length: 3_000 }, (_, i) => ({ text: text(`swan${i}`, 3) }))
    const corpus = await nest.write('large.jsonl', jsonLines(...lines))
    assert.ok((await changeTo(corpus, { tokens: 100_000 }))?.data.stream)
    const { shards } = await ledgerOf('anser')
    assert.ok(
      shards.some(({ reserved }) => reserved > 0) &&
        shards.every(({ cursor }) => cursor?.places.length === 0),
    )
    const founder = nest.start({ name: 'anser', founder: true, resume: true, corpus, engine: 'onnx-cpu' })
    await founder.ended
    assert.equal(founder.of('run-finished')[0].versions, 12)
  })

  it("lets the sites of a federated run keep their epochs, whatever each site's data is now", async () => {
    const run = {
      ...{ model: { kind: 'llama', preset: 'nano' }, membership: 'open', startPeers: 2, replicas: 1 },
      ...{ data: { at: 'home' }, stop: { epochs: 1_000 }, validation: { batches: 2 }, localSteps: 4 },
    }
    const file = {
      name: 'sites',
      run,
      clusters: [{ name: 'one' }],
      peers: [{ name: 'anser', cluster: 'one' }],
    }
    const first = found(
      parseSwarmFile(JSON.stringify(file), 'the test'),
      await nest.write('a.txt', text('goose', 600)),
    )
    const site = nest.start({
      name: 'branta',
      ...(await ticketOf(first)),
      corpus: await nest.write('b.txt', text('duck', 600)),
    })
    await first.next('digest')
    await assert.rejects(changeTo(nest.folder('a.txt')), /anser is already running/)
    await stopAt(6, first, site)
    const sites = async () => [...(await ledgerOf('anser')).members.values()]
    const before = await sites()
    const corpus = await nest.write('a.txt', text('goose', 1_200))
    assert.equal((await changeTo(corpus))?.continues?.stage, 2)

    const founder = resume(corpus)
    const back = nest.start({
      ...{ name: 'branta', resume: true, bootstrap: [await addressOf(founder)] },
      corpus: await nest.write('b.txt', text('duck', 1_200)),
    })
    await founder.next('joined', ({ name }) => name === 'branta')
    await stopAt(0, founder, back)
    // The steps since then come from the ledger too, as a signal may stop the founder before it reports the last round.
    for (const [i, { name, home, steps }] of (await sites()).entries()) {
      const earlier = before[i].home!
      assert.ok(earlier.steps > 0 && home!.text.passSteps > earlier.text.passSteps, name)
      const epochs = (home!.steps - (steps - before[i].steps)) / home!.text.passSteps
      assert.ok(Math.abs(epochs - earlier.steps / earlier.text.passSteps) < 1e-9, name)
    }
  })

  it('keeps aside what a member has trained without the founder', async () => {
    const first = found(tinySwarm({ startPeers: 3, stop: { versions: 1_000_000 } }))
    const invited = await ticketOf(first)
    const others = ['branta', 'cygnus'].map((name) => nest.start({ name, ...invited }))
    await first.next('voters', ({ voters, next }) => voters.length === 3 && !next)
    await stopAt(4, first)
    const { version } = await ledgerOf('anser')
    await stopAt(version + 8, others[0], others[1])
    const [newest] = await listVersions(runPaths(nest.folder('branta')).checkpoints)

    const corpus = await nest.write('other.txt', text('swan', 900))
    await changeTo(corpus)
    const founder = resume(corpus)
    const back = nest.start({
      name: 'branta',
      resume: true,
      corpus: null,
      bootstrap: [await addressOf(founder)],
    })
    assert.equal((await back.next('stage')).version, version)
    const [aside] = await listVersions(runPaths(join(nest.folder('branta'), 'stages', '1')).checkpoints)
    assert.ok(aside.version === newest.version && newest.version > version)
  })
})
