// Replaces node:worker_threads in the training thread. Wait for `begin` before using it.
import type { ThreadSetup } from '../../../training/engine/threads/calls.js'
import { setImmediate, setTimeout } from './timers.js'
import type { Exit, Share } from './workers.js'

interface StartMessage {
  readonly workerData: ThreadSetup
}
type Heard = StartMessage | { readonly aborted: number } | Share | object | null

export let workerData: StartMessage['workerData'] | null = null

/** Leads to the peer's thread. */
let port: MessagePort
let share = 1

/** Pauses after some work, to keep to the thread's share of the time. It always lets messages through. */
export async function rest(workedMs: number): Promise<void> {
  await (share === 1 ? setImmediate() : setTimeout(workedMs * (1 / share - 1)))
}

type Listener = (message: unknown) => void
/** Calls may arrive while the program that answers them is still loading. */
const { promise: listening, resolve: listen } = Promise.withResolvers<Listener>()

export const parentPort = {
  on: (_: 'message', listener: Listener): void => listen(listener),
  postMessage: (message: unknown, transfer: Transferable[] = []): void => port.postMessage(message, transfer),
}

/** Resolves once the page has sent the port, and the peer's thread `workerData`. */
export async function begin(): Promise<void> {
  port = await new Promise((resolve) => addEventListener('message', ({ data }) => resolve(data)))
  await new Promise<void>((resolve) => {
    port.onmessage = ({ data }: MessageEvent<Heard>) => {
      if (data !== null && 'workerData' in data) {
        workerData = data.workerData
        resolve()
      } else if (data !== null && 'aborted' in data)
        (workerData as StartMessage['workerData']).aborted[0] = data.aborted
      else if (data !== null && 'share' in data) share = data.share
      else void listening.then((listener) => listener(data))
    }
  })
}

export function exit(code = 0): void {
  port.postMessage({ exit: code } satisfies Exit)
  close()
}
