// Delivers committed entries to workers. Each cluster gets the entries that concern it by gossip. In a crowd, gossip
// would deliver n entries to each of n workers, so each worker is sent its own entries directly.

import type { PeerId } from '../../../../base/ids.js'
import { isPrivate } from '../../../swarmfile/private.js'
import { clustersOf, isCrowd } from '../../ledger/crowd.js'
import type { Entry } from '../../ledger/entries.js'
import { isVerdict, type Verdict, verdictsOf } from '../../ledger/entries.js'
import { type LedgerState, machinesOf, memberOf, siteOf } from '../../ledger/ledger.js'
import type { Topic } from '../../messages.js'
import { emit, type StepContext } from '../../step-context.js'
import { sendEntries } from './proposals.js'
import { entriesPerMessage } from './replication.js'

/** Tells workers of the entries that concern them. Replicas have them in their logs. */
export function publishEntries(ctx: StepContext, entries: readonly Entry[]): void {
  const { lead, setup, generation } = ctx.state
  if (lead === null) return
  const isDirect = isCrowd(lead.proposed)
  if (isDirect) sendToEach(ctx, entries)
  if (isPrivate(setup.run)) sendVerdictsWithinSites(ctx, lead.proposed, entries.filter(isVerdict), isDirect)
  for (const cluster of clustersOf(setup, lead.proposed)) {
    const topic: Topic = { kind: 'assignments', cluster }
    const forCluster = entries.filter((entry) => {
      const worker = workerOf(entry)
      return worker === null
        ? concernsAll(entry)
        : !isDirect && lead.proposed.members.get(worker)?.cluster === cluster
    })
    for (const batch of splitIntoMessages(forCluster))
      emit(ctx, {
        type: 'publish',
        topic,
        message: { type: 'entries', epoch: generation, term: lead.term, entries: batch },
      })
  }
}

/** Sends each verdict to the other machines of its site that gossip does not reach, as they wait for it too. */
function sendVerdictsWithinSites(
  ctx: StepContext,
  ledger: LedgerState,
  verdicts: readonly Verdict[],
  isDirect: boolean,
): void {
  for (const verdict of verdicts) {
    const worker = memberOf(ledger, verdict.worker)
    for (const { id, present, replica, cluster } of machinesOf(ledger, siteOf(worker)))
      if (present && !replica && id !== worker.id && (isDirect || cluster !== worker.cluster))
        sendEntries(ctx, id, [verdict])
  }
}

function sendToEach(ctx: StepContext, entries: readonly Entry[]): void {
  const byWorker = new Map<PeerId, Entry[]>()
  for (const entry of entries) {
    const workers = isVerdict(entry) ? verdictsOf(entry).map(workerOf) : [workerOf(entry)]
    for (const worker of workers)
      if (worker !== null) byWorker.set(worker, [...(byWorker.get(worker) ?? []), entry])
  }
  // Workers fetch the base version from neighbours with smaller ids, so those neighbours get their assignments first.
  for (const worker of [...byWorker.keys()].sort())
    for (const batch of splitIntoMessages(byWorker.get(worker) ?? [])) sendEntries(ctx, worker, batch)
}

const splitIntoMessages = (entries: readonly Entry[]): Entry[][] =>
  Array.from({ length: Math.ceil(entries.length / entriesPerMessage) }, (_, at) =>
    entries.slice(at * entriesPerMessage, (at + 1) * entriesPerMessage),
  )

/** Whether every peer needs this entry, either to reject a revoked peer or to stop training. */
const concernsAll = ({ kind }: Entry): boolean => kind === 'revoke' || kind === 'finish'

/** The one worker that has to know of an entry, if there is one. */
function workerOf(entry: Entry): PeerId | null {
  if (entry.kind === 'assign') return entry.assignment.worker
  if (entry.kind === 'evict') return entry.peer
  return 'worker' in entry ? entry.worker : null
}
