// Decides who speaks for a cluster in the upper swarm: the cluster's leader, for as long as it leads.
import { clusterFinalStats } from '../leading/conclusion.js'
import type { Assignment } from '../ledger/entries.js'
import type { FinalStats, Manifest } from '../messages.js'
import type { PeerState } from '../state.js'

/** An action on the cluster's worker in the upper swarm, which runs in the process of the cluster's leader. */
export type SpeakerAction =
  /** Start the worker, with the report that is still without a verdict, if any. */
  | { readonly type: 'begin'; readonly holding: readonly Manifest[] }
  /** The cluster's report is committed, so the round is done. */
  | { readonly type: 'contribute'; readonly manifest: Manifest }
  /** The cluster has ended too. Its totals go to the upper swarm, which waits for them. */
  | { readonly type: 'conclude'; readonly account: FinalStats }
  /** Another peer now speaks for the cluster, or none does. */
  | { readonly type: 'end' }

/** What a change in a peer's state means for the cluster's worker in the upper swarm. */
export function speakerActions(before: PeerState, after: PeerState): readonly SpeakerAction[] {
  const [spoke, speaks] = [isSpeaker(before), isSpeaker(after)]
  const report = pendingReport(after)
  if (!speaks) return spoke ? [...conclusion(after), { type: 'end' }] : []
  if (!spoke) return [{ type: 'begin', holding: report === null ? [] : [report] }]
  const actions: SpeakerAction[] = []
  if (report !== null && pendingReport(before)?.payload !== report.payload)
    actions.push({ type: 'contribute', manifest: report })
  return actions
}

/**
 * The committed report for a round of the upper swarm. After a change of leader, the new speaker starts that round
 * again and may find it already reported. The base version must match too, as the upper swarm may reuse the id of a
 * lost round after a forced recovery.
 */
export function reportOfRound(
  state: PeerState,
  { id, base }: Pick<Assignment, 'id' | 'base'>,
): Manifest | null {
  const report = pendingReport(state)
  return report?.assignment === id && report.base === base ? report : null
}

function conclusion(state: PeerState): readonly SpeakerAction[] {
  const isOver = state.ended && state.finishing !== null
  return isOver ? [{ type: 'conclude', account: clusterFinalStats(state) }] : []
}

/** A leader speaks for its cluster once entries of earlier terms are settled. */
const isSpeaker = ({ lead, ended }: PeerState): boolean => lead?.ready === true && !ended

/** A committed report that is still without a verdict. */
const pendingReport = ({ replica }: PeerState): Manifest | null => replica?.ledger.parent?.report ?? null
