// What each machine has added to the model.
import { sum } from '../../../base/statistics.js'
import { count, percent } from '../../format/numbers.js'
import { isAway, type PeerView } from '../../state/peer-view.js'
import type { History } from '../history.js'
import { byCluster } from '../order.js'
import { doing } from './peers.js'
import { type Column, Table } from './table.js'

export function Machines({ history }: { readonly history: History }) {
  const { peers, steps, tokensPerStep, validation } = history.state
  if (peers.length === 0) return <p class="none">The peers are starting.</p>
  const known = sum(peers.map(({ batches }) => batches))
  const all = Math.max(steps, known)
  // A worker in a crowd hears the run's total, but not whose rounds were applied.
  const isPartial = known < 0.95 * all || (known === 0 && history.state.version > 0)
  const ifKnown = ({ contributions }: PeerView, text: string) =>
    isPartial && contributions === 0 ? '–' : text
  const shareOf = (peer: PeerView) => {
    const share = peer.batches / (all || 1)
    return (
      <>
        <span class="share">
          <span style={{ width: `${100 * share}%` }} />
        </span>
        {ifKnown(peer, percent(share))}
      </>
    )
  }
  const roundsOf = (peer: PeerView) =>
    peer.contributions === 0 && peer.sent > 0
      ? `${peer.sent} sent`
      : ifKnown(peer, String(peer.contributions))
  const columns: readonly Column<PeerView>[] = [
    { title: 'machine', cell: ({ name }) => <span title={name}>{name}</span> },
    { title: 'cluster', look: 'words spare', cell: ({ cluster }) => cluster },
    { title: 'share of the training', look: 'words', cell: shareOf },
    {
      title: validation[0]?.accuracy === undefined ? 'tokens' : 'samples',
      cell: (peer) => (tokensPerStep === 0 ? '–' : ifKnown(peer, count(peer.batches * tokensPerStep))),
    },
    { title: 'rounds', look: 'spare', cell: roundsOf },
    { title: 'activity', look: 'words doing', cell: (peer) => doing(peer, history) },
  ]
  return (
    <>
      <Table label="machines" look="machines" columns={columns} rows={byCluster(peers)} isGone={isAway} />
      {isPartial && <p>These figures count only the rounds that this machine has heard of.</p>}
    </>
  )
}
