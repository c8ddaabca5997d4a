// The columns of a table reach the peers that found and join a run.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createPeer, type Peer, type PeerRequest } from '../../src/api/peer.js'
import { withFiles } from '../data/files.js'

const rows = Array.from({ length: 60 }, (_, i) => `Where is card ${i}?,lost\n`).join('')
const files = { 'a.csv': `text,category\n${rows}`, 'b.csv': `Frage,Antwort\n${rows}` }
const english = { promptColumn: 'text', answerColumn: 'category' }
const german = { promptColumn: 'Frage', answerColumn: 'Antwort' }

/** Founds a run on the first table, which waits for more peers than ever come. */
const withRun = (data: object, use: (joined: () => Promise<string>, genesis: string) => Promise<void>) =>
  withFiles(files, async (folder) => {
    const peers: Peer[] = []
    let ticket: string | undefined
    /** Resolves to how the peer has read its table. */
    const start = (request: PeerRequest) =>
      new Promise<string>((resolve, reject) => {
        let as = ''
        const peer = createPeer({
          ...{ ...request, folder: join(folder, request.name), threads: 1, listen: ['127.0.0.1'] },
          onRecord(record) {
            if (record.type === 'text') as = record.files[0].as
            if (record.type === 'listening') ticket ??= record.ticket ?? undefined
            if (record.type === (request.swarm === undefined ? 'engine' : 'joined')) resolve(as)
          },
        })
        peers.push(peer)
        peer.outcome.catch(reject)
      })
    const swarm = {
      name: 'cards',
      run: {
        recipe: 'auto',
        startPeers: 3,
        model: { preset: 'nano' },
        data: { ...data, corpus: join(folder, 'a.csv') },
      },
      clusters: [{ name: 'home' }],
      peers: [{ name: 'anser', cluster: 'home' }],
    } as const
    try {
      assert.equal(await start({ swarm, name: 'anser', ...english }), 'CSV by `text, category` in UTF-8')
      const joined = () => start({ ticket, name: 'branta', corpus: join(folder, 'b.csv'), ...german })
      await use(joined, await readFile(join(folder, 'anser', 'genesis.json'), 'utf8'))
    } finally {
      await Promise.allSettled(peers.map((peer) => peer.stop()))
    }
  })

describe('The columns of a peer', () => {
  it('are its own in a federated run', () =>
    withRun({ at: 'home' }, async (joined, genesis) => {
      assert.doesNotMatch(genesis, /category/)
      assert.equal(await joined(), 'CSV by `Frage, Antwort` in UTF-8')
    }))

  it("are the founder's in any other run", () =>
    withRun({}, async (joined, genesis) => {
      assert.match(genesis, /"answerColumn":"category"/)
      await assert.rejects(joined(), /--prompt-column Frage: all peers of this run read the same data/)
    }))
})
