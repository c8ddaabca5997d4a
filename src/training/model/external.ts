// A model that only another process can compute. skein knows it by its tensors.
import * as z from 'zod'
import { sum } from '../../base/statistics.js'
import { elements, layOut } from '../../protocol/vectors/layout.js'
import { type Architecture, textRows } from './architecture.js'

export const tensorsSchema = z
  .array(
    z.object({
      name: z.string().min(1).max(1_000),
      shape: z.array(z.number().int().nonnegative()).max(16),
      /** A digest of its values, if it is not trained. */
      frozen: z.string().max(64).optional(),
      /** The same after rounding to float16, if the program gives it. */
      frozenFloat16: z.string().max(64).optional(),
    }),
  )
  .refine((tensors) => new Set(tensors.map(({ name }) => name)).size === tensors.length)

/** Those that are trained make up theta, in this order. */
export type Tensors = z.infer<typeof tensorsSchema>

export function sizesOfTensors(tensors: Tensors): Pick<Architecture, 'layout' | 'frozen'> {
  const trained = tensors.filter(({ frozen }) => frozen === undefined)
  const layout = layOut(trained.map(({ name, shape }) => ({ name, shape, decayed: false })))
  const frozen = sum(tensors.map(({ shape }) => elements(shape))) - layout.size
  return { layout, ...(frozen > 0 && { frozen }) }
}

/** The architecture of a model that another program trains. Its tensors are known only once that program has started. */
export const externalArchitecture = (context: number, vocabulary: number): Architecture => ({
  ...textRows(context),
  layout: layOut([]),
  vocabulary,
  initial: () => {
    throw new Error('only its own program has the initial parameters of this model')
  },
})

/** Describes the first tensor in which a model differs from the run's; null if there is none. */
export function tensorDifference(own: Tensors, ofRun: Tensors): string | null {
  const known = new Map(own.map((tensor) => [tensor.name, tensor]))
  for (const { name, shape, frozen, frozenFloat16 } of ofRun) {
    const here = known.get(name)
    if (here === undefined) return `it lacks the run's tensor ${name}`
    if (here.shape.join() !== shape.join())
      return `${name} has the shape [${here.shape.join(', ')}] here and [${shape.join(', ')}] in the run`
    if (here.frozen === frozen) continue
    if (frozen === undefined) return `${name} is frozen here and trained in the run`
    if (here.frozen === undefined) return `${name} is trained here and frozen in the run`
    if (frozenFloat16 !== undefined && here.frozenFloat16 === frozenFloat16) continue
    return `the frozen tensor ${name} has other values here than in the run`
  }
  const names = new Set(ofRun.map(({ name }) => name))
  const extra = own.find(({ name }) => !names.has(name))
  if (extra !== undefined) return `the run has no tensor ${extra.name}`
  const moved = own.find(({ name }, at) => name !== ofRun[at].name)
  return moved === undefined ? null : `${moved.name} comes earlier here than in the run`
}
