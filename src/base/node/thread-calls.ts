// Calls the methods of an object in another thread, one at a time and in order unless the caller says otherwise.
import { type MessagePort, type ResourceLimits, SHARE_ENV, Worker } from 'node:worker_threads'
import { deserializeError, type SerializedError, serializeError } from '../serialized-error.js'

type Method = (...args: never[]) => unknown
type MethodsOf<Service> = {
  [Name in keyof Service as Service[Name] extends Method ? Name : never]: Extract<Service[Name], Method>
}

type Args<Service, Name extends keyof MethodsOf<Service>> = Parameters<MethodsOf<Service>[Name]>
type Result<Service, Name extends keyof MethodsOf<Service>> = Awaited<ReturnType<MethodsOf<Service>[Name]>>

interface Call {
  readonly method: string
  readonly args: readonly unknown[]
  /** Of a call that does not wait for the others. Its answer has the same. */
  readonly id?: number
}
/** Sent in place of a call. The thread ends once it has answered the earlier ones. */
const CLOSE = null
type Answer = Pick<Call, 'id'> & ({ readonly result: unknown } | { readonly error: SerializedError })
/** A service may post these at any time: the progress of the running call, or a notice that concerns no call. */
export type Report = { readonly progress: unknown } | { readonly notice: unknown }

interface Pending {
  resolve(result: unknown): void
  reject(error: Error): void
  onProgress?(progress: unknown): void
}

export interface ThreadOptions {
  readonly workerData?: unknown
  readonly resourceLimits?: ResourceLimits
  /** False to leave the files that it has opened open when it ends. */
  readonly trackUnmanagedFds?: boolean
  /** The error with which all calls fail if the thread ends unexpectedly. */
  readonly died?: (why: string, cause?: Error, exitCode?: number) => Error
  /** Rebuilds the errors that methods throw, if callers need classes other than UserError. */
  readonly deserialize?: (error: SerializedError) => Error
  onNotice?(notice: unknown): void
  /**
   * Whether the thread runs native libraries. Ending it during a call could make them crash the whole process,
   * so it ends only between calls, and keeps the process alive until it is closed.
   */
  readonly isNative?: boolean
}

const plainly = (why: string, cause?: Error): Error => cause ?? new Error(`a thread died: ${why}`)

/**
 * The calling side. Unless it is native, the thread keeps the process alive only while a call is pending.
 *
 * @typeParam Progress what methods report while they run, by their names
 */
export class ServiceThread<Service, Progress = object> {
  /** Resolves once the thread has ended, for whatever reason. */
  readonly exited: Promise<unknown>
  readonly #worker: Worker
  readonly #isNative: boolean
  /** Oldest first, which is the order of the answers. */
  readonly #pending: Pending[] = []
  readonly #atOnce = new Map<number, Pending>()
  #ids = 0
  /** Resolves once all calls that wait for their turn were sent. */
  #sent: Promise<void> = Promise.resolve()
  #ended: Error | null = null

  /** @param program calls `serve` */
  constructor(program: URL, options: ThreadOptions = {}) {
    const {
      died = plainly,
      deserialize = deserializeError,
      onNotice,
      isNative = false,
      ...forWorker
    } = options
    this.#isNative = isNative
    // Native libraries would not see variables that the thread sets in a copy of the environment.
    this.#worker = new Worker(program, { ...forWorker, env: isNative ? SHARE_ENV : process.env })
    this.#worker.on('message', (message: Answer | Report) => {
      if ('notice' in message) return onNotice?.(message.notice)
      if ('progress' in message) return this.#pending[0]?.onProgress?.(message.progress)
      const { id } = message
      const call = id === undefined ? this.#pending.shift() : this.#atOnce.get(id)
      if (call === undefined) return
      if (id !== undefined) this.#atOnce.delete(id)
      this.#refIfPending()
      if ('error' in message) call.reject((id === undefined ? deserialize : deserializeError)(message.error))
      else call.resolve(message.result)
    })
    this.#worker.on('error', (error: Error) => this.#end(died(error.message, error)))
    this.#worker.on('exit', (code) => this.#end(died(`it exited with code ${code}`, undefined, code)))
    this.exited = new Promise((resolve) => this.#worker.on('exit', resolve))
    this.#refIfPending()
  }

  /** Whether it is running, and has answered all calls. */
  get isIdle(): boolean {
    return !this.hasEnded && this.#pending.length === 0
  }

  get hasEnded(): boolean {
    return this.#ended !== null
  }

  /** @param transfer buffers in the arguments to hand over, which makes them unusable here */
  call<Name extends keyof MethodsOf<Service> & string>(
    method: Name,
    args: Args<Service, Name>,
    transfer: ArrayBuffer[] = [],
    onProgress?: (progress: Progress[Name & keyof Progress]) => void,
  ): Promise<Result<Service, Name>> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    return new Promise((resolve, reject) => {
      this.#worker.postMessage({ method, args } satisfies Call, transfer)
      this.#pending.push({ resolve, reject, onProgress })
      this.#refIfPending()
    })
  }

  /** Like `call`, but it begins as soon as the running calls wait for something. */
  callAtOnce<Name extends keyof MethodsOf<Service> & string>(
    method: Name,
    args: Args<Service, Name>,
    transfer: ArrayBuffer[] = [],
  ): Promise<Result<Service, Name>> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    return new Promise((resolve, reject) => {
      this.#worker.postMessage({ method, args, id: ++this.#ids } satisfies Call, transfer)
      this.#atOnce.set(this.#ids, { resolve, reject })
      this.#refIfPending()
    })
  }

  /**
   * For arguments that take time to prepare. Such calls keep their order among themselves.
   *
   * @param prepare called once the earlier ones were sent; adds the buffers to hand over to the given list
   */
  callInTurn<Name extends keyof MethodsOf<Service> & string>(
    method: Name,
    prepare: (transfer: ArrayBuffer[]) => Promise<Args<Service, Name>>,
    onProgress?: (progress: Progress[Name & keyof Progress]) => void,
  ): Promise<Result<Service, Name>> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    return new Promise((resolve, reject) => {
      const transfer: ArrayBuffer[] = []
      this.#sent = this.#sent
        .then(() => prepare(transfer))
        .then((args) => resolve(this.call(method, args, transfer, onProgress)), reject)
    })
  }

  /** Sends a message that the thread receives at once, even during a call. */
  notify(notice: unknown): void {
    if (this.#ended === null) this.#worker.postMessage({ notice })
  }

  /** Rejects pending and later calls with `reason`, and resolves once the thread has ended. */
  async close(reason = new Error('the thread was closed')): Promise<void> {
    this.#end(reason)
    if (this.#isNative) this.#worker.postMessage(CLOSE)
    await (this.#isNative ? this.exited : this.#worker.terminate())
  }

  #refIfPending(): void {
    if (this.#isNative) return
    if (this.#pending.length + this.#atOnce.size > 0) this.#worker.ref()
    else this.#worker.unref()
  }

  #end(reason: Error): void {
    this.#ended ??= reason
    for (const { reject } of [...this.#pending.splice(0), ...this.#atOnce.values()]) reject(this.#ended)
    this.#atOnce.clear()
  }
}

/**
 * The thread's side. A typed array that is a result, or a field of one, is handed over to the caller.
 *
 * @param idle called after each result, for work that nobody should wait for
 * @param onNotice receives what the caller sends with `notify`
 */
export function serve<Service extends object>(
  port: MessagePort | null,
  opening: Service | Promise<Service>,
  idle: (service: Service) => void = () => {},
  onNotice: (notice: unknown) => void = () => {},
): void {
  if (port === null) throw new Error('This program has to run in a worker thread.')
  const answer = async ({ method, args, id }: Call): Promise<void> => {
    let service: Service
    try {
      service = await opening
      const result = await (service as Record<string, (...args: unknown[]) => unknown>)[method](...args)
      port.postMessage({ result, id } satisfies Answer, buffersIn(result))
    } catch (error) {
      return port.postMessage({ error: serializeError(error), id } satisfies Answer)
    }
    idle(service)
  }
  // If the service cannot be opened, every call says why.
  let previous: Promise<unknown> = Promise.resolve(opening).catch(() => {})
  port.on('message', (call: Call | typeof CLOSE | { readonly notice: unknown }) => {
    if (call !== CLOSE && 'notice' in call) return onNotice(call.notice)
    if (call?.id !== undefined) return void answer(call)
    // In a worker, `exit` ends only the thread.
    previous = previous.then(() => (call === CLOSE ? process.exit() : answer(call)))
  })
}

function buffersIn(result: unknown): ArrayBuffer[] {
  if (typeof result !== 'object' || result === null) return []
  const values = ArrayBuffer.isView(result) ? [result] : Object.values(result)
  return values.flatMap((value) =>
    ArrayBuffer.isView(value) && value.buffer instanceof ArrayBuffer ? [value.buffer] : [],
  )
}
