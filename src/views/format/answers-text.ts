// Exact match and drift in words, for the summary and the page.
import type { RecordOf } from '../../protocol/records.js'
import type { Answers } from '../state/answers.js'
import { countsText, percent } from './numbers.js'

/**
 * Such as `75 % (9 of 12 held-out answers, 95 % CI 47-91 %)`; null if it was not measured. The base model's is left out,
 * since it is near 0 even if the base knows every answer in other words.
 */
export const exactMatchText = ({ after }: Answers): string | null =>
  after?.exact
    ? percent(after.exact.right / after.exact.of) + countsText(after.exact, 'held-out answers')
    : null

export const driftText = ({ changed }: RecordOf<'drift'>): string =>
  `${percent(changed)} of predictions changed on general conversations`
