// A trainer in another process. It answers one request at a time, and is started again if it dies.

import { constants, mkdir, open, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { readInto, vectorIn } from '../../base/node/file-vector.js'
import { shipped } from '../../base/shipped-files.js'
import { sliceValues } from '../../base/slices.js'
import { UserError } from '../../base/user-error.js'
import { isHandle, sliceOf, type Vector, type VectorHandle, whileKept } from '../../base/vectors.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import { tensorDifference } from '../model/external.js'
import { Command, type Ending } from './command.js'
import { type Connection, Listener } from './listener.js'
import {
  ADDRESS_VARIABLE,
  type Hello,
  helloSchema,
  type Reply,
  type Request,
  replySchema,
} from './protocol.js'
import { packageInstallation } from './python.js'
import { removeAtExit } from './temporary-files.js'

export interface Launch {
  readonly command: readonly string[]
  /** What messages call it. */
  readonly name: string
  /** Added to this process's environment. */
  readonly env?: Readonly<Record<string, string>>
  /** For its output, and the files in which vectors pass. */
  readonly folder: string
}

/** The pseudo-gradient and the moments are still read when other work begins, so they have files of their own. */
const fileNames = ['round', 'm', 'v', 'other'] as const
export type FileName = (typeof fileNames)[number]

/** How long a command may take to end, or to restart its ranks by itself, once its connection is lost. */
const WIND_DOWN_MS = 60_000

const QUOTED_LINES = 15

const manual = shipped('docs/pytorch.md')

export const logOf = ({ folder }: Pick<Launch, 'folder'>): string => join(folder, 'output.log')

export class TrainerProgram {
  /** What it said at its first start. */
  hello!: Hello
  #command: Command | null = null
  #connection: Connection | null = null
  #isClosed = false

  private constructor(
    readonly launch: Launch,
    private readonly listener: Listener,
  ) {}

  /** Resolves once it has introduced its model. @throws UserError if it ends before that */
  static async start(launch: Launch, stop?: AbortSignal): Promise<TrainerProgram> {
    await mkdir(launch.folder, { recursive: true })
    stop?.throwIfAborted()
    const program = new TrainerProgram(launch, await Listener.open())
    const close = () => void program.close()
    stop?.addEventListener('abort', close)
    try {
      program.hello = await program.#connect()
      return program
    } catch (error) {
      await program.close()
      stop?.throwIfAborted()
      throw error
    } finally {
      stop?.removeEventListener('abort', close)
    }
  }

  /** Lets this thread end without closing it, and then removes its files. */
  unref(): void {
    this.#command?.unref()
    this.listener.unref()
    for (const name of fileNames) removeAtExit(this.pathOf(name))
  }

  get isConnected(): boolean {
    return this.#connection !== null
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Starts it again if it has died; its parameters then have to be loaded anew. @throws UserError */
  async revive(): Promise<void> {
    if (this.#connection !== null) return
    const difference = tensorDifference((await this.#connect()).tensors, this.hello.tensors)
    if (difference === null) return
    await this.close()
    const message = `${this.launch.name} has a different model after its restart: ${difference}`
    throw new UserError('refused', message, 'undo the change to the program, and continue with --resume')
  }

  /** @throws UserError if it dies before it answers */
  ask(request: Request): Promise<Reply> {
    return this.exchange(request, replySchema)
  }

  /** Like `ask`, for the requests that only skein's own trainer knows. */
  async exchange<Message>(request: object, schema: { parse(value: unknown): Message }): Promise<Message> {
    this.#connection?.send(request)
    // After `unref`, nothing else would keep this thread alive until the answer.
    const waiting = setInterval(() => {}, WIND_DOWN_MS)
    return this.#parsed(schema, await this.#line().finally(() => clearInterval(waiting)))
  }

  /** Sends a request that has no answer. */
  tell(request: Request): void {
    this.#connection?.send(request)
  }

  pathOf(name: FileName): string {
    return resolve(this.launch.folder, `${name}.f32`)
  }

  /** Gives it these parameters, which stay in the file. */
  async load(name: FileName, theta: Vector): Promise<void> {
    await this.store(name, theta)
    await this.ask({ do: 'load', file: this.pathOf(name) })
  }

  store(name: FileName, theta: Vector): Promise<void> {
    const place = isHandle(theta) && theta.place
    async function* slices(room: Float32Array) {
      for (let from = 0; from < theta.length; from += sliceValues) {
        const to = Math.min(theta.length, from + sliceValues)
        const values = place ? readInto(room.subarray(0, to - from), place, from) : sliceOf(theta, from, to)
        yield bytesUnder(await values)
      }
    }
    return whileKept(theta, async () => {
      await this.reserve(name, theta.length)
      // Emptying the file would cost its cached pages, and ext4 would write it to the disk when it is closed.
      await writeFile(this.pathOf(name), slices(new Float32Array(place ? sliceValues : 0)), { flag: 'r+' })
    })
  }

  /** Lets it fill a file with so many values. They can be read until that file is used again. */
  async fetch(name: FileName, length: number, request: (file: string) => Request): Promise<VectorHandle> {
    const vector = await this.reserve(name, length)
    await this.ask(request(this.pathOf(name)))
    return vector
  }

  async reserve(name: FileName, length: number): Promise<VectorHandle> {
    // Windows does not let a file that is open for appending be given a length.
    const file = await open(this.pathOf(name), constants.O_WRONLY | constants.O_CREAT)
    await file.truncate(length * Float32Array.BYTES_PER_ELEMENT).finally(() => file.close())
    return vectorIn({ file: this.pathOf(name), position: 0, length })
  }

  /** Waits until the command has ended by itself. @throws UserError if it failed */
  async ended(): Promise<void> {
    const ending = await this.#command?.ended
    if (ending?.failure != null && !this.#isClosed) throw this.#failure(ending)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#connection = null
    this.#command?.stop()
    this.listener.close()
    await Promise.all(fileNames.map((name) => rm(this.pathOf(name), { force: true }).catch(() => {})))
  }

  async #connect(): Promise<Hello> {
    if (this.#isClosed) throw new Error('the trainer was closed')
    const { command, env } = this.launch
    const all = { PYTHONUNBUFFERED: '1', ...process.env, ...env, [ADDRESS_VARIABLE]: this.listener.address }
    if (!this.#command?.isRunning) this.#command = new Command(command, all, logOf(this.launch))
    const first = await Promise.race([this.listener.next, this.#command.ended])
    if ('failure' in first) throw this.#failure(first)
    this.#connection = first
    this.listener.expectAnother()
    return this.#parsed(helloSchema, await this.#line())
  }

  async #line(): Promise<string> {
    const line = (await this.#connection?.receive()) ?? null
    if (line !== null) return line
    this.#connection = null
    const command = this.#command!
    const late = pause(WIND_DOWN_MS, null, { ref: false })
    const first = await Promise.race([command.ended, this.listener.next, late])
    if (first === null) command.stop()
    const { failure } = first !== null && 'send' in first ? { failure: null } : await command.ended
    throw this.#failure({ failure: failure ?? 'its connection to the peer was closed' })
  }

  #parsed<Message>(schema: { parse(value: unknown): Message }, line: string): Message {
    try {
      return schema.parse(JSON.parse(line))
    } catch (cause) {
      const { name, command } = this.launch
      const message = `${name} speaks another version of the protocol for trainers`
      throw new UserError('engine', message, `run ${packageInstallation(command)}`, { cause })
    }
  }

  #failure({ failure, isMissing, output = '' }: Ending): UserError {
    const { name, command } = this.launch
    // The folder of a peer that never entered its run is removed.
    const lines = output
      .split(/[\r\n]+/)
      .filter(Boolean)
      .slice(-QUOTED_LINES)
    const quote = this.hello === undefined ? lines.map((line) => `\n  ${line.slice(0, 200)}`).join('') : ''
    const where = this.hello === undefined ? '' : `; its output is in ${logOf(this.launch)}`
    if (isMissing)
      return new UserError(
        'usage',
        `there is no program ${command[0]}`,
        'activate the environment that has it, or give its whole path; write the command without quotes around it',
      )
    if (failure === null)
      return new UserError(
        'usage',
        `${name} ended without joining the run${quote}`,
        `put its loop in a block \`with skein.join(model, optimizer) as swarm:\`; see ${manual}`,
      )
    const lacksPackage = /No module named 'skein'|module 'skein' has no attribute 'join'/.test(failure)
    return new UserError(
      'training',
      `${name} failed (${failure})${quote}`,
      lacksPackage ? `run ${packageInstallation(command)}` : `fix that and start again${where}`,
    )
  }
}
