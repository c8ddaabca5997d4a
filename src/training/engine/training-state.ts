// What a trainer keeps from round to round: the optimizer's state, and room for the parameters.

import { copyInto, isHandle, type Vector, type WritableVector } from '../../base/vectors.js'
import type { InnerState } from '../../protocol/ports/trainer.js'
import type { Engine, SessionState, TrainingSession } from './engine.js'
import { freshInner } from './engine.js'

/** A session for one round. */
export interface RoundSession extends Pick<SessionState, 'toPseudoGradient'> {
  readonly session: TrainingSession
  /**
   * Ends the round: its inner state becomes the trainer's.
   *
   * @returns the parameters that it ended with
   */
  finish(): Promise<Vector>
  /** Where the round's result can go without taking more memory; null if there is no such place. */
  readonly room: WritableVector | null
  dispose(): void
}

/** Memory into which handles are read. It is reused, because the garbage collector would free it late. */
export class Room {
  #values: Float32Array | null = null

  constructor(private readonly allocate: (length: number) => Float32Array) {}

  /** Reads a handle into this memory. An array is returned unchanged. */
  async of(vector: Vector): Promise<Float32Array> {
    if (!isHandle(vector)) return vector
    this.#values ??= this.allocate(vector.length)
    await copyInto(this.#values, vector)
    return this.#values
  }
}

const shared = (length: number): Float32Array =>
  new Float32Array(new SharedArrayBuffer(length * Float32Array.BYTES_PER_ELEMENT))

export class TrainingState {
  /** A copy of the optimizer state, unused while a session holds it. Its shared memory costs nothing until written. */
  readonly #copy: { readonly m: Float32Array; readonly v: Float32Array; updates: number }
  /** The session of a large model, which is kept from round to round because it holds the optimizer state. */
  #keptSession: {
    readonly engine: Engine
    readonly session: TrainingSession
    readonly state: SessionState
  } | null = null
  readonly #start = new Room(shared)

  /** @param isLarge whether to do without a copy of the optimizer's state, on engines that allow it */
  constructor(
    private readonly size: number,
    private readonly isLarge: boolean,
  ) {
    this.#copy = { m: shared(size), v: shared(size), updates: 0 }
  }

  get inner(): InnerState<Vector> {
    const { m, v, updates } = this.#keptSession?.state ?? this.#copy
    return { m, v, updates }
  }

  async restore(engine: Engine, inner: InnerState<Vector>): Promise<void> {
    await this.#moveTo(engine)
    await this.#take(inner)
  }

  /** The parameters as an array, which the next call may overwrite. */
  whole(theta: Vector): Promise<Float32Array> {
    return this.#start.of(theta)
  }

  async begin(engine: Engine, theta: Vector): Promise<RoundSession> {
    await this.#moveTo(engine)
    if (this.#keptSession !== null) {
      const { session, state } = this.#keptSession
      await copyInto(state.theta, theta)
      const { theta: room, toPseudoGradient } = state
      return { session, finish: async () => room, room, toPseudoGradient, dispose: () => {} }
    }
    const start = await this.whole(theta)
    const session = engine.train(start, this.#copy)
    const finish = async () => {
      const end = await session.read()
      await this.#take(end.inner)
      return end.theta
    }
    return { session, finish, room: start === theta ? null : start, dispose: () => session.dispose() }
  }

  /** Copies the optimizer's state out of the session that holds it, if any, and ends that session. */
  async leaveEngine(): Promise<void> {
    if (this.#keptSession === null) return
    const { session, state } = this.#keptSession
    this.#keptSession = null
    // A process that has died took the moments with it. They are estimated again within a few steps.
    await this.#take(state).catch(() => this.#take(freshInner(this.size)))
    session.dispose()
  }

  /** Puts the optimizer's state where this engine needs it. */
  async #moveTo(engine: Engine): Promise<void> {
    if (this.#keptSession?.engine === engine) return
    await this.leaveEngine()
    if (!this.isLarge || engine.stateOf === undefined) return
    const session = engine.train(new Float32Array(this.size), freshInner(this.size))
    this.#keptSession = { engine, session, state: engine.stateOf(session) }
    if (this.#copy.updates > 0) await this.#take(this.#copy)
  }

  async #take({ m, v, updates }: InnerState<Vector>): Promise<void> {
    const held = this.#keptSession?.state ?? this.#copy
    await copyInto(held.m, m)
    await copyInto(held.v, v)
    held.updates = updates
  }
}
