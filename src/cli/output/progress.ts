// Shows that a slow task is in progress, and prints its warnings.
import { clean, cleanLines, duration } from '../../views/format/format.js'
import { percent } from '../../views/format/numbers.js'
import type { Io } from '../io.js'
import { ProgressLine } from './progress-line.js'

// Tasks that take less than a second need no message.
const PATIENCE_MS = 1000
/** Without a terminal, each update is a line of its own, so there are fewer. */
const BETWEEN_LINES_MS = 10_000

/**
 * Called with the share of a task that is done, from 0 to 1, and with the name of the current part, if it has several.
 */
export type OnProgress = (share: number, part?: string) => void

/**
 * Runs `task` and, after a second, says on stderr what is being done. A terminal also shows a bar with the time left,
 * or the time elapsed if the progress is unknown. A pipe or file gets a line with the share done every ten seconds.
 */
export async function withProgress<Result>(
  { stderr }: Pick<Io, 'stderr'>,
  doing: string,
  task: (progress: OnProgress) => Promise<Result>,
): Promise<Result> {
  const line = new ProgressLine(stderr)
  let began = performance.now()
  let words = doing
  let done: number | null = null
  let told: string | null = null
  let printedAt = began
  const print = (text: string) => {
    stderr.write(`${text}\n`)
    printedAt = performance.now()
  }
  const tell = () => {
    const goneMs = performance.now() - began
    const leftMs = done !== null && done > 0 ? (goneMs * (1 - done)) / done : null
    if (!line.isLive && told !== words) print(`${words} ...`)
    else if (done === null) line.draw(`${words} ... ${duration(goneMs)}`)
    else if (line.isLive) line.bar(words, done, leftMs)
    else if (leftMs !== null && performance.now() - printedAt >= BETWEEN_LINES_MS)
      print(`${words}: ${percent(done)}, about ${duration(leftMs)} left ...`)
    told = words
  }
  const timer = setInterval(tell, PATIENCE_MS)
  try {
    return await task((share, part = doing) => {
      // The pace of one part says nothing about the next one, or about the same part with another text.
      if (part !== words || share < (done ?? 0)) began = performance.now()
      words = part
      done = share
      if (told !== null && line.isLive) tell()
    })
  } finally {
    clearInterval(timer)
    line.clear()
  }
}

/** Prints warnings on stderr. */
export const warningOn =
  ({ stderr }: Pick<Io, 'stderr'>) =>
  (message: string): void => {
    stderr.write(`warning: ${clean(message)}\n`)
  }

/** Prints notes on stderr, beside the command's own output. */
export const noteOn = (io: Pick<Io, 'stderr'>) => (note: string) =>
  void io.stderr.write(`${cleanLines(note)}\n`)
