// A toy trial: runs any swarm file in virtual time within moments, because its vectors are short.

import { reportFinalAccounts, virtualSwarm } from '../../../src/lab/experiments/virtual/virtual-swarm.js'
import { VirtualClock } from '../../../src/lab/simulator/clock.js'
import { QuadraticTask, toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import type { SwarmFile } from '../../../src/protocol/swarmfile/schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'

/** Number of parameters, and so the size of every contribution. */
export const toyBytes = 64

export async function recordsOfToy(file: SwarmFile): Promise<EventRecord[]> {
  const records: EventRecord[] = []
  const record = (one: EventRecord) => void records.push(one)
  const clock = new VirtualClock()
  const figures = toyFigures(file.run)
  const { inner, seed } = file.run
  const rules = { inner, scheduleSteps: figures.scheduleSteps, seed }
  const task = new QuadraticTask(toyBytes / Float32Array.BYTES_PER_ELEMENT, rules)
  const swarm = virtualSwarm(file, {
    figures: { ...figures, model: architectureOf(file.run.model, { vocabulary: 256 }) },
    task,
    record,
    clock,
  }).startAll()
  await clock.run()
  reportFinalAccounts(file, swarm, { clock, record })
  return records
}
