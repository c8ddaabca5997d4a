// The schema of a swarm file: every key with its unit, default and description. The keys of `run` are in
// run-schema.ts.
import * as z from 'zod'
import { runSchema } from './run-schema.js'
import { count, name } from './values.js'

const faultCount = z.number().int().nonnegative().max(1000)

/**
 * Values outside these bounds would keep a run from ever ending, even in virtual time. A value that is too
 * large usually has the wrong unit, which `hint` points out.
 */
const within = (least: number, most: number, hint: string) =>
  z.number().refine((value) => value >= least && value <= most, {
    error: ({ input }) =>
      `must be from ${least} to ${most}, not ${input}${Number(input) > most ? `; ${hint}` : ''}`,
  })
const day = 86_400
const stepSeconds = within(1e-6, day, 'the unit is seconds, not milliseconds')
const faultSeconds = within(0.001, day, 'the unit is seconds, not milliseconds')

export const clusterSchema = z.strictObject({
  name: name.describe('Name of the cluster, a group of peers with fast connections to each other.'),
})

const linkSchema = z.strictObject({
  between: z
    .union([z.tuple([name, name]), z.literal('all')])
    .optional()
    .describe(
      'The two clusters that the link joins; their peers share it. With `all`, every pair of clusters without a link of its own gets one like this.',
    ),
  within: name
    .optional()
    .describe('Instead of `between`: a cluster in which every peer has its own connection like this.'),
  perCluster: z
    .boolean()
    .optional()
    .describe(
      'With `between: all`: each cluster has one line like this for all its traffic with the others, as behind a router. Off by default.',
    ),
  bytesPerSecond: z
    .number()
    .min(1)
    .describe(
      'Bandwidth in each direction. Peers that are started individually each emulate it on their own instead of sharing it.',
    ),
  latencyMs: within(0, 60_000, 'the unit is milliseconds, not microseconds')
    .default(0)
    .describe('One-way latency.'),
})

/**
 * How fast the peers are: exact in virtual time, emulated on real machines, which sleep if they are faster.
 */
export const devicesSchema = z.strictObject({
  secondsPerStep: z
    .union([
      z.array(stepSeconds).min(1),
      z.strictObject({
        median: stepSeconds.default(1).describe('Median; half of the devices are faster.'),
        spread: z
          .number()
          .min(0)
          .max(3)
          .default(0.5)
          .describe(
            'Standard deviation of the logarithm. At 0.5, two thirds of the devices are within a factor of 1.65 of the median.',
          ),
      }),
    ])
    .optional()
    .describe(
      'Seconds per local step with AdamW; the additional time of Muon is estimated and added. A list with one value per peer, repeated if there are more peers, or a log-normal distribution, drawn with `run.seed`. By default 1 in virtual time, and otherwise whatever this machine takes.',
    ),
  tokensPerSecond: z
    .number()
    .positive()
    .optional()
    .describe(
      'In virtual time, in place of `secondsPerStep`: how many tokens a device trains, as `skein doctor` measures it. A step then takes as long as its batch needs.',
    ),
  gpus: count
    .max(64)
    .optional()
    .describe(
      'In virtual time: the GPUs of each peer, which divide its batch. The speeds are then those of one GPU, and `gpu` is on.',
    ),
  batch: count
    .optional()
    .describe(
      "The batch size that `secondsPerStep` is for; steps with another take more or less time. By default the run's own, or the file's if a sweep changes `run.inner.batch` without giving speeds for it.",
    ),
  draw: z
    .strictObject({
      seed: z.number().int().nonnegative().describe('The same seed gives the same swarm.'),
      bytesPerSecond: z
        .tuple([z.number().min(1), z.number().min(1)])
        .describe("The slowest and the fastest line that the swarm's clusters may get."),
    })
    .optional()
    .describe(
      'Draws the `peers`, `clusters` and `links`, in place of those in the file: 2 to 12 machines in up to as many clusters, which take up to four times `secondsPerStep`. Off by default.',
    ),
  count: count
    .max(10_000)
    .optional()
    .describe('Number of peers, if the file does not list them; they are assigned to the clusters in turn.'),
  overheads: z
    .boolean()
    .optional()
    .describe(
      'In virtual time: whether encoding, saving, outer steps and validations take as long as on a real peer with one core, and take that time from training. By default they do in runs with adapters, with `gpu` or with over 4M parameters; otherwise they take a few milliseconds.',
    ),
  gpu: z
    .boolean()
    .optional()
    .describe(
      'In virtual time: whether the devices are GPUs. They keep training while their host encodes and takes outer steps, but wait for batches, copies of the parameters and validations. Within a cluster, they share steps as with NCCL. Off by default.',
    ),
  jitter: z
    .number()
    .gt(0)
    .max(1)
    .optional()
    .describe(
      'In virtual time: how much the time of a step varies, as on a shared machine. It is the standard deviation of the logarithm, drawn anew for each device after the time of 20 steps. Off by default.',
    ),
  changes: z
    .array(
      z.strictObject({
        atMinutes: z
          .number()
          .nonnegative()
          .describe('Time of the change, in minutes since the start of the run.'),
        peer: z.number().int().nonnegative().describe('Index of the peer in the list, starting from 0.'),
        factor: z
          .number()
          .min(0.001)
          .max(1000)
          .describe('From then on, a step takes this many times as long as it did at first.'),
      }),
    )
    .default([])
    .describe('Devices that become slower or faster during the run.'),
  failures: z
    .strictObject({
      everyMinutes: z.number().min(0.01).describe('Mean time until a working device fails, in minutes.'),
      forSeconds: faultSeconds.default(60).describe('Time until its peer is restarted, in seconds.'),
    })
    .optional()
    .describe(
      'Makes devices fail repeatedly and independently of each other, at times drawn with `run.seed`. Off by default.',
    ),
})

const peerSchema = z.strictObject({
  name: name.describe('Name of the peer, unique in the file.'),
  cluster: name.describe('Name of its cluster, one of `clusters`.'),
  slowdown: z
    .number()
    .min(1)
    .max(1000)
    .default(1)
    .describe('Makes every local step take this many times as long, to emulate a slower device.'),
  microBatch: count
    .optional()
    .describe('Micro-batch size for gradient accumulation, if a whole batch does not fit in memory.'),
  corpus: z
    .string()
    .optional()
    .describe('Its own dataset, in a federated run; `run.data.corpus` by default. `--corpus` replaces it.'),
  listen: z.array(z.string()).default(['/ip4/127.0.0.1/tcp/0']).describe('Multiaddrs to listen on.'),
  local: z.boolean().default(true).describe('Whether `skein up` starts the peer on this machine.'),
})

/** Faults that `skein up` injects, to show what a run withstands. */
const faultsSchema = z.strictObject({
  seed: z
    .number()
    .int()
    .nonnegative()
    .default(1)
    .describe('Random seed; the same seed produces the same faults.'),
  kills: faultCount.default(4).describe('Number of times that a peer is killed (SIGKILL) and restarted.'),
  pauses: faultCount.default(2).describe('Number of times that a peer is paused (SIGSTOP) and resumed.'),
  partitions: faultCount
    .default(3)
    .describe(
      'Number of times that a peer or a cluster is cut off from the others, either completely or so that they no longer hear it.',
    ),
  parting: z
    .strictObject({
      cluster: name.describe('The cluster whose peers are cut off from all others.'),
      afterSeconds: faultSeconds.default(10).describe('When it is cut off.'),
      forSeconds: faultSeconds.describe('How long it stays cut off.'),
    })
    .optional()
    .describe('Cuts off one cluster once, for a given time. Off by default.'),
  everySeconds: z
    .tuple([faultSeconds, faultSeconds])
    .default([4, 8])
    .describe(
      'Minimum and maximum seconds between faults. The first fault comes once there are enough voters to elect a new leader.',
    ),
  restartAfterSeconds: faultSeconds
    .default(4)
    .describe(
      'Seconds until a killed peer is restarted; other faults last between half and twice this time.',
    ),
})

/** New values for keys, each named by its dotted path as in `--set`. */
const changesSchema = z.record(z.string(), z.unknown())
/** Names of axes, each with the name of one of its values. */
const settingSchema = z.record(z.string(), z.string())

/**
 * Describes many runs in one file, for `skein lab`: every combination of the values of its
 * axes, with several seeds each.
 */
export const sweepSchema = z.strictObject({
  seeds: z
    .array(z.number().int().nonnegative())
    .min(1)
    .default([1, 2, 3])
    .describe('Values of `run.seed`. Each row is run once per seed, and rows are compared seed by seed.'),
  vary: z
    .record(z.string(), z.record(z.string(), changesSchema))
    .default({})
    .describe(
      'The axes. Each has named values, and each value is a set of changes such as `run.localSteps: 50`. Instead of a plain value, `{ tune: [0.3, 0.7] }` finds the best one, and tries others beyond the list while the smallest or largest is best; `{ meanStepsOf: { method: dylu } }` uses the mean number of steps assigned in that row.',
    ),
  except: z
    .array(z.record(z.string(), z.union([z.string(), z.array(z.string()).min(1)])))
    .default([])
    .describe(
      'Combinations to exclude. An entry excludes the rows that have one of the listed values on every axis that it names.',
    ),
  tune: z
    .strictObject({
      seeds: z
        .array(z.number().int().nonnegative())
        .min(1)
        .default([0])
        .describe(
          'Values of `run.seed` for tuning, separate from those of the rows. The value with the lowest mean loss is chosen.',
        ),
      at: settingSchema
        .default({})
        .describe(
          'Tunes only at these values of their axes, and uses the result for all other values. By default each row is tuned separately.',
        ),
      changes: changesSchema
        .default({})
        .describe('Changes that apply only to tuning runs, such as `run.stop.steps` to make them shorter.'),
    })
    .prefault({}),
  warmStart: changesSchema
    .optional()
    .describe(
      'Changes that define a preliminary run, one for each seed and model, from whose final parameters all other runs start. A row can opt out by setting `run.warmStart` itself, or `null` for none.',
    ),
  baseline: settingSchema
    .optional()
    .describe(
      'The row that others are compared with, all other axes being equal: by loss, and by the time to reach its loss.',
    ),
  sooner: z
    .strictObject({
      axis: z.string().describe('The axis whose values shorten a run.'),
      than: z
        .record(z.string(), settingSchema)
        .describe('The rows to compare with, all other axes being equal, each under the name of its column.'),
    })
    .optional()
    .describe(
      "Adds speedup columns: the factor by which a row's run can be shortened and still reach the final loss of another row. For a row with only one length, it is how much longer that other row needs for the same loss.",
    ),
  quick: changesSchema
    .default({})
    .describe(
      'Changes that `--quick` makes, including to `sweep` itself. It also uses only one seed, and the first value of everything that would be tuned.',
    ),
})

export const swarmFileSchema = z.strictObject({
  name: name.describe('Name of the run and of its folder.'),
  run: runSchema.prefault({}),
  clusters: z.array(clusterSchema).min(1),
  links: z.array(linkSchema).default([]),
  devices: devicesSchema.prefault({}),
  peers: z
    .array(peerSchema)
    .min(1)
    .describe(
      'The peers; the first one founds the run. Instead of listing them you can set `devices.count`.',
    ),
  bootstrap: z
    .array(z.string())
    .default([])
    .describe('Multiaddrs of peers to connect to, in addition to those found by mDNS.'),
  relays: z
    .array(z.string())
    .default([])
    .describe('Multiaddrs of relays for reaching peers on other networks.'),
  faults: faultsSchema.optional().describe('Faults that `skein up` injects during the run; none by default.'),
  sweep: sweepSchema
    .optional()
    .describe('Turns the file into an experiment for `skein lab`, with many runs.'),
})

export type LinkConfig = z.infer<typeof linkSchema>
export type DevicesConfig = z.infer<typeof devicesSchema>
export type PeerConfig = z.infer<typeof peerSchema>
export type FaultsConfig = z.infer<typeof faultsSchema>
export type SweepConfig = z.infer<typeof sweepSchema>
/** One run. */
export type SwarmFile = Omit<z.infer<typeof swarmFileSchema>, 'sweep'> & {
  /** Set if neither the file nor the recipe chooses `run.outer.bufferSize`. */
  readonly fitsBufferSize?: true
  /** Set if the built-in data was chosen, and is not merely the default. */
  readonly asksForBuiltin?: true
}
