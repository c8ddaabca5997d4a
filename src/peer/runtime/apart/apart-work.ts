// Carries out training without a leader, and the merge of its result into the run.
//
// There is no outer step without a leader, so each round continues from the parameters at which the previous round
// ended, possibly averaged with another peer's. Once there is a leader again, the worker evaluates the run's model, its
// own, their average and the sum of both updates. It contributes the difference between the run's model and the chosen
// candidate, or declines the merge if the run's model is chosen.

import type { AssignmentId, Hash } from '../../../base/ids.js'
import { type Vector, wholeOf } from '../../../base/vectors.js'
import type { EffectOf } from '../../../protocol/core/events.js'
import type { Manifest } from '../../../protocol/core/ledger/manifest.js'
import type { PeerSetup } from '../../../protocol/core/state.js'
import type { ApartRecords } from '../../../protocol/inner/apart-records.js'
import { mergeBatches, mergeChoice, mergeRuleOf, mixBatches } from '../../../protocol/outer/apart.js'
import type { Mesh } from '../../../protocol/ports/mesh.js'
import { RoundAborted, type Trainer } from '../../../protocol/ports/trainer.js'
import { hasHeldOut } from '../../../protocol/swarmfile/data-schema.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import { firstNonFinite } from '../../../protocol/vectors/vector.js'
import type { EncodedGradient } from '../coding.js'
import type { Dispatch } from '../driver.js'
import { Positions } from '../positions.js'
import { reasonOf } from '../reason.js'
import { type Attempt, type RoundParts, type Rounds, requireTheta } from '../rounds.js'
import { ModelCopies } from './model-copies.js'

export interface ApartParts
  extends Pick<RoundParts, 'encode' | 'time' | 'world' | 'fail' | 'ensureShard' | 'feed'> {
  readonly setup: Pick<PeerSetup, 'run' | 'parameters'>
  readonly trainer: Pick<Trainer, 'train'> & {
    evaluate(theta: Float32Array, batches: number): Promise<{ readonly loss: number }>
  }
  /** The regular rounds, which use the same trainer. */
  readonly rounds: Pick<Rounds, 'newAttempt' | 'startFrom' | 'waitForTrainer'>
  readonly records: ApartRecords
  readonly mesh: Pick<Mesh, 'fetch'>
  readonly dispatch: Dispatch
}

type LoadTheta = () => Promise<Vector | undefined>

export class ApartWork {
  /** The parameters at which training without a leader began. They are not stored, so they are null after a restart. */
  #origin: Float32Array | null = null
  /** The parameters after the latest round, or null if this process has not finished a round without a leader. */
  #position: Float32Array | null = null
  /** The merge that awaits its verdict. It need not be durable, because it can be computed again. */
  #pendingMerge: { readonly manifest: Manifest; readonly payload: Uint8Array } | null = null
  readonly #positions: Positions
  readonly #copies: ModelCopies

  constructor(private readonly parts: ApartParts) {
    this.#positions = new Positions(parts.world)
    this.#copies = new ModelCopies(parts.mesh, this.#positions, parts.setup.parameters)
  }

  /** @param theta returns the parameters of the version at which the worker lost its leader */
  train(effect: EffectOf<'train-apart'>, theta: LoadTheta): void {
    const attempt = this.parts.rounds.newAttempt()
    this.#copies.keep(effect.keep)
    this.#train(attempt, effect, theta).catch((error: unknown) => {
      if (!attempt.aborted && !(error instanceof RoundAborted))
        this.parts.dispatch({ type: 'apart-failed', reason: reasonOf(error) })
    })
  }

  fetchCopy({ hash, from }: EffectOf<'fetch-copy'>): void {
    const done = (problem: string | null) => this.parts.dispatch({ type: 'copy-fetched', hash, problem })
    this.#copies.fetch(hash, from).then(
      (isWanted) => isWanted && done(null),
      (error: unknown) => done(reasonOf(error)),
    )
  }

  /** @param theta returns the parameters of the assignment's base version */
  merge(effect: EffectOf<'merge-apart'>, theta: LoadTheta): void {
    const attempt = this.parts.rounds.newAttempt()
    this.#copies.keep([])
    this.#merge(attempt, effect, theta).catch((error: unknown) => {
      if (attempt.aborted) return
      this.parts.dispatch({
        type: 'training-failed',
        assignment: effect.assignment.id,
        reason: reasonOf(error),
      })
    })
  }

  /** Returns the payload of the pending merge or of a model copy, for peers that fetch it. */
  held(hash: Hash): Uint8Array | null {
    return this.#pendingMerge?.manifest.payload === hash
      ? this.#pendingMerge.payload
      : this.#copies.held(hash)
  }

  settle(assignment: AssignmentId): void {
    if (this.#pendingMerge?.manifest.assignment === assignment) this.#pendingMerge = null
  }

  forget(): void {
    this.#origin = null
    this.#position = null
    this.#copies.keep([])
    this.parts.records.forget().catch(this.parts.fail)
  }

  async #train(attempt: Attempt, effect: EffectOf<'train-apart'>, theta: LoadTheta): Promise<void> {
    const { trainer, rounds, time, dispatch, ensureShard, records, setup } = this.parts
    const { from, mix } = effect
    const round = this.parts.feed?.continued(effect.round, effect.trained.steps, effect.place) ?? effect.round
    const origin =
      from && (await wholeOf((await rounds.startFrom(requireTheta(from.base, theta), from.without)).position))
    let position = origin ?? (await this.#currentPosition())
    await ensureShard?.(round.shard)
    await rounds.waitForTrainer()
    if (mix !== null && !attempt.aborted)
      position = await this.#copies.mixed(position, mix, (model) =>
        // A site's validation set would always favour its own model, so all finite models count as equally good.
        isPrivate(setup.run) ? this.#zeroIfFinite(model) : this.#loss(attempt, model, mixBatches(setup.run)),
      )
    if (attempt.aborted) return
    const result = await trainer.train({ ...round, theta: position }, (report) => time.stepped(report))
    time.roundDone(result.emulatedMs)
    const end = await this.#positions.endOf(position, result.gradient)
    if (attempt.aborted) return
    const bad = firstNonFinite(end)
    if (bad >= 0) throw new Error(`parameter ${bad} has become ${end[bad]}`)
    const copy = effect.copy ? await this.#encodeLossless(end) : null
    if (attempt.aborted) return
    this.#origin = origin ?? this.#origin
    this.#position = end
    const trained = {
      ...effect.trained,
      steps: effect.trained.steps + result.steps,
      rounds: effect.trained.rounds + 1,
    }
    await records.keep(end, trained)
    if (attempt.aborted) return
    if (copy !== null) this.#copies.add(copy.chunkLayout.payload, copy.payload)
    dispatch({
      type: 'trained-apart',
      trained,
      loss: result.meanLoss,
      copy: copy?.chunkLayout.payload ?? null,
    })
  }

  async #merge(attempt: Attempt, effect: EffectOf<'merge-apart'>, held: LoadTheta): Promise<void> {
    const { rounds, dispatch, setup } = this.parts
    const { id: assignment, base } = effect.assignment
    const theta = await wholeOf(await requireTheta(base, held))
    const own = await this.#currentPosition()
    await rounds.waitForTrainer()
    const origin = effect.isNew ? this.#origin : null
    // The candidates are computed on demand, so that only one of them takes extra memory at a time.
    const models = {
      run: async () => theta,
      branch: async () => own,
      average: () => this.#positions.addScaledDifference(theta, effect.weight, theta, own),
      sum: () => this.#positions.addScaledDifference(theta, 1, origin ?? own, own),
    }
    const lossOf = async (name: keyof typeof models) =>
      this.#loss(attempt, await models[name](), mergeBatches(setup.run))
    const losses = {
      run: await lossOf('run'),
      branch: await lossOf('branch'),
      average: await lossOf('average'),
      sum: origin === null ? Number.POSITIVE_INFINITY : await lossOf('sum'),
    }
    const choice = mergeChoice(mergeRuleOf(setup.run), losses, effect.isEnding)
    if (!Number.isFinite(losses.run + losses[choice])) throw new Error('the validation loss is not finite')
    const measured = { choice, ...(hasHeldOut(setup.run) && { before: losses.run, after: losses[choice] }) }
    if (attempt.aborted) return
    if (choice === 'run') return dispatch({ type: 'merge-declined', assignment, measured })
    const { payload, chunkLayout, norm } = await this.#encodeLossless(
      await this.#positions.endOf(theta, await models[choice]()),
    )
    if (attempt.aborted) return
    const manifest: Manifest = {
      assignment,
      base,
      steps: 0,
      codec: 'fp32',
      norm,
      speed: effect.speed,
      loss: losses[choice],
      ...chunkLayout,
      apart: { ...effect.apart, measured },
    }
    this.#pendingMerge = { manifest, payload }
    dispatch({ type: 'trained', manifest })
  }

  async #currentPosition(): Promise<Float32Array> {
    return this.#position ?? this.parts.records.position()
  }

  async #zeroIfFinite(theta: Float32Array): Promise<number> {
    return firstNonFinite(theta) < 0 ? 0 : Number.POSITIVE_INFINITY
  }

  /** Returns the validation loss, or infinity for a diverged model. Without a validation set, finite models score 0. */
  async #loss(attempt: Attempt, theta: Float32Array, batches: number): Promise<number> {
    if (attempt.aborted) throw new RoundAborted()
    if (firstNonFinite(theta) >= 0) return Number.POSITIVE_INFINITY
    if (!hasHeldOut(this.parts.setup.run)) return 0
    const { loss } = await this.parts.trainer.evaluate(theta, batches)
    return Number.isFinite(loss) ? loss : Number.POSITIVE_INFINITY
  }

  /** Encodes without compression. A lossy codec relies on later rounds to correct its error, and none follow here. */
  #encodeLossless(values: Float32Array): Promise<EncodedGradient> {
    return this.parts.encode({ gradient: values, residual: null, codec: 'fp32', density: 1 })
  }
}
