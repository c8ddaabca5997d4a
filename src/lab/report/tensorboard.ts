// Encodes the curves of a report as a TensorBoard event file.

import { headerEvent, metricEvents } from '../../peer/history/tensorboard-format.js'
import type { Curves } from './curves.js'

export function eventFile({ beganAt, points }: Curves): readonly Uint8Array[] {
  const events = points.flatMap((point) =>
    metricEvents(
      beganAt / 1000 + point.seconds,
      { by_steps: point.updates, by_tokens: point.tokens },
      point.metrics,
    ),
  )
  return [headerEvent(beganAt / 1000), ...events]
}
