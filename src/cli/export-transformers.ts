// Exports the result of a run that transformers trained. transformers and PEFT write the weights themselves.

import { join, resolve } from 'node:path'
import { sum } from '../base/statistics.js'
import { UserError } from '../base/user-error.js'
import { setupToRead, type TrainedModel } from '../peer/checkpoints/trained-model.js'
import { completeExport } from '../peer/external/export-files.js'
import { openTransformers } from '../peer/external/trained-transformers.js'
import { writeFileAtomically } from '../peer/store/atomic.js'
import { type Output, writeOutput } from '../peer/store/output.js'
import { elements } from '../protocol/vectors/layout.js'
import type { Io } from './io.js'
import { folderUsage } from './output/export-usage.js'
import { modelCard } from './output/model-card.js'
import { warningOn, withProgress } from './output/progress.js'

interface Request {
  /** The model's name in messages. */
  readonly what: string
  readonly output: Output
  readonly part: 'whole' | 'adapter' | 'base'
  readonly isGguf: boolean
}

/** @returns how to use what was written @throws UserError */
export async function exportTransformers(
  trained: TrainedModel,
  { what, output, part, isGguf }: Request,
  io: Io,
): Promise<readonly string[]> {
  const { transformers: base, theta, tokenizer, template, origin = {} } = trained
  if (isGguf)
    throw new UserError(
      'usage',
      `--gguf: skein does not implement the architecture of ${what}, and exports it for transformers only`,
      "leave out --gguf, and convert the folder with llama.cpp's convert_hf_to_gguf.py",
    )
  if (base?.tensors === undefined || part === 'base')
    throw new UserError('usage', 'skein has not changed that model', `use it where it is: ${base?.folder}`)
  const { adapter, tensors } = base
  if (part === 'adapter' && adapter === undefined)
    throw new UserError(
      'usage',
      `--adapter: ${what} has no adapters, as all of its weights were trained`,
      'leave out --adapter',
    )
  const parameters = sum(
    tensors.map(({ shape, frozen }) => (adapter && frozen === undefined ? 0 : elements(shape))),
  )
  const card = modelCard(
    { ...trained, adapter, parameters },
    origin,
    part === 'adapter' ? 'peft' : 'transformers',
  )
  const { folder } = output
  await writeOutput(output, async (draft) => {
    await withProgress(io, `writing ${folder}`, async () => {
      const setup = setupToRead(trained, { engine: 'auto' }, new Uint16Array())
      const trainer = await openTransformers(base, setup, warningOn(io), true)
      const merges = adapter !== undefined && part === 'whole'
      await trainer.save(theta, resolve(draft), merges).finally(() => trainer.close())
    })
    const speech = { tokenizer, template, learnedAnswers: origin.data?.learned !== undefined }
    for (const warning of await completeExport(base.folder, draft, speech)) warningOn(io)(warning)
    await writeFileAtomically(join(draft, 'README.md'), [Buffer.from(card)])
  })
  if (part === 'whole') return folderUsage(what, folder, { ...trained, adapter }, origin)
  return [
    `${folder} holds the adapters of ${what}. To use them in Python:`,
    '  from peft import AutoPeftModelForCausalLM',
    '  from transformers import GenerationConfig',
    // PEFT would keep the base's, which may lack the end of answers.
    `  ends = GenerationConfig.from_pretrained(${JSON.stringify(folder)})`,
    `  model = AutoPeftModelForCausalLM.from_pretrained(${JSON.stringify(folder)}, generation_config=ends)`,
  ]
}
