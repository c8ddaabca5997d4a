// The swarms of `skein bench plan`, and its rows, which
// compare the forecast of `skein plan` with real processes.
import * as z from 'zod'
import type { Forecast } from '../experiments/forecast.js'

const amount = z.number().nonnegative()

const planFiguresSchema = z.strictObject({
  seconds: amount.describe('Time from the first assignment to the last version.'),
  bytesUp: amount.describe('Bytes sent by all peers except the leader.'),
  bytesDown: amount.describe('Bytes received by all peers except the leader.'),
  interClusterBytes: amount.describe('Bytes sent between clusters, by all peers.'),
  meanSteps: amount.describe('Mean number of local steps in a round.'),
  meanStaleness: amount,
})
export type PlanFigures = z.infer<typeof planFiguresSchema>

export const planRowSchema = z.strictObject({
  swarm: z.string(),
  peers: z.number().int().positive(),
  plan: planFiguresSchema,
  real: planFiguresSchema,
})
export type PlanRow = z.infer<typeof planRowSchema>

/** The figures of a forecast, or of a real run. */
export function planFigures(of: Pick<Forecast, keyof PlanFigures>): PlanFigures {
  const { seconds, bytesUp, bytesDown, interClusterBytes, meanSteps, meanStaleness } = of
  return { seconds, bytesUp, bytesDown, interClusterBytes, meanSteps, meanStaleness }
}

const run = {
  model: { preset: 'nano' },
  recipe: 'off',
  inner: { batch: 2 },
  localSteps: 25,
  startPeers: 4,
  validation: { everyVersions: 16, batches: 2 },
  stop: { versions: 32 },
}
const devices = { count: 4, secondsPerStep: [0.2, 0.26, 0.45, 0.7] }
const clusters = [{ name: 'north' }, { name: 'south' }]
/** A link that needs almost a second for a contribution. */
const links = [{ between: ['north', 'south'], bytesPerSecond: 200_000, latencyMs: 40 }]

/**
 * Swarm files, named after their special features. The emulated devices are far slower than any real machine,
 * so the results do not depend on the machine.
 */
export const planSwarms = {
  asynchronous: { run, devices, clusters: [{ name: 'north' }] },
  synchronous: {
    run: {
      ...run,
      localSteps: 12,
      dylu: false,
      grace: 'all',
      outer: { method: 'buffered-nesterov', bufferSize: 4 },
      stop: { versions: 20 },
    },
    devices,
    clusters: [{ name: 'north' }],
  },
  'two clusters, slow link': { run, devices, clusters, links },
} as const
