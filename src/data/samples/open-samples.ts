// Opens the samples that a configuration names, for classifiers.
import type { SplitInMemory } from '../../protocol/ports/trainer.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { builtinName } from '../corpus/corpus.js'
import { dataError } from '../data-error.js'
import { cifar } from './cifar.js'
import { drawnImages } from './drawn-images.js'
import { filesOf } from './folder-files.js'
import { idxImages } from './idx.js'
import { gaussianMixture, publishedMixture, smallMixture } from './mixture.js'
import { type SampleSplits, splitSamples, testSamples } from './sample-set.js'
import { scatteredPoints } from './scattered-points.js'

/**
 * @param corpus `builtin` for the samples that match the model, or a folder of images
 * @throws UserError of kind `data`
 */
export async function openSamples(
  { heldOut }: Pick<DataConfig, 'heldOut'>,
  model: ModelChoice,
  corpus: string,
): Promise<SplitInMemory<Uint16Array>> {
  return splitSamples(await splitsOf(model, corpus), heldOut)
}

/**
 * The held-out samples for evaluating a trained model, with none for training.
 *
 * @throws UserError of kind `data`
 */
export const openTestSamples = async (
  model: ModelChoice,
  corpus: string,
): Promise<SplitInMemory<Uint16Array>> => testSamples(await splitsOf(model, corpus))

const splitsOf = async (model: ModelChoice, corpus: string): Promise<SampleSplits> =>
  corpus === builtinName ? made(model) : openImages(corpus)

function made({ kind, preset }: ModelChoice): SampleSplits {
  if (kind === 'resnet') return drawnImages()
  if (kind === 'quadratic') return scatteredPoints()
  return gaussianMixture(preset === 'paper-33m' ? publishedMixture : smallMixture)
}

/**
 * Opens a folder with the binary version of CIFAR-10, or with files in MNIST's format.
 *
 * @throws UserError that says what is missing
 */
async function openImages(folder: string): Promise<SampleSplits> {
  const read = await filesOf(folder)
  const splits = (await cifar(folder, read)) ?? (await idxImages(folder, read))
  if (splits !== null) return splits
  throw dataError(
    `${folder} contains no images that skein can read`,
    'give a folder with the binary version of CIFAR-10 (data_batch_1.bin, ...) or with files of MNIST (train-images-idx3-ubyte and train-labels-idx1-ubyte, also gzipped)',
  )
}
