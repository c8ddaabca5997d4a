// The history of a run: what its leaders and validators have reported, of which every run folder has a copy.
// Each session of a peer appends to a file of its own, so a copy can only lack the ends of files.
import type { PeerId, RunId } from '../../base/ids.js'

export interface HistoryRequest {
  readonly run: RunId
  /** The bytes that the sender has, by session. */
  readonly sizes: Readonly<Record<string, number>>
  /** Whether it relies on this donor for the end of the run. */
  readonly follows: boolean
}

export interface HistoryPiece {
  readonly session: string
  readonly offset: number
  readonly deflated: Uint8Array
}

export interface HistoryAnswer {
  /** Null if the peer that asked lacks nothing. */
  readonly piece: HistoryPiece | null
  readonly hasMore: boolean
  /** Whether the run has finished and nothing will be added. */
  readonly isFinal: boolean
}

export type HistorySource = (from: PeerId, request: HistoryRequest) => Promise<HistoryAnswer>
