// Fetches versions of the model, either to start a round from or to keep as the result.

import type { Hash, Version } from '../../base/ids.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Fetched } from '../../protocol/ports/mesh.js'
import type { Dispatch } from './driver.js'
import { vectorBytes } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { DeltaBase } from './replica-duties.js'
import type { SwarmMesh } from './swarm-mesh.js'

/** The parameter vectors (theta) that a peer holds, with or without the rest of the outer state. */
export interface FetchedThetas {
  holdsTheta(version: Version): boolean
  /** Adds a vector received from another peer. Its file, if it has one, is closed once it is no longer needed. */
  takeTheta(version: Version, fetched: Fetched): Promise<void>
  /** The vector of the newest version held. */
  newestTheta(): Promise<Uint8Array | undefined>
}

export interface FetchParts {
  readonly mesh: Pick<SwarmMesh, 'fetchLarge'>
  readonly states: FetchedThetas
  readonly deltaBase: DeltaBase
  /** The model's parameter count. */
  readonly parameters: number
  /** The number of fragments in which contributions are sent; 1 if everything is sent at once. */
  readonly fragments: number
  /** Fetches a version of the run's model from the upper swarm; null if this swarm has it. */
  readonly upperModel: ((effect: EffectOf<'fetch-model'>) => Promise<void>) | null
  readonly dispatch: Dispatch
}

type ThetaRequest = Omit<EffectOf<'fetch-theta'>, 'type'>

export class ModelFetches {
  readonly #inFlight = new Map<Hash, Promise<void>>()

  constructor(private readonly parts: FetchParts) {}

  fetchTheta(effect: EffectOf<'fetch-theta'>): void {
    const { version } = effect
    const { dispatch } = this.parts
    this.#hold(effect).then(
      () => dispatch({ type: 'theta-ready', version }),
      (error) => dispatch({ type: 'theta-failed', version, reason: reasonOf(error) }),
    )
  }

  fetchModel(effect: EffectOf<'fetch-model'>): void {
    const { version } = effect
    const { upperModel, dispatch } = this.parts
    const got = upperModel === null ? this.#hold(effect) : upperModel(effect)
    got.then(
      () => dispatch({ type: 'model-ready', version }),
      (error) => dispatch({ type: 'model-failed', version, reason: reasonOf(error) }),
    )
  }

  /** Joins a fetch that is already in flight, for instance for the next round's start. */
  #hold(wanted: ThetaRequest): Promise<void> {
    const { digest } = wanted
    const inFlight = this.#inFlight.get(digest)
    if (inFlight !== undefined) return inFlight
    const held = this.#get(wanted).finally(() => this.#inFlight.delete(digest))
    this.#inFlight.set(digest, held)
    return held
  }

  async #get({ version, digest, donors }: ThetaRequest): Promise<void> {
    const { mesh, states, deltaBase, parameters, fragments } = this.parts
    if (states.holdsTheta(version)) return
    const atMost = vectorBytes({ parameters })
    // If each version changes just one fragment, the newest one held has most of the data.
    const similar = fragments === 1 ? undefined : await states.newestTheta()
    const name = { kind: 'theta', version } as const
    const hint = similar === undefined ? await deltaBase(name) : { deltaBase: similar }
    await states.takeTheta(version, await mesh.fetchLarge(name, donors, digest, { atMost, ...hint }))
  }
}
