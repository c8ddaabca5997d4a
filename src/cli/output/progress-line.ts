// A status line on a terminal that is redrawn in place: a text, a progress bar and the time left.
import { bar, cut, duration } from '../../views/format/format.js'
import type { Screen } from '../../views/terminal/screen.js'

const BAR_LENGTH = 20
const USUAL_COLUMNS = 100
/** The minimum time between redraws. Nobody could follow faster updates. */
const MIN_BETWEEN_MS = 100

export class ProgressLine {
  /** Whether this is a terminal; otherwise nothing is drawn. */
  readonly isLive: boolean
  #drawnAt = Number.NEGATIVE_INFINITY
  #isShown = false

  /** @param screen null to draw nothing */
  constructor(private readonly screen: Screen | null) {
    this.isLive = screen?.isTTY === true
  }

  /** Redraws the line with a progress bar, unless it was redrawn a moment ago. @param leftMs null if not known yet */
  bar(words: string, share: number, leftMs: number | null): void {
    const now = performance.now()
    if (now - this.#drawnAt < MIN_BETWEEN_MS) return
    this.#drawnAt = now
    this.draw(`${words}  ${bar(share, BAR_LENGTH)}${leftMs === null ? '' : ` ${duration(leftMs)} left`}`)
  }

  draw(text: string): void {
    if (!this.isLive) return
    this.#isShown = text !== ''
    this.screen?.write(`\r\u001b[2K${cut(text, (this.screen.columns ?? USUAL_COLUMNS) - 1)}`)
  }

  clear(): void {
    if (this.#isShown) this.draw('')
  }

  /** Prints a permanent line above this one. */
  print(text: string): void {
    this.clear()
    this.screen?.write(`${text}\n`)
  }
}
