// The ledger with which a stage goes on from the one before it. Like a forced recovery, it has a single voter, and its
// indexes, terms and versions continue. So the history, the checkpoints and the stop rule span all stages.

import type { PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import type { StopConfig } from '../../swarmfile/stop-schema.js'
import { applyEntry } from './apply-entry.js'
import { consumedSteps, type LedgerState, type Member, type Shard } from './ledger.js'

/** As in any run that is resumed, a changed rule holds only until it has ended the run. */
export const ruleOnResuming = ({ stop, finished }: LedgerState, own: StopConfig): StopConfig =>
  finished === null ? (stop ?? own) : own

/** Open rounds expire, and all members are absent until they join again. The new genesis has the stop rule. */
export function handedOver(last: LedgerState, founder: PeerId): LedgerState {
  const { stop: _, ...ledger } = [...last.open.values()].reduce(
    (before, { id: assignment, worker }) =>
      applyEntry(before, {
        ...{ kind: 'expire', assignment, worker, reason: 'its stage has ended' },
        ...{ index: before.index + 1, term: before.term },
      }),
    last,
  )
  const { index, configuration, members } = ledger
  const absent = ({ batch: _, paused: __, ahead: ___, ...member }: Member): Member => ({
    ...member,
    ...(member.present && { evictedAt: index }),
    ...(member.home && { home: { ...member.home, keepsEpochs: true } }),
    present: false,
    replica: false,
  })
  return {
    ...ledger,
    leader: null,
    finished: null,
    configuration: { voters: [founder], next: null, index, epoch: configuration.epoch },
    replicasAt: index,
    members: members.map(absent),
  }
}

/**
 * Puts a stage on other tokens. Its shards keep their positions, because the learning rate follows from those.
 *
 * @param blockSteps the steps in a block, if the tokens are streamed
 * @param places where each shard then goes on in the files; by default at their beginning
 */
export function onOtherTokens(
  ledger: LedgerState,
  sizes: readonly number[],
  blockSteps?: number,
  places: readonly (readonly number[])[] = [],
): LedgerState {
  const consumed = ledger.shards.map(consumedSteps)
  const shards = sizes.map((size, i): Shard => {
    const reserved = Math.ceil(consumed.length === sizes.length ? consumed[i] : sum(consumed) / sizes.length)
    const cursor = blockSteps && { block: Math.floor(reserved / blockSteps), places: places[i] ?? [] }
    return { size, reserved, returned: [], ...(cursor && { cursor }) }
  })
  return { ...ledger, shards, members: ledger.members.map(({ shard: _, ...member }) => member) }
}

/** Keeps the shards at their rows when a step reads this many times as much. Measured speeds no longer hold. */
export function withBatchTimes(ledger: LedgerState, factor: number): LedgerState {
  const shards = ledger.shards.map(({ epochSteps: _, ...shard }): Shard => {
    return { ...shard, reserved: Math.ceil(shard.reserved / factor), returned: [] }
  })
  return { ...ledger, shards, members: ledger.members.map((member) => ({ ...member, speeds: [] })) }
}

/** Forgets the losses that the next ones cannot be compared with, and so the best version. */
export const withoutLosses = (ledger: LedgerState): LedgerState => ({
  ...ledger,
  validation: { first: null, last: null },
})
