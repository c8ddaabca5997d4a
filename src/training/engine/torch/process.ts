// The Python process that runs PyTorch. It answers requests one at a time, over pipes.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import type { Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { SerialQueue } from '../../../base/serial-queue.js'

/** A request; engine.py lists them. */
export type Request = Readonly<Record<string, unknown>>

export interface Answer {
  readonly fields: Readonly<Record<string, unknown>>
  readonly arrays: readonly Float32Array[]
}

interface Pending {
  resolve(answer: Answer): void
  reject(error: Error): void
}

/** Number of characters of the process's latest output that are kept for error messages. */
const LAST_OUTPUT = 2000

const program = fileURLToPath(new URL('src/training/engine/torch/engine.py', packageRoot))

export class TorchProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #pending: Pending[] = []
  readonly #answers = new AnswerReader((answer) => this.#receive(answer))
  readonly #writes = new SerialQueue()
  #lastOutput = ''
  /** Why the process accepts no more requests; null while it runs. */
  #ended: Error | null = null

  /**
   * @param command starts Python
   * @param script a parameter so that tests can run a different program
   */
  constructor(command: string, script: readonly string[] = [program]) {
    this.#child = spawn(command, script, { env: environment(), windowsHide: true })
    const { stdin, stdout, stderr } = this.#child
    stdout.on('data', (chunk: Buffer) => this.#answers.take(chunk))
    stderr.on('data', (chunk: Buffer) => {
      this.#lastOutput = (this.#lastOutput + chunk.toString()).slice(-LAST_OUTPUT)
    })
    // A broken pipe means that the process has exited, which is handled below.
    stdin.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE' && error.code !== 'EOF' && error.code !== 'ECONNRESET')
        this.#end(new Error(`could not write to its Python process: ${error.message}`))
    })
    this.#child.on('error', (error) => this.#end(error))
    this.#child.on('close', (code, signal) => this.#end(new Error(this.#death(code, signal))))
    this.#keepAlive(false)
  }

  /**
   * Sends a request, which is answered in order. Rejects if
   * the process has failed or fails before it answers.
   * @param arrays must not change until the answer arrives
   */
  ask(request: Request, ...arrays: readonly (Float32Array | Int32Array)[]): Promise<Answer> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    this.#keepAlive(true)
    const described = arrays.map((array) => [array instanceof Int32Array ? 'int32' : 'float32', array.length])
    const answer = new Promise<Answer>((resolve, reject) => this.#pending.push({ resolve, reject }))
    const line = Buffer.from(`${JSON.stringify({ ...request, arrays: described })}\n`)
    void this.#writes.take(() => writeInPieces(this.#child.stdin, [line, ...arrays]))
    return answer
  }

  /** Kills the process, even during a step. */
  end(): void {
    this.#end(new Error('the process was closed'))
    this.#child.kill('SIGKILL')
  }

  #receive(answer: Answer): void {
    const { error } = answer.fields
    if (typeof error === 'string') return this.#end(new Error(error))
    this.#pending.shift()?.resolve(answer)
    if (this.#pending.length === 0) this.#keepAlive(false)
  }

  /** Keeps this process alive only while a request is pending. */
  #keepAlive(isWaiting: boolean): void {
    const { stdin, stdout, stderr } = this.#child
    for (const part of [this.#child, ...([stdin, stdout, stderr] as unknown as Socket[])])
      if (isWaiting) part.ref()
      else part.unref()
  }

  #end(reason: Error): void {
    this.#ended ??= reason
    for (const { reject } of this.#pending.splice(0)) reject(this.#ended)
  }

  #death(code: number | null, signal: string | null): string {
    const lastLine = this.#lastOutput.trim().split('\n').at(-1)
    const killed = signal === 'SIGKILL' ? ', perhaps because the system ran out of memory' : ''
    const how = `${signal ?? `exit code ${code}`}${killed}`
    return `its Python process ended (${how})${lastLine ? `: ${lastLine}` : ''}`
  }
}

/** Node joins pending writes into one, which macOS refuses above 2 GB, and Windows copies. */
export async function writeInPieces(
  to: Writable,
  arrays: readonly ArrayBufferView[],
  pieceBytes = 64 * 2 ** 20,
): Promise<void> {
  for (const { buffer, byteOffset, byteLength } of arrays)
    for (let at = 0; at < byteLength && to.writable; at += pieceBytes) {
      const piece = Buffer.from(buffer, byteOffset + at, Math.min(pieceBytes, byteLength - at))
      await new Promise((resolve) => to.write(piece, resolve))
    }
}

/**
 * By default, glibc returns large buffers to the system at
 * every step, which takes up to a third of the step's time.
 */
const environment = (): NodeJS.ProcessEnv => ({
  // Numbers GPUs as `nvidia-smi` does.
  CUDA_DEVICE_ORDER: 'PCI_BUS_ID',
  MALLOC_MMAP_MAX_: '0',
  MALLOC_TRIM_THRESHOLD_: String(2 ** 34),
  ...process.env,
})

/**
 * Assembles answers from chunks of any size. An answer is a
 * line of JSON, followed by the arrays of floats it announces.
 */
export class AnswerReader {
  #line: Buffer[] = []
  #answer: Answer | null = null
  /** The parts of the answer's arrays that have not arrived yet. */
  #missing: Uint8Array[] = []

  constructor(private readonly done: (answer: Answer) => void) {}

  take(chunk: Buffer): void {
    let rest = chunk
    while (rest.length > 0) rest = this.#answer === null ? this.#takeLine(rest) : this.#takeBytes(rest)
  }

  #takeLine(chunk: Buffer): Buffer {
    const end = chunk.indexOf('\n')
    this.#line.push(end < 0 ? chunk : chunk.subarray(0, end))
    if (end < 0) return chunk.subarray(chunk.length)
    const { floats = [], ...fields } = JSON.parse(Buffer.concat(this.#line).toString())
    this.#line = []
    const arrays = (floats as readonly number[]).map((length) => new Float32Array(length))
    this.#answer = { fields, arrays }
    this.#missing = arrays.filter(({ length }) => length > 0).map(({ buffer }) => new Uint8Array(buffer))
    this.#finish()
    return chunk.subarray(end + 1)
  }

  #takeBytes(chunk: Buffer): Buffer {
    const [into] = this.#missing
    const count = Math.min(into.length, chunk.length)
    into.set(chunk.subarray(0, count))
    if (count < into.length) this.#missing[0] = into.subarray(count)
    else this.#missing.shift()
    this.#finish()
    return chunk.subarray(count)
  }

  #finish(): void {
    if (this.#answer === null || this.#missing.length > 0) return
    const answer = this.#answer
    this.#answer = null
    this.done(answer)
  }
}
