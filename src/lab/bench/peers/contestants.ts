// The settings of each contestant in `skein bench peers`, the best of the few that were tried.
import * as z from 'zod'
import { type Command, Contestant as ContestantProcess } from '../engine/contestant.js'
import type { ContestantName, LineName } from './names.js'

export type Settings = {
  /** Steps until the learning rate has fallen: of all workers for skein, and of the fastest for the others. */
  readonly length: number
} & (
  | { /** A ready-made swarm file. */ readonly file: string }
  | { /** The method and options for contestants.py. */ readonly args: string }
)

const STREAMING = 'diloco --bits 8 --alpha 0.25 --momentum 0.3'
const STREAMING_ON_THIN = `${STREAMING} --rate 0.025 --batches 1.25 --local-steps 12 --fragments 2 --delay 1`

/** They were chosen for the dictionary of docs/measurements.md and the default loss. Most links use those of the thin one. */
const contestantSettings: Readonly<
  Record<ContestantName, { readonly thin: Settings } & Partial<Record<LineName, Settings>>>
> = {
  skein: {
    thin: { file: 'race', length: 1400 },
    trickle: { file: 'race', length: 1050 },
    churn: { file: 'race', length: 1450 },
  },
  alone: { thin: { file: 'solo', length: 950 } },
  torchft: {
    thin: { args: STREAMING_ON_THIN, length: 210 },
    trickle: {
      args: `${STREAMING} --rate 0.03 --batches 1.5 --local-steps 24 --fragments 4 --delay 5 --heartbeat 3`,
      length: 220,
    },
    churn: { args: STREAMING_ON_THIN, length: 230 },
  },
  opendiloco: {
    thin: { args: 'diloco --rate 0.025 --local-steps 25 --momentum 0.2', length: 250 },
    trickle: {
      args: 'diloco --rate 0.03 --batches 2 --local-steps 64 --momentum 0.1 --heartbeat 3',
      length: 192,
    },
  },
}

export const settingsOf = (name: ContestantName, line: LineName): Settings =>
  contestantSettings[name][line] ?? contestantSettings[name].thin

/** The name under which a result records those settings. */
export const settingsName = (name: ContestantName, line: LineName): string =>
  line === 'thin' || contestantSettings[name][line] === undefined ? name : `${name}, ${line}`

export const lengthOf = ({ length }: Settings, stretch: number): number => Math.ceil(length * stretch)

/** How a contestant is run, as a result records it. */
export function describeSettings(settings: Settings, stretch: number): string {
  const length = lengthOf(settings, stretch)
  return 'args' in settings
    ? `${settings.args} --steps ${length}`
    : `skein peer ${settings.file}, for ${length} steps of all workers`
}

const readySchema = z.object({
  ready: z.literal(true),
  torch: z.string(),
  /** Version; null if it is not installed. */
  torchft: z.string().nullable(),
})

/** Finds out which versions a Python has. @throws UserError if Python or PyTorch is missing */
export async function probePython(
  command: Command,
  signal: AbortSignal,
): Promise<z.infer<typeof readySchema>> {
  const { contestant, ready } = await ContestantProcess.start(command, readySchema, signal)
  await contestant.end()
  return ready
}
