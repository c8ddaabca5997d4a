// One start of a trainer's command. Its output goes to a file, as the terminal shows the run.
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

export interface Ending {
  /** Null if it succeeded. */
  readonly failure: string | null
  /** The end of its output. */
  readonly output?: string
  /** Set if there is no such program. */
  readonly isMissing?: true
}

/** Holds the tracebacks of many ranks, and torchrun's summary. */
const TAIL_BYTES = 64 * 1024
/** torchrun gives its ranks 30 s. */
const KILL_AFTER_MS = 40_000

const hasGroups = process.platform !== 'win32'

export class Command {
  readonly ended: Promise<Ending>
  readonly #child: ChildProcess
  #isRunning = true

  constructor([program, ...args]: readonly string[], env: NodeJS.ProcessEnv, log: string) {
    const output = openSync(log, 'a+')
    const from = fstatSync(output).size
    // In a group of its own, so that Ctrl-C reaches the peer first, and what it starts can be ended with it.
    this.#child = spawn(program, args, {
      env,
      stdio: ['ignore', output, output],
      detached: hasGroups,
      windowsHide: true,
    })
    const stop = () => this.stop()
    process.once('exit', stop)
    this.ended = new Promise<Ending>((resolve) => {
      this.#child.on('error', (error: NodeJS.ErrnoException) =>
        resolve({ failure: error.message, ...(error.code === 'ENOENT' && { isMissing: true }) }),
      )
      this.#child.on('exit', (code, signal) => {
        const how = signal ?? `exit code ${code}`
        const tail = tailOf(output, from)
        const cause = causeIn(tail)
        resolve({ failure: code === 0 ? null : cause === '' ? how : `${how}: ${cause}`, output: tail })
      })
    }).finally(() => {
      this.#isRunning = false
      process.off('exit', stop)
      closeSync(output)
    })
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  unref(): void {
    this.#child.unref()
  }

  stop(): void {
    this.#signal('SIGTERM')
    setTimeout(() => this.#signal('SIGKILL'), KILL_AFTER_MS).unref()
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child
    if (!this.#isRunning || pid === undefined) return
    try {
      process.kill(hasGroups ? -pid : pid, signal)
    } catch {
      // It has just ended.
    }
  }
}

function tailOf(file: number, from: number): string {
  const end = fstatSync(file).size
  const tail = Buffer.alloc(Math.max(0, Math.min(TAIL_BYTES, end - from)))
  return tail.toString('utf8', 0, readSync(file, tail, 0, tail.length, end - tail.length))
}

/** The last exception other than torchrun's own, or else the last line. */
export function causeIn(output: string): string {
  const lines = output.split(/[\r\n]+/).map((line) => line.replace(/^\[rank\d+\]: /, '').slice(0, 400))
  const isException = (line: string) =>
    /^[\w.]*(Error|Exception)\b/.test(line) && !/ChildFailedError/.test(line)
  return (lines.findLast(isException) ?? lines.findLast((line) => /\w/.test(line)) ?? '').trim()
}
