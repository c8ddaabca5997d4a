// Einstein sums as matrix products.
import { tf } from '../../../model/tensorflow.js'

/** A tensor with named axes. The names are numbers, shared between tensors. */
interface Named {
  readonly tensor: tf.Tensor
  readonly axes: readonly number[]
}

/**
 * @param equation such as `bqhd,bkhd->bhqk`. Each letter is
 *   an axis, which is summed over if the result lacks it
 */
export function einsum(equation: string, tensors: readonly tf.Tensor[]): tf.Tensor {
  const { allDims, summedDims, idDims } = tf.backend_util.decodeEinsumEquation(equation, tensors.length)
  tf.backend_util.checkEinsumDimSizes(allDims.length, idDims, [...tensors])
  const wanted = [...allDims.keys()].filter((axis) => !summedDims.includes(axis))
  const [a, b] = tensors.map((tensor, i): Named => {
    const needed = [...wanted, ...idDims.filter((_, other) => other !== i).flat()]
    return reduced({ tensor, axes: idDims[i] }, needed)
  })
  return inOrder(b === undefined ? a : product(a, b, wanted), wanted)
}

/** Sums over the axes that are not needed. */
function reduced({ tensor, axes }: Named, needed: readonly number[]): Named {
  const lost = [...axes.keys()].filter((i) => !needed.includes(axes[i]))
  return lost.length === 0
    ? { tensor, axes }
    : { tensor: tf.sum(tensor, lost), axes: axes.filter((axis) => needed.includes(axis)) }
}

/**
 * Shared axes become batches if the result needs them, and are
 * summed over otherwise. The others become rows and columns.
 */
function product(a: Named, b: Named, wanted: readonly number[]): Named {
  const isShared = (axis: number) => a.axes.includes(axis) && b.axes.includes(axis)
  const batches = wanted.filter(isShared)
  const inner = a.axes.filter((axis) => isShared(axis) && !wanted.includes(axis))
  const rows = a.axes.filter((axis) => !isShared(axis))
  const columns = b.axes.filter((axis) => !isShared(axis))
  const left = matrices(a, batches, rows, inner)
  const right = matrices(b, batches, columns, inner)
  const extents = new Map(
    [a, b].flatMap(({ tensor, axes }) => axes.map((axis, i) => [axis, tensor.shape[i]])),
  )
  const axes = [...batches, ...rows, ...columns]
  const result = tf.matMul(left.tensor, right.tensor, left.isTransposed, !right.isTransposed)
  const shape = axes.map((axis) => extents.get(axis)!)
  return { tensor: tf.reshape(result, shape), axes }
}

/**
 * Reshapes to [batches, outer, inner], or to [batches, inner,
 * outer] if that avoids a transpose. Batches are optional.
 */
function matrices(
  named: Named,
  batches: readonly number[],
  outer: readonly number[],
  inner: readonly number[],
): { tensor: tf.Tensor; isTransposed: boolean } {
  const isTransposed = String(named.axes) === String([...batches, ...inner, ...outer]) && inner.length > 0
  const groups = isTransposed ? [inner, outer] : [outer, inner]
  const ordered = inOrder(named, [...batches, ...groups.flat()])
  const sizeOf = (axes: readonly number[]) =>
    axes.reduce((size, axis) => size * named.tensor.shape[named.axes.indexOf(axis)], 1)
  const batch = batches.length > 0 ? [sizeOf(batches)] : []
  return { tensor: tf.reshape(ordered, [...batch, ...groups.map(sizeOf)]), isTransposed }
}

function inOrder({ tensor, axes }: Named, wanted: readonly number[]): tf.Tensor {
  const order = wanted.map((axis) => axes.indexOf(axis))
  return tf.transpose(tensor, order)
}
