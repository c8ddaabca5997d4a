// Encodes the curves of a report as a TensorBoard event file.

import { changeMetrics, headerEvent, metricEvents } from '../../peer/history/tensorboard-format.js'
import type { Curves } from './curves.js'

export function eventFile({ beganAt, points, changes }: Curves): readonly Uint8Array[] {
  const marks = changes.map((change) => ({ ...change.point, metrics: changeMetrics(change) }))
  const events = [...points, ...marks].flatMap((point) =>
    metricEvents(
      beganAt / 1000 + point.seconds,
      { by_steps: point.updates, by_tokens: point.tokens },
      point.metrics,
    ),
  )
  return [headerEvent(beganAt / 1000), ...events]
}
