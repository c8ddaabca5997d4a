// Passes the live page's questions to a process of their own, so that no peer waits for an answer or fails with it.

import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { quoted } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import { span } from '../../views/format/clock.js'
import { type AnswerPart, type AskModel, askLimits } from '../../views/questions.js'

export interface AskedRun {
  readonly folder: string
  readonly warmStart?: string
  readonly int8?: 'auto' | 'off'
}

/** The process is stopped after this long without a question, to free its memory. */
const IDLE_MS = 120_000
/** How long the process has to remove its temporary files before it is killed. */
const GRACE_MS = 3_000

export class Asker {
  #child: ChildProcess | null = null
  #exited: Promise<unknown> = Promise.resolve()
  #timer?: NodeJS.Timeout

  constructor(
    private readonly run: AskedRun,
    private readonly limitMs = askLimits.minutes * 60_000,
    private readonly program = fileURLToPath(new URL('./ask-process.js', import.meta.url)),
  ) {}

  /** Takes one question at a time. */
  readonly ask: AskModel = async (question, show, stop) => {
    clearTimeout(this.#timer)
    if (!this.#child?.connected) await this.#exited
    if (stop.aborted) return
    const child = this.#child?.connected ? this.#child : this.#start()
    let failure = "the model's process ended, perhaps for lack of memory"
    this.#timer = setTimeout(() => {
      failure = `the answers took more than ${span(this.limitMs)}`
      this.#end()
    }, this.limitMs)
    stop.addEventListener('abort', this.#end)
    const isComplete = await new Promise<boolean>((resolve) => {
      child.on('message', (part: AnswerPart | 'done') => (part === 'done' ? resolve(true) : show(part)))
      child.on('disconnect', () => resolve(false))
      child.send(question, (error) => error && resolve(false))
    })
    child.removeAllListeners('message').removeAllListeners('disconnect')
    stop.removeEventListener('abort', this.#end)
    clearTimeout(this.#timer)
    this.#timer = setTimeout(this.#end, IDLE_MS).unref()
    if (!isComplete && !stop.aborted)
      throw new UserError(
        'training',
        failure,
        `try it in a terminal: skein sample ${quoted(this.run.folder)}`,
      )
  }

  #start(): ChildProcess {
    const child = fork(this.program, [JSON.stringify(this.run)], {
      // The GPU's memory is planned for training.
      env: { ...process.env, CUDA_VISIBLE_DEVICES: '-1' },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
    this.#exited = new Promise((resolve) => child.on('exit', resolve).on('error', resolve))
    child.unref()
    child.channel?.unref()
    this.#child = child
    return child
  }

  readonly #end = (): void => {
    const child = this.#child
    if (child?.connected) child.disconnect()
    const timer = setTimeout(() => child?.kill('SIGKILL'), GRACE_MS)
    void this.#exited.then(() => clearTimeout(timer))
  }
}
