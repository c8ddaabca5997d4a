// Predicts how much memory training will need before it starts, and makes it fit.

import { sum } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import type { MemoryPlan } from '../../../protocol/ports/trainer.js'
import type { Model } from '../../model/model.js'
import type { Footprint } from '../engine.js'
import { microBatchSizes } from './micro-batches.js'

/**
 * @param rows sequences in a batch
 * @param microBatch maximum number of sequences processed at once
 */
export async function planMemory(
  footprint: Footprint,
  rows: number,
  microBatch: number,
): Promise<MemoryPlan> {
  const { buffer, buffers, base, int8, runtime, keepsEachSize, recomputes } = footprint
  const sizes = microBatchSizes(rows, microBatch)
  const needs: number[] = []
  // Sequential, because tracing switches the current backend.
  for (const size of sizes) needs.push(await footprint.activations(size))
  // With several micro-batches, one more buffer accumulates their gradients.
  const added = sizes[0] < rows ? 1 : 0
  const parts = {
    parameters: buffers.parameters * buffer,
    optimizer: buffers.optimizer * buffer + ((await footprint.update?.()) ?? 0),
    gradient: (buffers.gradient + added) * buffer,
    activations: keepsEachSize ? sum(needs) : Math.max(...needs),
    runtime,
    ...(base !== undefined && { base }),
    ...(int8 !== undefined && { int8 }),
  }
  return {
    ...parts,
    total: sum(Object.values(parts)),
    rows,
    microBatch: sizes[0],
    ...(recomputes && { recomputes }),
  }
}

/**
 * The fastest plan that fits, or else the smallest. Micro-batches cost little time, and activation checkpointing
 * about a third more.
 *
 * @param footprints of the ways to train, the fastest first
 * @param room bytes, which may depend on the footprint
 */
export async function bestPlan(
  footprints: readonly Footprint[],
  { rows, microBatch }: Pick<MemoryPlan, 'rows' | 'microBatch'>,
  room: number | ((footprint: Footprint) => number),
): Promise<MemoryPlan> {
  const tooLarge: MemoryPlan[] = []
  for (const footprint of footprints) {
    const available = typeof room === 'number' ? room : room(footprint)
    const whole = await planMemory(footprint, rows, microBatch)
    if (whole.total <= available) return whole
    const least = await planMemory(footprint, rows, 1)
    if (least.total <= available) return (await fittingPlan(footprint, whole, available)) ?? least
    tooLarge.push(whole, least)
  }
  return tooLarge.reduce((least, plan) => (plan.total < least.total ? plan : least))
}

/** The only remedy for a peer that has joined a run and cannot get more memory. */
export const OTHER_MACHINE = 'join from a machine with more memory'

/** The error for a plan that does not fit. @param limit set if --max-memory is the cause, with the peer's own need */
export function shortageOf(
  plan: MemoryPlan,
  available: number,
  {
    model: { base, frozen },
    hasJoined,
  }: { readonly model: Pick<Model, 'base' | 'frozen'>; readonly hasJoined?: boolean },
  limit?: { readonly reserved: number },
): UserError {
  const [has, more] =
    limit === undefined
      ? [`only ${megabytes(available)} is available`, 'free some memory']
      : [
          `--max-memory leaves it ${megabytes(Math.max(0, available))}`,
          `allow --max-memory ${Math.ceil((plan.total + limit.reserved) / 1e8) / 10}`,
        ]
  const less = [
    ...((base ?? frozen) === undefined ? ['adapters for a trained model (skein up finetune)'] : []),
    ...(base !== undefined && base.adapter.baseBits > 4
      ? ['a base in 4 bits (--set run.adapter.baseBits=4)']
      : []),
    'a smaller model',
  ]
  return new UserError(
    'engine',
    `training needs at least ${megabytes(plan.total)} of memory (${partsOf(plan)}), but ${has}`,
    `${more}, or ${hasJoined ? OTHER_MACHINE : `start a run with ${less.join(', ')} or a shorter run.model.context`}`,
  )
}

/**
 * Plan for the largest micro-batch that fits and is smaller than the given one; null if none fits. This is a
 * binary search, because each size has to be traced.
 */
async function fittingPlan(
  footprint: Footprint,
  { rows, microBatch }: Pick<MemoryPlan, 'rows' | 'microBatch'>,
  available: number,
): Promise<MemoryPlan | null> {
  // Batches are split evenly, so some limits give the same parts as a smaller limit.
  const limits = Array.from({ length: microBatch - 1 }, (_, i) => i + 1)
  const sizes = limits.filter((size) => microBatchSizes(rows, size)[0] === size)
  let fitting: MemoryPlan | null = null
  let [low, high] = [0, sizes.length - 1]
  while (low <= high) {
    const middle = (low + high) >> 1
    const plan = await planMemory(footprint, rows, sizes[middle])
    if (plan.total <= available) {
      fitting = plan
      low = middle + 1
    } else {
      high = middle - 1
    }
  }
  return fitting
}

function partsOf({ base, int8, parameters, optimizer, gradient, activations, runtime }: MemoryPlan): string {
  return Object.entries({
    ...(base !== undefined && { base }),
    ...(int8 !== undefined && { 'int8 matrices': int8 }),
    parameters,
    optimizer,
    gradient,
    activations,
    runtime,
  })
    .map(([name, bytes]) => `${name} ${megabytes(bytes)}`)
    .join(', ')
}

const megabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`
