// Keeps a worker's residual, and the buffers that hold it and its earlier values.
//
// The residual is updated on the assumption that each contribution will be applied, so the next round need not wait for
// the verdict. If a contribution is refused or expires, its change to the residual is undone.

import type { Vector, WritableVector } from '../../base/vectors.js'
import { type Residual, undoingRound } from '../../protocol/vectors/error-feedback.js'
import type { GradientEncoder } from './coding.js'
import { computeAll, type JobWorld } from './jobs.js'

export class Residuals {
  /** The accumulated compression error, assuming that all pending contributions are applied; null if there is none. */
  current: Vector | null = null
  /** A pool of buffers, each as large as the parameters, reused once no longer needed. */
  readonly #bufferPool: WritableVector[] = []
  /** The changes of rejected contributions that have yet to be undone. Their buffers must not be reused. */
  readonly #toUndo = new Set<Residual<Vector>>()

  /** @param pending the contributions that await their verdicts, whose changes may still have to be undone */
  constructor(
    private readonly world: JobWorld,
    private readonly memory: Pick<GradientEncoder, 'newVector'>,
    private readonly pending: ReadonlyMap<unknown, { readonly residual: Residual<Vector> | null }>,
  ) {}

  markRejected(change: Residual<Vector>): void {
    this.#toUndo.add(change)
  }

  /** @param rest the residual `without` that change */
  markUndone(change: Residual<Vector>, rest: Vector | null): void {
    this.current = rest
    this.#toUndo.delete(change)
  }

  /** Returns the residual with one round's change undone. The current residual is not modified. */
  async without(change: Residual<Vector> | null): Promise<Vector | null> {
    const residual = this.current
    if (change === null || residual === null) return residual
    if (residual === change.after) return change.before
    const rest = await this.acquireBuffer(residual.length)
    await computeAll(this.world, undoingRound, { residual, ...change }, { rest })
    return rest
  }

  /** Returns an unused buffer, or a new one. @param reserved is in use although no round refers to it yet */
  async acquireBuffer(length: number, reserved: Vector | null = null): Promise<WritableVector> {
    const kept = [...this.pending.values()].flatMap(({ residual }) => residual ?? [])
    const needed = [...kept, ...this.#toUndo].flatMap(({ before, after }) => [before, after])
    const inUse = new Set([this.current, reserved, ...needed])
    const free = this.#bufferPool.find((values) => !inUse.has(values))
    if (free !== undefined) return free
    const values = (await this.memory.newVector?.(length)) ?? new Float32Array(length)
    this.#bufferPool.push(values)
    return values
  }
}
