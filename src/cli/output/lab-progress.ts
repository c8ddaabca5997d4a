// Shows the progress of a sweep: a bar with the time left on a terminal, otherwise a line for each completed run.

import { mean, sum } from '../../base/statistics.js'
import type { Measures } from '../../lab/experiments/measures.js'
import type { Next } from '../../lab/experiments/plan.js'
import { type Run, workOf } from '../../lab/experiments/run.js'
import type { Watcher } from '../../lab/experiments/run-sweep.js'
import { versionText } from '../../lab/experiments/table.js'
import { duration, loss, several } from '../../views/format/format.js'
import type { Screen } from '../../views/terminal/screen.js'
import { ProgressLine } from './progress-line.js'

export class LabProgress implements Watcher {
  readonly #line: ProgressLine
  readonly #began = performance.now()
  /** Runs in progress: when each began, and how much of it is done. */
  readonly #running = new Map<string, { readonly since: number; share: number }>()
  #next: Next = { results: [], wanted: [], waiting: [], later: 0 }
  #done = 0
  #total = 0
  /** Work done in this session; runs completed earlier say nothing about the pace. */
  #workDone = 0
  #hasWarned = false

  /**
   * @param screen null to print nothing
   * @param version of this program
   */
  constructor(
    screen: Screen | null,
    private readonly version: string,
  ) {
    this.#line = new ProgressLine(screen)
  }

  readonly planned = (done: number, next: Next): void => {
    const isFirst = this.#next.wanted.length === 0
    this.#next = next
    this.#done = done
    const left = next.wanted.length + next.waiting.length + next.later
    this.#total = done + left
    if (isFirst && !this.#line.isLive && left > 0)
      this.#line.print(`${several(left, 'run')} to do${done === 0 ? '' : `, ${done} done before`}`)
    this.#draw()
  }

  readonly found = (_: Run, { version }: Measures): void => {
    if (version === this.version || this.#hasWarned) return
    this.#hasWarned = true
    this.#line.print(
      `warning: some results in this folder are from skein ${versionText(version)}, and this is ${this.version}; they are reused as they are; to compute everything again, choose another folder with --out`,
    )
  }

  readonly began = (run: Run): void => {
    this.#running.set(run.key, { since: performance.now(), share: 0 })
  }

  /** @param share of the run that is done */
  readonly moved = (run: Run, share: number): void => {
    const running = this.#running.get(run.key)
    if (running === undefined) return
    running.share = share
    this.#draw()
  }

  readonly ended = (run: Run, { curve, diverged }: Measures): void => {
    const { since } = this.#running.get(run.key) ?? { since: this.#began }
    this.#running.delete(run.key)
    this.#workDone += workOf(run)
    const result = diverged ? 'diverged' : `${loss(curve[curve.length - 1].loss)} nats`
    // Several runs may end before the next plan.
    const words = `${++this.#done} of ${this.#total}: ${run.words}: ${result}`
    if (!this.#line.isLive) this.#line.print(`${words}, ${duration(performance.now() - since)}`)
  }

  close(): void {
    this.#line.clear()
  }

  /** Time left at the current pace; null if that is not known yet. */
  #leftMs(): number | null {
    const { wanted, waiting, later } = this.#next
    const works = [...wanted, ...waiting].map(workOf)
    const underWay = sum(wanted.map((run) => workOf(run) * (this.#running.get(run.key)?.share ?? 0)))
    const doneNow = this.#workDone + underWay
    const left = sum(works) - underWay + later * mean(works)
    return doneNow === 0 ? null : ((performance.now() - this.#began) * left) / doneNow
  }

  #draw(): void {
    if (!this.#line.isLive || this.#done === this.#total) return
    const shares = sum(this.#running.values().map(({ share }) => share))
    const share = (this.#done + shares) / this.#total
    this.#line.bar(`${this.#done} of ${this.#total} runs`, share, this.#leftMs())
  }
}
