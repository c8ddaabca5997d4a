// The settings of each contestant in `skein bench peers`, the best of the few that were tried.
import * as z from 'zod'
import { type Command, Contestant as ContestantProcess } from '../engine/contestant.js'
import type { ContestantName } from './names.js'

export type Settings = {
  /** Steps until the learning rate has fallen: of all workers for skein, and of the fastest for the others. */
  readonly length: number
} & (
  | { /** A ready-made swarm file. */ readonly file: string }
  | { /** The method and options for contestants.py. */ readonly args: string }
)

/** They were chosen for tinyshakespeare, its default loss and the thin link; docs/measurements.md lists what else was tried. */
export const contestantSettings: Readonly<Record<ContestantName, Settings>> = {
  skein: { file: 'race', length: 7000 },
  alone: { file: 'solo', length: 3600 },
  ddp: { args: 'ddp --rate 0.024 --accumulate 6', length: 225 },
  hivemind: { args: 'hivemind --rate 0.012 --target-batch 3000 --matchmaking 3 --refresh 2', length: 2900 },
  diloco: { args: 'diloco --rate 0.016 --local-steps 40 --momentum 0.6', length: 1100 },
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
