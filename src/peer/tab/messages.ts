// Messages between a tab's page and the thread that runs its peer.
import type { AssignmentId } from '../../base/ids.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import type { Ending } from '../runtime/driver.js'

export type TabCommand =
  /** `identity` is the one from before a reload; null for a new one. */
  | { readonly do: 'find'; readonly ticket: string; readonly identity: Uint8Array | null }
  | { readonly do: 'train'; readonly name: string }
  | { readonly do: 'stop' }
  /** `share` of the time in which the tab may compute, unless it is paused. */
  | { readonly do: 'take'; readonly share: number; readonly isPaused: boolean }
  /** Has the model continue a text, or answer it. Ignored until there is a version. */
  | { readonly do: 'write'; readonly prompt: string }
  | { readonly do: 'save' }

/** What the page shows about a run before the tab joins. */
export interface InvitedRun {
  readonly name: string
  readonly run: string
  readonly parameters: number
  /** If the parameters are adapters: the size of their base, and whether an earlier visit has kept it. */
  readonly base: { readonly bytes: number; readonly isKept: boolean } | null
  /** Whether the model generates text. */
  readonly writes: boolean
  /** Whether it has a chat template, and so takes questions. */
  readonly answers: boolean
  /** Download size before training starts. */
  readonly bytes: number
  /** Key of this tab's peer, kept for a reload. */
  readonly identity: Uint8Array
}

export type TabEvent =
  | { readonly is: 'found'; readonly run: InvitedRun }
  | { readonly is: 'record'; readonly record: EventRecord }
  | { readonly is: 'standing'; readonly standing: PeerStatus }
  /** The whole text so far, and why it broke off, if it did. */
  | { readonly is: 'text'; readonly text: string; readonly isWhole: boolean; readonly failure?: string }
  | { readonly is: 'file'; readonly name: string; readonly content: Blob }
  | { readonly is: 'leader'; readonly isReached: boolean }
  /** A round of this tab has become part of the model. */
  | { readonly is: 'applied'; readonly assignment: AssignmentId }
  /** The run has gone on to another stage, which the tab has to join anew. */
  | { readonly is: 'superseded' }
  | ({ readonly is: 'ended' } & Pick<Ending, 'outcome' | 'reason'>)
  | { readonly is: 'failed'; readonly why: string }
