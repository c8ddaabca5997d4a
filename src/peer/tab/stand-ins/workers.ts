// Replaces node:worker_threads in the peer's thread, which has the page start the training thread.
import type { ThreadRequest } from '../page/threads.js'
import { EventEmitter } from './events.js'

export const SHARE_ENV = null

/** Sent by a thread that ends itself. */
export interface Exit {
  readonly exit: number
}

/** Sent to each thread: the share of the time in which it may compute. */
export interface Share {
  readonly share: number
}

const threads = new Set<MessagePort>()
let share: Share = { share: 1 }

export function setShare(of: number): void {
  share = { share: of }
  for (const thread of threads) thread.postMessage(share)
}

interface Options {
  readonly workerData: { readonly aborted: Int32Array }
}

/** How often a flag is sent to the thread if they cannot share the memory that holds it. */
const pollMs = 50

export class Worker extends EventEmitter {
  readonly #thread: MessagePort
  readonly #errors: MessagePort
  readonly #timer: ReturnType<typeof setInterval> | undefined

  constructor(entry: URL, { workerData }: Options) {
    super()
    const [calls, errors] = [new MessageChannel(), new MessageChannel()]
    this.#thread = calls.port1
    this.#errors = errors.port1
    const asked: ThreadRequest = { is: 'thread', entry: entry.href, port: calls.port2, errors: errors.port2 }
    globalThis.postMessage(asked, { transfer: [asked.port, asked.errors] })
    this.#thread.onmessage = ({ data }: MessageEvent<Exit | object | null>) => {
      if (data === null || !('exit' in data)) this.#tell('message', data)
      else this.#end(data.exit)
    }
    this.#errors.onmessage = ({ data }: MessageEvent<string>) => {
      this.#tell('error', new Error(data))
      this.#end(1)
    }
    this.#thread.postMessage({ workerData })
    this.#thread.postMessage(share)
    threads.add(this.#thread)
    if (!crossOriginIsolated) this.#timer = setInterval(lookAt(workerData.aborted, this.#thread), pollMs)
  }

  postMessage(message: unknown, transfer: Transferable[] = []): void {
    this.#thread.postMessage(message, transfer)
  }

  #end(code: number): void {
    clearInterval(this.#timer)
    this.#thread.close()
    this.#errors.close()
    threads.delete(this.#thread)
    this.#tell('exit', code)
  }

  #tell(event: string, what: unknown): void {
    this.emit(event, what as never)
  }
}

function lookAt(aborted: Int32Array, thread: MessagePort): () => void {
  let told = aborted[0]
  return () => {
    if (aborted[0] === told) return
    told = aborted[0]
    thread.postMessage({ aborted: told })
  }
}
