// Formats numbers and times for people, in terminals and browsers.

import { confidenceInterval, sum } from '../../base/statistics.js'
import type { ExactMatch } from '../../protocol/inner/exact-match.js'
import type { StopProgress } from '../state/progress.js'

/** `1.5 MB`: units are powers of 1000, with three digits. */
export function bytes(count: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB']
  let amount = count
  let unit = 0
  // 999.5 would be rounded to 1000.
  while (amount >= 999.5 && unit < units.length - 1) {
    amount /= 1000
    unit++
  }
  return `${unit === 0 ? Math.round(amount) : threeDigits(amount)} ${units[unit]}`
}

/** `30.3k`, `0.37M`: for counts of parameters and tokens. */
export function count(amount: number): string {
  if (amount < 10_000) return String(Math.round(amount))
  if (amount < 99_950) return `${threeDigits(amount / 1000)}k`
  if (amount < 1e6) return `${(amount / 1e6).toFixed(2)}M`
  return amount < 1e9 ? `${threeDigits(amount / 1e6)}M` : `${threeDigits(amount / 1e9)}B`
}

const threeDigits = (amount: number): string => amount.toFixed(amount < 9.995 ? 2 : amount < 99.95 ? 1 : 0)

/** `1 peer`, `3 peers`. */
export const several = (amount: number, what: string): string => `${amount} ${what}${amount === 1 ? '' : 's'}`

/** `0:42`, `12:05`, `3:00:07`. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000))
  const [h, m, s] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60]
  const two = (part: number) => String(part).padStart(2, '0')
  return h > 0 ? `${h}:${two(m)}:${two(s)}` : `${m}:${two(s)}`
}

/** `0.4 ms`, `12 ms`. */
export const milliseconds = (ms: number): string => `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`

/** A progress bar of `length` columns. */
export function bar(share: number, length: number): string {
  const full = Math.round(Math.min(1, share) * length)
  return '█'.repeat(full) + '░'.repeat(length - full)
}

/** Steps per second: `12.50`, `0.0052`. */
export const speed = (steps: number): string =>
  steps > 0 && steps < 0.1 ? steps.toPrecision(2) : steps.toFixed(2)

/** In nats per token. */
export const loss = (nats: number): string => nats.toFixed(3)
export const sourceLosses = (sources: Readonly<Record<string, number>>): string =>
  Object.entries(sources)
    .map(([name, nats]) => `${name} ${loss(nats)}`)
    .join(', ')
export const percent = (share: number): string => `${Math.round(share * 100)} %`
export const perplexity = (value: number): string =>
  value < 1000 ? value.toFixed(value < 100 ? 2 : 1) : value.toPrecision(3)

/** The result of a validation; only classifiers have an accuracy. */
interface Validation {
  readonly loss: number
  readonly accuracy?: number
}

export const lossUnit = ({ accuracy }: Pick<Validation, 'accuracy'> = {}): string =>
  accuracy === undefined ? 'nats per token' : 'nats per sample'

/** The most telling measure of a validation: accuracy for classifiers, perplexity for language models. */
export const quality = ({ loss, accuracy }: Validation): [name: string, value: string] =>
  accuracy === undefined
    ? ['perplexity', perplexity(Math.exp(loss))]
    : ['accuracy', `${(100 * accuracy).toFixed(1)} %`]

/** `47-91 %`: the 95 % confidence interval of an accuracy. A narrow one gets a decimal. */
export function intervalText({ right, of }: ExactMatch): string {
  const [low, high] = confidenceInterval(right, of).map((share) => 100 * share)
  const digits = high - low < 5 ? 1 : 0
  return `${low.toFixed(digits)}-${high.toFixed(digits)} %`
}

/** What follows an accuracy: ` (9 of 12 answers, 95 % CI 47-91 %)`. Empty without counts. */
export const countsText = (exact: ExactMatch | undefined, what = 'samples'): string =>
  exact === undefined ? '' : ` (${exact.right} of ${exact.of} ${what}, 95 % CI ${intervalText(exact)})`

/** `version 12 of 48`. */
export function progressText({ done, target, unit }: StopProgress): string {
  switch (unit) {
    case 'versions':
      return `version ${done} of ${target}`
    case 'steps':
      return `step ${done} of ${target}`
    case 'tokens':
      return `${count(done)} of ${count(target)} tokens`
    case 'passes':
      return `epoch ${Math.min(done, target).toFixed(1)} of ${target}`
    case 'minutes':
      return `minute ${done.toFixed(1)} of ${Number(target.toFixed(1))}`
    case 'nats':
      return `validation loss ${loss(done)}, target ${target}`
  }
}

/** The total of a peer's bytes by purpose. Those of a peer on another machine are not known. */
export const bytesIfKnown = (parts: Readonly<Record<string, number>>): string =>
  Object.keys(parts).length === 0 ? '-' : bytes(sum(Object.values(parts)))
