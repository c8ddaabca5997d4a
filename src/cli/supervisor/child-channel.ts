// Messages between a forked process and the command that started it.
import { on } from 'node:events'
import type { UserError } from '../../base/user-error.js'
import type { RunFiles } from '../../lab/experiments/run-sweep.js'
import type { PeerOutcome } from '../../peer/options/peer-options.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { RunRecord } from '../../protocol/records.js'
import type { LinkEnd } from '../../protocol/swarmfile/link-queues.js'
import { INTERRUPTED } from './interrupts.js'

export type ChildMessage =
  | { readonly kind: 'record'; readonly record: EventRecord }
  | { readonly kind: 'outcome'; readonly outcome: PeerOutcome }
  /** The requested trial is complete. */
  | { readonly kind: 'tried' }
  /** Asks when these bytes will have left over an emulated link that other peers share. */
  | {
      readonly kind: 'line'
      readonly id: number
      readonly from: string
      readonly to: LinkEnd
      readonly bytes: number
    }
  | { readonly kind: 'failed'; readonly error: Failure }

/** What is left of an error that has passed between processes. */
export type Failure = Pick<UserError, 'kind' | 'message' | 'remedy'>

/** Tells a peer to stop together with all others in its run. */
export const allStopMessage = { kind: 'all-stop' } as const

export function onAllStop(stop: () => void): void {
  process.on('message', (message) => {
    if ((message as { readonly kind?: unknown } | null)?.kind === allStopMessage.kind) stop()
  })
}

/** Tells a peer to dial these addresses too, until they answer. */
export const dialMessage = (addresses: readonly string[]) => ({ kind: 'dial', addresses }) as const

export function onDialMessage(dial: (address: string) => void): void {
  process.on('message', (message: Partial<ReturnType<typeof dialMessage>> | null) => {
    if (message?.kind === 'dial') message.addresses?.forEach(dial)
  })
}

/** Replaces SIGINT on Windows, where a signal to another process would kill it. */
export const interruptMessage = { kind: 'interrupt' } as const

/** Treats such a message as SIGINT. */
export function receiveInterrupts(): void {
  process.on('message', (message) => {
    if ((message as { readonly kind?: unknown } | null)?.kind !== interruptMessage.kind) return
    if (!process.emit('SIGINT', 'SIGINT')) process.exit(INTERRUPTED)
  })
}

/** Tells a process to carry out a run in virtual time. */
export interface TrialOrder extends RunFiles {
  readonly kind: 'trial'
}

/** The orders of the parent process, until it ends. */
export async function* trialOrders(): AsyncGenerator<TrialOrder> {
  for await (const [message] of on(process, 'message'))
    if ((message as { readonly kind?: unknown } | null)?.kind === 'trial') yield message as TrialOrder
}

/** Sends a message to the parent process. Resolves once it is sent, or at once if there is no parent. */
export function sendToParent(message: ChildMessage): Promise<void> {
  return new Promise((resolve) => {
    if (process.send === undefined || !process.connected) resolve()
    else process.send(message, undefined, undefined, () => resolve())
  })
}

/** Records that show the progress of a run; single steps would only keep the parent busy. */
const progress = new Set<string>(['run-started', 'applied', 'validated'] satisfies EventRecord['type'][])

/** Reports progress to `skein lab`, if it started this process. */
export function reportProgress(record: RunRecord): void {
  if (progress.has(record.type)) void sendToParent({ kind: 'record', record: record as EventRecord })
}

export const failedMessage = ({ kind, message, remedy }: UserError): ChildMessage => ({
  kind: 'failed',
  error: { kind, message, remedy },
})

/** Calls `act` once the parent process has disconnected or died, even if that has happened already. */
export function onParentGone(act: () => void): void {
  if (process.connected === false) act()
  else process.once('disconnect', act)
}
