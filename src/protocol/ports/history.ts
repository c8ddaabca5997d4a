// The history of a run: what its leaders and validators have reported, of which every run folder has a copy.
// Each session of a peer appends to a file of its own, so a copy can only lack the ends of files.
import type { PeerId } from '../../base/ids.js'
import type { HistoryAnswer, HistoryRequest } from '../wire/history.js'

export type { HistoryAnswer, HistoryRequest }
export type HistoryPiece = NonNullable<HistoryAnswer['piece']>
export type HistorySource = (from: PeerId, request: HistoryRequest) => Promise<HistoryAnswer>
