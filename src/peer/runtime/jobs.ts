// Runs a job on vectors: in the thread that holds them, in the world's thread for such jobs, or here, in slices.
import { hasher, sendJob } from '../../base/node/job-calls.js'
import type { Vector, WritableVector } from '../../base/vectors.js'
import type { Named } from '../../protocol/vectors/elementwise.js'
import { type Jobs, jobs } from '../../protocol/vectors/jobs/jobs.js'
import type { World } from './world.js'

export type JobWorld = Pick<World, 'yieldToEventLoop' | 'vectorThread'>

export async function runJob<Name extends keyof Jobs>(
  { yieldToEventLoop, vectorThread }: JobWorld,
  name: Name,
  args: Parameters<Jobs[Name]>[0],
): Promise<Awaited<ReturnType<Jobs[Name]>>> {
  const sent = sendJob(name, args, vectorThread?.run)?.catch((error) => {
    throw vectorThread?.explain(error) ?? error
  })
  return (await (sent ?? jobs[name](args as never, { yieldToEventLoop, hasher }))) as never
}

/** Evaluates formulas on whole vectors, as `compute` in protocol/vectors does on arrays. */
export const computeAll = (
  world: JobWorld,
  formulas: string,
  inputs: Named<Vector | number>,
  outputs: Named<WritableVector>,
): Promise<void> => runJob(world, 'compute', { formulas, inputs, outputs })
