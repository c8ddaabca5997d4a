// Assigns the shards of a streamed dataset.
//
// Eq. 2 draws a new shard for every round, so each worker would have to read all of them. But every shard of a stream is
// a random sample of the whole dataset, so none needs its turn. A worker therefore keeps its shard, and can read ahead
// in it. It moves on only when the shard would repeat itself while another still has unread data.

import type { PeerId } from '../../../../base/ids.js'
import { sum } from '../../../../base/statistics.js'
import type { StreamOrder } from '../../../inner/token-stream.js'
import type { Assignment } from '../../ledger/entries.js'
import { consumedSteps, type LedgerState, memberOf, presentMembers } from '../../ledger/ledger.js'
import { speedOf } from './round-times.js'

/** A worker reads ahead for this long, so that it can train on through an outage of the dataset's server. */
const readAheadMs = 10 * 60_000

/**
 * Chooses among the shards that have been read the fewest times: the worker's own, or else one that the fewest others
 * read, or else the one that is furthest behind.
 *
 * @param steps the most that the round may read
 */
export function shardToStream(ledger: LedgerState, worker: PeerId, steps: number): number {
  const own = memberOf(ledger, worker).shard
  const readers = ledger.shards.map(() => 0)
  for (const { shard } of presentMembers(ledger)) if (shard !== undefined) readers[shard]++
  const [best] = ledger.shards
    .map((shard, index) => {
      const consumed = consumedSteps(shard)
      const epochs = Math.floor((consumed + steps - 1) / (shard.epochSteps ?? Number.POSITIVE_INFINITY))
      return { index, epochs, isOther: Number(index !== own), consumed }
    })
    .sort(
      (a, b) =>
        a.epochs - b.epochs ||
        a.isOther - b.isOther ||
        readers[a.index] - readers[b.index] ||
        a.consumed - b.consumed,
    )
  return best.index
}

/** @param leftMs how long the run is expected to go on. Only half of that is read ahead, as speeds change. */
export function streamOrder(
  ledger: LedgerState,
  { worker, shard, position, steps }: Pick<Assignment, 'worker' | 'shard' | 'position' | 'steps'>,
  leftMs: number,
): StreamOrder {
  const { cursor, size } = ledger.shards[shard]
  const ahead = ((speedOf(memberOf(ledger, worker)) ?? 0) * Math.min(readAheadMs, leftMs / 2)) / 1000
  const share = size / sum(ledger.shards.map((one) => one.size))
  return {
    ...(cursor && { cursor }),
    readAheadTo: Math.ceil(position + Math.max(steps, ahead)),
    scheduled: Math.floor(share * sum(ledger.shards.map(consumedSteps))),
  }
}
