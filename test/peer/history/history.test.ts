// How run folders copy the history from each other, and read it.

import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deflateRawSync } from 'node:zlib'
import * as fc from 'fast-check'
import { type PeerId, peerId, type RunId } from '../../../src/base/ids.js'
import { HistoryExchange } from '../../../src/peer/history/history-exchange.js'
import { newSession, savePiece, sessionPath, sessionsIn } from '../../../src/peer/history/history-files.js'
import { HistoryReader } from '../../../src/peer/history/history-reader.js'
import type { HistorySource } from '../../../src/protocol/ports/history.js'
import { CONTROL_CAP_BYTES, encode } from '../../../src/protocol/wire/codec.js'
import {
  belongsInHistory,
  historyAnswerSchema,
  historyRecordOf,
  MAX_SESSIONS,
  PIECE_BYTES,
} from '../../../src/protocol/wire/history.js'
import { applied, at, endRecords, runRecords } from '../../views/records.js'

describe('The history of a run', () => {
  const root = mkdtempSync(join(tmpdir(), 'skein-history-'))
  after(() => rmSync(root, { recursive: true }))
  const newFolder = () => mkdtempSync(join(root, 'copy-'))
  const [first, second] = ['1', '2'].map((digit) => digit.repeat(20))
  const run = 'a'.repeat(64) as RunId
  const records = Array.from({ length: 600 }, (_, i) => applied(i, i + 1, 'anser'))
  const linesOf = (some: readonly object[]) => some.map((record) => `${JSON.stringify(record)}\n`).join('')
  const text = linesOf(records)
  const append = (folder: string, session: string, more: string) =>
    appendFileSync(sessionPath(folder, session), more)
  const read = (folder: string) => [...new HistoryReader(folder).batches()].flat()

  /** Peers that follow the first, or the given leaders. Each leaves when it has finished. */
  async function finish(folders: readonly string[], leaders = folders.map(() => 0)): Promise<void> {
    const ids = folders.map((_, i) => peerId(`peer-${i}`))
    const sources = new Map<PeerId, HistorySource>()
    const exchanges = folders.map(
      (folder, i) =>
        new HistoryExchange({
          run,
          folder,
          mesh: {
            peers: () => [...sources.keys()],
            tellHistory: (source) => sources.set(ids[i], source),
            askHistory: async (peer, request) => sources.get(peer)!(ids[i], request),
          },
          donors: () => ({
            leader: i === 0 ? null : ids[leaders[i]],
            replicas: ids.filter((_, other) => leaders[other] === i),
          }),
          isLocal: (peer) => folders[ids.indexOf(peer)] === folder,
          onFailure: assert.ifError,
        }),
    )
    const sizes = {}
    await assert.rejects(
      sources.get(ids[0])!(ids[1], { run: 'b'.repeat(64) as RunId, sizes, follows: false }),
      /another run/,
    )
    await Promise.all(
      exchanges.map(async (exchange, i) => {
        await exchange.finish(ids.filter((_, other) => leaders[other] === i))
        sources.delete(ids[i])
        await exchange.close()
      }),
    )
  }

  it('is complete everywhere at the end, also after a torn copy and with two peers in one folder', async () => {
    const [leader, former, shared] = [newFolder(), newFolder(), newFolder()]
    append(former, first, text)
    append(shared, first, text.slice(0, 1_001))
    append(leader, second, linesOf([applied(601, 601, 'branta')]))
    await finish([leader, former, shared, shared])
    for (const folder of [leader, former, shared])
      assert.deepEqual(read(folder), [...records, applied(601, 601, 'branta')])
  })

  it("reaches the members of a cluster through that cluster's leader", async () => {
    const folders = [newFolder(), newFolder(), newFolder()]
    append(folders[0], first, text)
    await finish(folders, [0, 0, 1])
    assert.deepEqual(read(folders[2]), records)
  })

  it('refuses pieces that leave a gap, are too large, or name another file', async () => {
    const piece = (offset: number, size: number) => ({
      session: first,
      offset,
      deflated: deflateRawSync(Buffer.alloc(size)),
    })
    const folder = newFolder()
    for (const bad of [piece(5, 1), piece(0, 0), piece(0, PIECE_BYTES + 1)])
      await assert.rejects(savePiece(folder, {}, bad))
    assert.deepEqual(sessionsIn(folder), [])
    const answer = { piece: { ...piece(0, 1), session: '../events' }, hasMore: false, isFinal: false }
    assert.equal(historyAnswerSchema.safeParse(answer).success, false)
  })

  it('can be asked for in one message, however many sessions it has', () => {
    const sizes = Object.fromEntries(Array.from({ length: MAX_SESSIONS }, () => [newSession(), 2 ** 40]))
    assert.ok(encode({ run, sizes, follows: true }).length <= CONTROL_CAP_BYTES)
  })

  it('gives each record once, wherever its file is cut and whatever else is in it', async () => {
    const some = [
      at(1, 'anser', { type: 'sample', version: 1, prompt: 'Gänse', text: '雁' }),
      ...records.slice(0, 3),
    ]
    const junk = fc.oneof(
      fc.string(),
      fc.json(),
      fc.constant('{"type":"applied"}'),
      fc.constant('x'.repeat(300_000)),
    )
    await fc.assert(
      fc.property(junk, fc.nat(700), (line, cut) => {
        const [folder, bytes] = [newFolder(), Buffer.from(`${line}\n${linesOf(some)}`)]
        const reader = new HistoryReader(folder)
        const found = [bytes.subarray(0, cut), bytes.subarray(cut)].flatMap((part) => {
          appendFileSync(sessionPath(folder, first), part)
          return [...reader.batches()].flat()
        })
        assert.deepEqual(found, some)
      }),
      { numRuns: 40 },
    )
  })

  it('has nothing private, no tickets and no paths', () => {
    assert.ok(
      !belongsInHistory({ ...at(1, 'anser', { type: 'answers', version: 1, answers: [] }), isPrivate: true }),
    )
    const kept = [...runRecords(6), ...endRecords()].filter(belongsInHistory)
    assert.doesNotMatch(linesOf(kept), /ticket|path/)
    for (const record of kept) assert.deepEqual(historyRecordOf(JSON.stringify(record)), record)
  })
})
