// The settings of each contestant in `skein bench peers`, the best of the few that were tried.
import * as z from 'zod'
import { type Command, Contestant as ContestantProcess } from '../engine/contestant.js'
import type { ContestantName, LineName } from './names.js'

/**
 * Duration of a step with AdamW on the fastest device. It is four times what the step needs, so that the three
 * workers do not wait for each other's cores.
 */
const SECONDS_PER_STEP = 0.1

/** The settings of a swarm file that describe the job, for all contestants. */
export const jobSettings = (corpus: string | undefined): string[] => [
  `devices.secondsPerStep=[${SECONDS_PER_STEP}]`,
  ...(corpus === undefined ? [] : [`run.data.corpus=${JSON.stringify(corpus)}`]),
]

export type Settings = {
  /** Versions or steps until the learning rate has fallen. The bench can stretch it. */
  readonly length: number
} & (
  | { /** A ready-made swarm file. */ readonly file: string }
  | { /** The method and options for contestants.py. */ readonly args: string }
)

/** They were chosen for tinyshakespeare and a loss of 1.9; docs/measurements.md lists what else was tried. */
export function settingsOf(name: ContestantName, line: LineName): Settings {
  switch (name) {
    case 'skein':
      return { file: 'trio', length: 33 }
    case 'alone':
      return { file: 'solo', length: 14 }
    case 'ddp':
      return { args: 'ddp --rate 0.016', length: 140 }
    case 'hivemind':
      return line === 'slow'
        ? { args: 'hivemind --rate 0.008 --target-batch 1800 --matchmaking 1', length: 400 }
        : { args: 'hivemind --rate 0.008 --target-batch 900 --matchmaking 1', length: 400 }
    case 'diloco':
      return line === 'slow'
        ? { args: 'diloco --rate 0.008 --local-steps 20', length: 220 }
        : { args: 'diloco --rate 0.008 --local-steps 10', length: 200 }
  }
}

const readySchema = z.object({
  ready: z.literal(true),
  torch: z.string(),
  /** Version; null if it fails to load. */
  hivemind: z.string().nullable(),
  /** Why hivemind fails to load. */
  reason: z.string().nullable(),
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
