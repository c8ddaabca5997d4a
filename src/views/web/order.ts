// Sorts peers for the live page: by cluster, then by name, with peer-9 before peer-10.
import { type PeerView, takesPart } from '../state/peer-view.js'

export const naturally = new Intl.Collator('en', { numeric: true }).compare

export const byCluster = (peers: readonly PeerView[]): readonly PeerView[] =>
  peers
    .filter(takesPart)
    .sort((a, b) => naturally(a.cluster ?? '', b.cluster ?? '') || naturally(a.name, b.name))
