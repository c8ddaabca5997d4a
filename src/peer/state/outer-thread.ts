// Starts the thread of the outer state.

import { ServiceThread } from '../../base/node/thread-calls.js'
import { deserializeError, type SerializedError } from '../../base/serialized-error.js'
import { UserError } from '../../base/user-error.js'
import { VersionBroken } from '../../protocol/outer/snapshot.js'
import type { ThreadSetup } from './outer-calls.js'
import type { OuterSteps } from './outer-steps.js'

export type OuterThread = ServiceThread<OuterSteps>

/** The thread's entry point. */
export const outerWorker = new URL('./outer-worker.js', import.meta.url)

/** The thread has ended unexpectedly, so everything that needs it fails from now on. */
export class OuterThreadDied extends UserError {
  constructor(why: string, cause?: Error) {
    super(
      'engine',
      `the thread that takes the outer steps died: ${why}`,
      'start the peer again with --resume; if it ran out of memory, choose a smaller model',
      { cause },
    )
  }
}

export function startOuterThread({ setup, file }: ThreadSetup, program: URL): OuterThread {
  // The thread needs only these parts of the configuration.
  const { outer, fragments, compression } = setup
  const workerData: ThreadSetup = { setup: { outer, fragments, compression }, file }
  const died = (why: string, cause?: Error) => new OuterThreadDied(why, cause)
  // The files of a large state outlive the thread.
  return new ServiceThread(program, { workerData, died, deserialize, trackUnmanagedFds: false })
}

function deserialize(error: SerializedError): Error {
  const { version, what } = error.fields
  const isBroken = typeof version === 'number' && typeof what === 'string'
  return isBroken ? new VersionBroken(version, what) : deserializeError(error)
}
