// The thread that runs jobs on a large model's vectors, so that they do not delay the network.
import { ServiceThread } from '../../base/node/thread-calls.js'
import type { World } from '../runtime/world.js'
import { storeError } from '../store/store-error.js'

/** The peers of a process share it. It starts with the first job, and again if it has died. */
let thread: ServiceThread<{ job(name: string, args: unknown): unknown }> | undefined

/** @param path how the names of the temporary files begin */
export const vectorThread = (path: string): World['vectorThread'] => ({
  run(name, args, transfer) {
    if (thread === undefined || thread.hasEnded)
      thread = new ServiceThread(new URL('./vector-worker.js', import.meta.url))
    return thread.callAtOnce('job', [name, args], transfer)
  },
  explain: (error) =>
    (error as NodeJS.ErrnoException).syscall === 'write' ? storeError('write', path, error) : error,
})
