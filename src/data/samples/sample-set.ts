// Samples with classes, of any kind, and how they become training data.
import { setImmediate } from 'node:timers/promises'
import { allocateRecords, recordAt } from '../../protocol/inner/sample-records.js'
import type { SplitInMemory } from '../../protocol/ports/trainer.js'
import { elements } from '../../protocol/vectors/layout.js'
import { dataError } from '../data-error.js'

export interface SampleSet {
  readonly count: number
  /** Writes the values of a sample, one byte each, followed by its class. */
  write(index: number, record: Uint8Array): void
}

export interface SampleSplits {
  /** The shape of one sample, such as the height, width and channels of an image. */
  readonly shape: readonly number[]
  readonly classes: number
  readonly train: SampleSet
  /** Null if the data has no test set of its own. */
  readonly test: SampleSet | null
}

/** Holds out the test set or, without one, a share of the samples, spread evenly. With a share of 0, neither. */
export async function splitSamples(
  { shape, classes, train, test }: SampleSplits,
  heldOut: number,
): Promise<SplitInMemory<Uint16Array>> {
  const isHeldOut = (index: number) => Math.floor((index + 1) * heldOut) > Math.floor(index * heldOut)
  const rest = test !== null && heldOut > 0 ? test : chosen(train, isHeldOut)
  const kept = test === null ? chosen(train, (index) => !isHeldOut(index)) : train
  if ((heldOut > 0 && rest.count === 0) || kept.count === 0)
    throw dataError(
      `too few samples for both training and validation: ${train.count}`,
      'use more of them, or a larger held-out share (run.data.heldOut)',
    )
  const rowLength = elements(shape) + 1
  return {
    train: await recorded(kept, rowLength),
    heldOut: await recorded(rest, rowLength),
    vocabulary: classes,
    sample: shape,
  }
}

/** The test set for evaluating a trained model, or all samples if there is none. */
export async function testSamples(splits: SampleSplits): Promise<SplitInMemory<Uint16Array>> {
  const { shape, classes, train, test } = splits
  const heldOut = await recorded(test ?? train, elements(shape) + 1)
  return { train: new Uint16Array(), heldOut, vocabulary: classes, sample: shape }
}

function chosen(set: SampleSet, isChosen: (index: number) => boolean): SampleSet {
  const places = Array.from({ length: set.count }, (_, index) => index).filter(isChosen)
  return { count: places.length, write: (index, record) => set.write(places[index], record) }
}

/** Samples written between pauses: a few milliseconds, during which this thread answers no messages. */
const SLICE = 128

async function recorded({ count, write }: SampleSet, rowLength: number): Promise<Uint16Array> {
  const tokens = allocateRecords(count, rowLength)
  for (let index = 0; index < count; index++) {
    write(index, recordAt(tokens, index, rowLength))
    if (index % SLICE === 0) await setImmediate()
  }
  return tokens
}
