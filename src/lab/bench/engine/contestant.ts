// A process that is being measured. It is started for one row,
// answers one request at a time, and is killed by its own id.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type * as z from 'zod'
import { isObject } from '../../../base/records.js'
import { UserError } from '../../../base/user-error.js'
import { asJson } from '../../../data/chat/values.js'
import { type Answers, answerSchemas, errorSchema, type Request } from '../messages.js'

export interface Command {
  /** Its name in errors. */
  readonly label: string
  readonly file: string
  readonly arguments: readonly string[]
  readonly environment?: NodeJS.ProcessEnv
  /** The remedy if it fails without naming one itself. */
  readonly remedy: string
}

// Enough for an error with its cause.
const LAST_OUTPUT_LINES = 6
const LAST_OUTPUT_CHARACTERS = 4096

/** A process that answers requests. Its first line reports that it is ready. */
export class Contestant {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #closed: Promise<unknown>
  #expected: { resolve(message: object): void; reject(error: unknown): void } | null = null
  #lastOutput = ''

  private constructor(
    private readonly command: Command,
    private readonly signal: AbortSignal,
  ) {
    this.#child = spawn(command.file, command.arguments, {
      env: { ...process.env, ...command.environment },
      // In a separate process group, so that Ctrl-C reaches only the bench, which then ends its contestants.
      detached: true,
    })
    this.#closed = once(this.#child, 'close').catch(() => {})
    this.#listen()
  }

  /**
   * Starts a process and waits until it is ready.
   * @param ready schema of its first line
   * @throws UserError if it fails to start or reports an error
   */
  static async start<Ready>(
    command: Command,
    ready: z.ZodType<Ready>,
    signal: AbortSignal,
  ): Promise<{ contestant: Contestant; ready: Ready }> {
    signal.throwIfAborted()
    const contestant = new Contestant(command, signal)
    try {
      return { contestant, ready: await contestant.#hear(ready) }
    } catch (error) {
      await contestant.end()
      throw error
    }
  }

  /** Takes steps, and returns the time of each in milliseconds. */
  async steps(count: number): Promise<readonly number[]> {
    const { ms } = await this.#ask({ run: 'steps', count })
    if (ms.length !== count) throw this.#failure(`returned ${ms.length} times for ${count} steps`)
    return ms
  }

  /** Multiplies two matrices [size, size] for a moment, and returns the GFLOP/s of the fastest product. */
  async sgemm(size: number): Promise<number> {
    return (await this.#ask({ run: 'sgemm', size })).gflops
  }

  /** Peak memory in bytes; null if unknown. */
  async peakBytes(): Promise<number | null> {
    return (await this.#ask({ run: 'memory' })).peakBytes
  }

  /** Ends the process and its child processes. Resolves once it has exited. */
  async end(): Promise<void> {
    this.signal.removeEventListener('abort', this.#onAbort)
    this.#kill()
    await this.#closed
  }

  #listen(): void {
    const { stdin, stdout, stderr } = this.#child
    const keep = (text: string) => {
      this.#lastOutput = (this.#lastOutput + text).slice(-LAST_OUTPUT_CHARACTERS)
    }
    createInterface({ input: stdout }).on('line', (line) => {
      const message = asJson(line)
      // Libraries may print messages to stdout too.
      if (!isObject(message) || this.#expected === null) keep(`${line}\n`)
      else this.#expected.resolve(message)
    })
    stderr.on('data', (chunk: Buffer) => keep(chunk.toString()))
    // Writing fails once the process has exited, which is handled below.
    stdin.on('error', () => {})
    this.#child.on('error', (error) =>
      this.#expected?.reject(this.#failure(`failed to start: ${error.message}`)),
    )
    this.#child.on('close', (code, signal) => this.#expected?.reject(this.#ended(code, signal)))
    this.signal.addEventListener('abort', this.#onAbort)
  }

  readonly #onAbort = (): void => {
    this.#expected?.reject(this.signal.reason)
    this.#kill()
  }

  #kill(): void {
    const { pid, exitCode, signalCode } = this.#child
    if (pid === undefined || exitCode !== null || signalCode !== null) return
    try {
      // Kills the whole process group, because a wrapper may have started another process.
      process.kill(process.platform === 'win32' ? pid : -pid, 'SIGKILL')
    } catch {
      // The process has just exited by itself.
    }
  }

  async #ask<Run extends Request['run']>(request: Request & { run: Run }): Promise<Answers[Run]> {
    const { exitCode, signalCode, stdin } = this.#child
    if (exitCode !== null || signalCode !== null) throw this.#ended(exitCode, signalCode)
    const answer = this.#hear<unknown>(answerSchemas[request.run])
    stdin.write(`${JSON.stringify(request)}\n`)
    return (await answer) as Answers[Run]
  }

  async #hear<Message>(schema: z.ZodType<Message>): Promise<Message> {
    this.signal.throwIfAborted()
    const heard = await new Promise<object>((resolve, reject) => {
      this.#expected = { resolve, reject }
    }).finally(() => {
      this.#expected = null
    })
    const error = errorSchema.safeParse(heard)
    if (error.success) throw this.#failure(`: ${error.data.error}`, error.data.remedy)
    const message = schema.safeParse(heard)
    if (message.success) return message.data
    throw this.#failure(`sent an unexpected answer: ${JSON.stringify(heard).slice(0, 200)}`)
  }

  #ended(code: number | null, signal: string | null): UserError {
    const output = this.#lastOutput.trim().split('\n').slice(-LAST_OUTPUT_LINES).join('\n')
    const how = signal === null ? `exit code ${code}` : signal
    const killed = signal === 'SIGKILL' ? ', perhaps because the system ran out of memory' : ''
    return this.#failure(`ended before it answered (${how}${killed})${output === '' ? '' : `: ${output}`}`)
  }

  #failure(what: string, remedy = this.command.remedy): UserError {
    return new UserError('engine', `${this.command.label}${what.startsWith(':') ? '' : ' '}${what}`, remedy)
  }
}
