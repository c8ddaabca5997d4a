// Table of peers: activity, speed, assigned steps, staleness, loss and traffic.
import { useState } from 'preact/hooks'
import { apartText } from '../../format/apart-text.js'
import { bytesIfKnown, duration, loss, percent } from '../../format/numbers.js'
import { preparation } from '../../format/preparation.js'
import { isAway, type PeerView, silentMs, totalBytes } from '../../state/peer-view.js'
import type { SwarmState } from '../../state/swarm-state.js'
import type { History } from '../history.js'
import { byCluster, naturally } from '../order.js'
import { type Column, Table } from './table.js'

interface Figure extends Pick<Column<PeerView>, 'look' | 'hint'> {
  readonly title: string
  readonly text: (peer: PeerView, history: History) => string
  /** Sort key, largest first. Without one, rows are sorted by text. */
  readonly size?: (peer: PeerView) => number | null
}

const bytesColumn = (title: string, key: 'bytesSent' | 'bytesReceived'): Figure => ({
  title,
  text: (peer) => bytesIfKnown(peer[key]),
  size: (peer) => totalBytes(peer[key]),
})

const figures: readonly Figure[] = [
  { title: 'cluster', look: 'words spare', text: ({ cluster }) => cluster ?? '' },
  { title: 'activity', look: 'words doing', text: doing },
  {
    title: 'assigned steps',
    hint: 'local steps in the latest round; slower peers get fewer, so that all finish together (DyLU)',
    text: ({ assigned }) => String(assigned || ''),
    size: ({ assigned }) => assigned,
  },
  {
    title: 'steps/s',
    text: ({ speed }) => speed?.toFixed(speed < 10 ? 1 : 0) ?? '',
    size: ({ speed }) => speed,
  },
  {
    title: 'staleness',
    hint: 'versions that the other peers made during the latest round of this one',
    text: ({ staleness }) => String(staleness ?? ''),
    size: ({ staleness }) => staleness,
  },
  {
    title: 'applied',
    hint: 'rounds whose results are in the model',
    text: ({ contributions }) => String(contributions),
    size: ({ contributions }) => contributions,
  },
  {
    title: 'loss',
    text: (peer) => (peer.loss === null ? '' : loss(peer.loss)),
    size: (peer) => peer.loss,
  },
  bytesColumn('sent', 'bytesSent'),
  bytesColumn('received', 'bytesReceived'),
  { title: 'engine', text: ({ engine }) => engine ?? '' },
]

export function Peers({ history }: { readonly history: History }) {
  const [order, setOrder] = useState<Figure | null>(null)
  const peers = byCluster(history.state.peers)
  if (peers.length === 0) return <p class="none">The peers are starting.</p>
  const rows = order === null ? peers : inOrder(peers, order, history)
  const sorter = (title: string, figure: Figure | null) => (
    <button type="button" title={figure?.hint} onClick={() => setOrder(figure)}>
      {title}
    </button>
  )
  const columns: readonly Column<PeerView>[] = [
    {
      title: sorter('peer', null),
      sort: order === null ? 'ascending' : 'none',
      cell: (peer) => [peer.name, ...leads(peer, history.state).map((what) => <em key={what}>{what}</em>)],
    },
    ...figures.map(
      (figure): Column<PeerView> => ({
        title: sorter(figure.title, figure),
        look: figure.look,
        sort: order === figure ? 'descending' : 'none',
        cell: (peer) => figure.text(peer, history),
      }),
    ),
  ]
  return <Table label="peers" columns={columns} rows={rows} isGone={isAway} />
}

function inOrder(peers: readonly PeerView[], { size, text }: Figure, history: History): readonly PeerView[] {
  const compare =
    size === undefined
      ? (a: PeerView, b: PeerView) => naturally(text(a, history), text(b, history))
      : (a: PeerView, b: PeerView) => (size(b) ?? -1) - (size(a) ?? -1)
  return [...peers].sort(compare)
}

function leads({ name }: PeerView, state: SwarmState): readonly string[] {
  return [
    ...(name === state.leader ? ['leads'] : []),
    ...(state.byCluster.some(({ heads }) => heads.includes(name)) ? ['head'] : []),
  ]
}

const phaseLabels: Readonly<Record<string, string>> = {
  absent: 'not back yet',
  idle: 'waiting',
  fetching: 'downloading parameters',
  offering: 'sending its result',
  unseen: 'not heard yet',
}

export function doing(peer: PeerView, { state, rounds }: History): string {
  const { phase, preparing, assigned, step, apart } = peer
  const silent = silentMs(peer, state.nowMs ?? 0)
  if (silent !== null) return `silent for ${duration(silent)}`
  if (preparing !== null) return `${preparation(preparing.doing)}, ${percent(preparing.share)}`
  if (phase === 'training' && assigned && peer.isHere) return `training, step ${step}`
  if (phase === 'apart' && apart !== null) return apartText(apart)
  // Of a peer on another machine, only its rounds are known.
  if (phase === 'joined' && rounds.findLast(({ worker }) => worker === peer.name)?.outcome === 'open')
    return 'in a round'
  return phaseLabels[phase] ?? phase
}
