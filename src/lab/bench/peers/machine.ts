// One process of a contestant. It reports events as lines of JSON, and is killed with its child processes.

import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { isObject } from '../../../base/records.js'
import { asJson } from '../../../data/chat/values.js'
import type { Command } from '../engine/contestant.js'
import { treeOf } from '../process-tree.js'

/** A line of JSON from the process. */
export type Message = Readonly<Record<string, unknown>>

// Enough for an error with its cause.
const LAST_OUTPUT_CHARACTERS = 2000

export class Machine {
  readonly #child: ChildProcessByStdio<null, Readable, Readable>
  readonly #closed: Promise<unknown>
  #lastOutput = ''

  /** @param onMessage called with each line of JSON, and with null once the process has exited */
  constructor(command: Command, onMessage: (message: Message | null) => void) {
    this.#child = spawn(command.file, command.arguments, {
      env: { ...process.env, ...command.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
      // In a separate process group, so that Ctrl-C reaches only the bench, which can then kill the whole group.
      detached: true,
    })
    createInterface({ input: this.#child.stdout }).on('line', (text) => {
      const message = asJson(text)
      // Libraries may print messages to stdout too.
      if (isObject(message)) onMessage(message)
    })
    this.#child.stderr.on('data', (chunk: Buffer) => {
      this.#lastOutput = (this.#lastOutput + chunk.toString()).slice(-LAST_OUTPUT_CHARACTERS)
    })
    this.#child.on('error', ({ message }) => {
      this.#lastOutput = message
    })
    this.#closed = once(this.#child, 'close').catch(() => {})
    void this.#closed.then(() => onMessage(null))
  }

  /** The last line on stderr, or the reason why the process failed to start. */
  get lastOutput(): string {
    return this.#lastOutput.trim().split('\n').at(-1) ?? ''
  }

  /** Kills all processes at once, as if the machine had lost power. */
  kill(): void {
    const { pid } = this.#child
    const isRunning = this.#child.exitCode === null && this.#child.signalCode === null
    // The group exists as long as any process is in it. A child may have left it.
    if (pid !== undefined) for (const target of [-pid, ...(isRunning ? treeOf(pid) : [])]) killProcess(target)
  }

  /** Kills all processes, and resolves once they have exited. */
  async end(): Promise<void> {
    this.kill()
    await this.#closed
  }
}

/** Kills a process, or a process group if the number is negative. Does nothing if it has already exited. */
function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // It has already exited.
  }
}
