// Writes the job that all contestants of `skein bench peers` share, in files that Python can read:
// the model with its initial parameters, the text and the held-out batches.

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openSplit } from '../../../base/node/token-file.js'
import { dataShape, loadDataset } from '../../../peer/dataset/dataset.js'
import { stepCost } from '../../../protocol/inner/muon-work.js'
import { readingOf } from '../../../protocol/inner/reading.js'
import { secondsPerStep } from '../../../protocol/swarmfile/devices.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { describeModel } from '../../../training/engine/torch/torch-engine.js'
import { modelOf } from '../../../training/model/models.js'

/** Writes the files of the job to a folder. */
export async function writeJob(folder: string, file: SwarmFile): Promise<void> {
  const { run } = file
  const { tokens } = await loadDataset(run, run.data.corpus)
  const model = modelOf(run.model, await dataShape(run))
  const split = openSplit(tokens)
  const { count, at } = readingOf(split, model.rowLength).heldOut(run.inner.batch, run.validation.batches)
  const heldOut = Int32Array.from(Array.from({ length: count }, (_, i) => [...at(i)]).flat())
  const { train } = split
  const job = {
    model: describeModel(model, run.inner),
    inner: run.inner,
    secondsPerStep: file.peers.map((peer) => secondsPerStep(file, peer)),
    muonCost: stepCost(run.model, run.inner),
  }
  await writeFile(join(folder, 'job.json'), JSON.stringify(job))
  await writeFile(join(folder, 'theta.f32'), model.initial(run.seed))
  await writeFile(join(folder, 'train.i32'), Int32Array.from(train.subarray(0, train.length)))
  await writeFile(join(folder, 'held-out.i32'), heldOut)
}
