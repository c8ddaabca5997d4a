// Carries out a worker's rounds.
//
// A round computes its starting parameters, trains, encodes the pseudo-gradient with error feedback, and saves the
// contribution. Only then is it reported to the core, so a restarted worker can always offer the same bytes again. The
// contribution is kept until its verdict is known.
//
// An aborted round is not reported and leaves the residual unchanged. An error in training or encoding fails only the
// round, but an error in saving stops the peer.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Hash, Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { Assignment, Verdict } from '../../protocol/core/ledger/entries.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { TokenFeed } from '../../protocol/inner/token-feed.js'
import type { WorkerRecord, WorkerRecords } from '../../protocol/inner/worker-record.js'
import { fragmentCount } from '../../protocol/outer/fragments.js'
import { type Round, RoundAborted, type RoundResult, type Trainer } from '../../protocol/ports/trainer.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { codecNamed, codecsOf } from '../../protocol/vectors/codec.js'
import type { Residual } from '../../protocol/vectors/error-feedback.js'
import { fragmentAt } from '../../protocol/vectors/fragments.js'
import type { MixingState } from '../../protocol/vectors/mixing.js'
import type { GradientEncoder } from './coding.js'
import type { Dispatch } from './driver.js'
import { inTurn } from './in-turn.js'
import type { JobWorld } from './jobs.js'
import { Overlap, type OverlappedResult, type OverlappingTrainer } from './overlap.js'
import { Positions, type UnmergedContribution } from './positions.js'
import { reasonOf } from './reason.js'
import { Residuals } from './residuals.js'
import type { StepExchange, StepExchanges } from './step-exchange.js'
import type { TimeTracker } from './usage.js'
import type { World } from './world.js'

type RestoredRecord = Pick<WorkerRecord, 'contributions' | 'residual'> &
  Partial<Pick<WorkerRecord, 'thetaEnd' | 'drift' | 'takenIn'>>

/** The part of a run's configuration that a worker's rounds depend on. */
export type RoundRules = Pick<RunConfig, 'compression' | 'fragments'> &
  Partial<Pick<RunConfig, 'data' | 'inner'>>

/** The cancellation state of a round, from its start until it has been reported. */
export interface Attempt {
  aborted: boolean
  /** Whether the round should end after its current step. Unlike an aborted round, it still contributes. */
  isCutShort?: boolean
  /** Whether this is a benchmark, which any real work aborts. */
  readonly isTrial?: true
}

interface PendingContribution {
  readonly manifest: Manifest
  readonly bytes: Uint8Array
  /** The residual before and after the contribution was encoded, or null if encoding was lossless. */
  readonly residual: Residual<Vector> | null
}

/** The starting parameters of a round. With mixing, also their drift and the contributions that were mixed in. */
interface Start {
  readonly position: Vector
  readonly drift: Float32Array | null
  readonly takenIn: readonly AssignmentId[]
}

/** An assignment, with the residual for its lookahead. */
type AssignedRound = Assignment & { readonly unsent: Promise<Vector | null> | null }

/** A round in progress. Its starting parameters are large, so they are retained only if mixing needs them. */
interface RunningRound {
  readonly result: Promise<OverlappedResult>
  readonly start: Start | { readonly drift: null }
}

/** A round gives up once it has waited this share of its deadline for a block, so that it is not taken for a failure. */
const dataWaitShare = 1 / 3

export interface RoundParts extends GradientEncoder {
  readonly trainer: Pick<Trainer, 'train' | 'abort' | 'cutShort'>
  readonly records: WorkerRecords
  readonly run: RoundRules
  /** Whether a GPU trains so many parameters that it should not wait while the host copies and encodes them. */
  readonly hasSlowHost?: boolean
  readonly time: TimeTracker
  readonly world: Pick<World, 'now'> & JobWorld
  readonly dispatch: Dispatch
  readonly fail: (error: unknown) => void
  /** Resolves once the data of a shard is available, in a tab, which downloads each when it needs it. */
  readonly ensureShard?: (shard: number) => Promise<void>
  /** The source of tokens, if the dataset is streamed. */
  readonly feed?: TokenFeed
  /** The exchanges of gradients in shared steps; absent if this worker never joins a team. */
  readonly exchanges?: StepExchanges
}

export class Rounds {
  /** The finished contributions that await their verdicts, oldest first. */
  readonly #pending = new Map<AssignmentId, PendingContribution>()
  /** The parameters and drift after the latest round. It is null before the first round, and without mixing. */
  #mixingState: MixingState | null = null
  /** The fragment of each of this worker's applied contributions that no finished round has mixed in yet. */
  readonly #appliedFragments = new Map<AssignmentId, number>()
  #attempt: Attempt = { aborted: true }
  /** Why the latest round failed; null if it succeeded. */
  #failure: Error | null = null
  /** Serializes encoding and verdicts, because each of them reads the residual that the previous one left. */
  readonly #queue = inTurn()
  /** Resolves once the latest result in the trainer's memory has been read; the next round overwrites it. */
  #resultRead: Promise<unknown> = Promise.resolve()

  /** The current exchange, while the steps are shared with a team. With overlap, it lasts until the next round begins. */
  #exchange: StepExchange | null = null

  readonly #positions: Positions
  readonly #residuals: Residuals
  readonly #overlap: Overlap

  constructor(private readonly parts: RoundParts) {
    this.#positions = new Positions(parts.world)
    this.#residuals = new Residuals(parts.world, parts, this.#pending)
    const trainer: OverlappingTrainer = {
      train: async (round, onStep) => {
        const [exchange, attempt] = [this.#exchange, this.#attempt]
        if (exchange?.hasToMeet) {
          await exchange.meet()
          if (attempt.aborted) throw new RoundAborted()
        }
        return parts.trainer.train(exchange?.joinedBy(round) ?? round, onStep)
      },
      cutShort: () => parts.trainer.cutShort?.(),
      hasStopped: () => this.#exchange?.goesOn === false,
    }
    this.#overlap = new Overlap(trainer, parts.time, parts.world, parts.hasSlowHost, parts.newVector)
  }

  /** Restores the pending contributions, the residual and the mixing state after a restart. */
  restore({ contributions, residual, thetaEnd, drift, takenIn }: RestoredRecord): void {
    for (const { manifest, payload: bytes, residual: change } of contributions) {
      this.#pending.set(manifest.assignment, { manifest, bytes, residual: change })
    }
    this.#residuals.current = residual
    if (thetaEnd && drift) this.#mixingState = { end: thetaEnd.theta, drift }
    if (takenIn !== undefined) this.#appliedFragments.set(takenIn.assignment, takenIn.fragment)
  }

  /**
   * Starts a round. Unless it is aborted, its outcome is dispatched as a `trained` or `training-failed` event.
   *
   * @param theta returns the parameters of the assignment's base version; undefined if it is no longer held
   * @param without the worker's own contributions that the version lacks, and from which the round continues
   * @param ofTeam the residual of the team's averages, which takes the place of the worker's own in the lookahead
   */
  train(
    assignment: Assignment,
    theta: () => Promise<Vector | undefined>,
    without: readonly AssignmentId[],
    codec: CodecName,
    ofTeam?: Promise<Vector | null>,
  ): void {
    const { stream, position, steps, deadlineMs } = assignment
    // The leader knows nothing of a site's own stream, and gets no bookmark of it.
    const order = stream ?? { readAheadTo: position + 2 * steps, scheduled: position }
    this.parts.feed?.begin(assignment, order, deadlineMs * dataWaitShare)
    const unsent =
      assignment.plan?.lookahead === undefined ? null : (ofTeam ?? this.#queue(() => this.#residuals.current))
    this.#run(this.#begin(), { ...assignment, unsent }, theta, without, codec).catch((error: Error) => {
      if (error instanceof RoundAborted) return
      this.#exchange?.close()
      this.#failure = error
      this.parts.dispatch({ type: 'training-failed', assignment: assignment.id, reason: reasonOf(error) })
    })
  }

  /** Takes steps only to time them. Rejects with RoundAborted if other work begins. */
  trial(round: Round): Promise<RoundResult> {
    const attempt: Attempt = { aborted: false, isTrial: true }
    this.#attempt = attempt
    const result = this.waitForTrainer().then(async () => {
      await this.parts.ensureShard?.(round.shard)
      if (attempt.aborted) throw new RoundAborted()
      return this.parts.trainer.train({ ...round, isTrial: true }, () => {})
    })
    this.#resultRead = result.catch(() => {})
    return result
  }

  /** Begins a piece of work that `abort` can cancel. A running benchmark is aborted first. */
  newAttempt(): Attempt {
    this.#exchange?.close()
    return this.#begin()
  }

  #begin(): Attempt {
    if (this.#attempt.isTrial) this.abort()
    this.parts.time.begin()
    this.#attempt = { aborted: false }
    return this.#attempt
  }

  get coding(): GradientEncoder {
    return this.parts
  }

  get failure(): Error | null {
    return this.#failure
  }

  abort(): void {
    this.#attempt.aborted = true
    this.#exchange?.close()
    void this.#overlap.discardStepsAhead()
    this.parts.trainer.abort()
  }

  /** Ends the current round after the step in progress. The round still contributes. */
  cutShort(): void {
    this.#attempt.isCutShort = true
    this.parts.trainer.cutShort?.()
  }

  payload({ assignment, payload }: Manifest): Uint8Array | null {
    const kept = this.#pending.get(assignment)
    return kept?.manifest.payload === payload ? kept.bytes : null
  }

  held(hash: Hash): Uint8Array | null {
    for (const { manifest, bytes } of this.#pending.values()) if (manifest.payload === hash) return bytes
    return null
  }

  /** Records a verdict and drops the contribution. If the verdict is unknown, the contribution counts as expired. */
  forget(assignment: AssignmentId, outcome: Verdict['kind'] | null): void {
    const kept = this.#pending.get(assignment)
    if (kept === undefined) return
    this.#pending.delete(assignment)
    const { fragment } = kept.manifest
    if (outcome === 'apply' && fragment !== undefined && this.#mixing > 0)
      this.#appliedFragments.set(assignment, fragment)
    const undone = outcome === 'apply' ? null : kept.residual
    if (undone !== null) this.#residuals.markRejected(undone)
    this.#queue(async () => {
      await this.parts.records.settle(assignment, outcome ?? 'expire')
      if (undone !== null) this.#residuals.markUndone(undone, await this.#residuals.without(undone))
    }).catch(this.parts.fail)
  }

  async #run(
    attempt: Attempt,
    assignment: AssignedRound,
    theta: () => Promise<Vector | undefined>,
    without: readonly AssignmentId[],
    codec: CodecName,
  ): Promise<void> {
    const beganAt = this.parts.world.now()
    const running = await this.#start(attempt, assignment, requireTheta(assignment.base, theta), without)
    if (running === null) return
    const result = { ...(await running.result), shared: this.#exchange?.end() }
    const finished = this.#queue(() =>
      this.#finish(attempt, assignment, running.start, result, codec, beganAt),
    )
    this.#resultRead = finished.catch(() => {})
    await finished
  }

  /** Retains the base version until the trainer has received it, because the round may have to wait for its data. */
  async #start(
    attempt: Attempt,
    assignment: AssignedRound,
    held: Promise<Vector>,
    without: readonly AssignmentId[],
  ): Promise<RunningRound | null> {
    const starting = this.startFrom(held, without)
    // This avoids an unhandled rejection before the promise is awaited. An error still fails the round.
    starting.catch(() => {})
    return whileKept(await held, async () => this.#startTrainer(attempt, assignment, await starting))
  }

  /** Starts training once the shard and the trainer are ready. Returns null if the round was aborted meanwhile. */
  async #startTrainer(
    attempt: Attempt,
    assignment: AssignedRound,
    start: Start,
  ): Promise<RunningRound | null> {
    const { id, shard, position, steps, plan, stream } = assignment
    await this.parts.ensureShard?.(shard)
    await this.#resultRead
    const unsent = await assignment.unsent
    const waitedMs = this.#exchange === null ? 0 : await this.#windUp(this.#exchange)
    if (attempt.aborted) return null
    this.#exchange = this.parts.exchanges?.open(assignment, waitedMs) ?? null
    const round = {
      theta: start.position,
      shard,
      position,
      steps,
      ...(plan !== undefined && { plan }),
      ...(unsent && { unsent }),
      waitedMs,
      ...(stream && { scheduled: stream.scheduled }),
    }
    const result = this.#overlap.train(round, attempt, ({ step, loss, ms, learningRate, gradientNorm }) => {
      // Repeat the request, because the first one may have reached the trainer before the round did.
      if (attempt.isCutShort) this.parts.trainer.cutShort?.()
      this.parts.dispatch({
        type: 'stepped',
        assignment: id,
        step,
        loss,
        ms,
        ...(gradientNorm !== undefined && { learningRate, gradientNorm }),
      })
    })
    return { result, start: start.drift === null ? { drift: null } : start }
  }

  /** Ends the steps ahead together with the team, and returns how long that took. */
  async #windUp(exchange: StepExchange): Promise<number> {
    const beganAt = this.parts.world.now()
    exchange.windUp()
    await this.#overlap.stepsAheadEnded()
    return this.parts.world.now() - beganAt
  }

  /** Resolves once the trainer's latest result has been read. Steps ahead are discarded. */
  async waitForTrainer(): Promise<void> {
    await this.#resultRead
    await this.#overlap.discardStepsAhead()
  }

  /**
   * Computes the parameters from which a round starts. With fragments, they include the unsent progress
   * in the residual.
   *
   * @param held the parameters of the base version
   * @param without this worker's pending contributions that the base version lacks, which are applied on top of it
   */
  async startFrom(held: Promise<Vector>, without: readonly AssignmentId[]): Promise<Start> {
    const { fragments } = this.parts.run
    // The contributions are selected before any await, so that they match the residual: earlier verdicts are already
    // queued, and later verdicts will be queued behind this computation.
    const own = without.flatMap((id) => this.#pending.get(id) ?? [])
    const unapplied = ({ length }: Vector) =>
      own.map(
        ({ manifest, bytes: payload, residual }): UnmergedContribution => ({
          ...{ payload, residual },
          ...this.#formatOf(manifest, length),
        }),
      )
    if (fragmentCount(this.parts.run) === 1 || fragments === undefined) {
      let position = await held
      for (const one of unapplied(position)) position = await this.#positions.applyContribution(position, one)
      return { position, drift: null, takenIn: [] }
    }
    // This avoids an unhandled rejection before the promise is awaited. An error still fails the round.
    held.catch(() => {})
    return this.#queue(async () => {
      const theta = await held
      const position = await this.#positions.continuedFrom(theta, this.#residuals.current, unapplied(theta))
      if (this.#mixing === 0) return { position, drift: null, takenIn: [] }
      const takenIn = [...this.#appliedFragments.keys()]
      const taken = new Set(this.#appliedFragments.values())
      const drift = await this.#positions.mixInPlace(position, this.#mixingState, taken, fragments)
      return { position, drift, takenIn }
    })
  }

  get #mixing(): number {
    return this.parts.run.fragments?.mixing ?? 0
  }

  #formatOf({ codec: name, fragment = 0 }: Pick<Manifest, 'codec' | 'fragment'>, parameters: number) {
    const codec = codecNamed(codecsOf(this.parts.run.compression), name)
    return { codec, fragment: fragmentAt(parameters, fragmentCount(this.parts.run), fragment) }
  }

  /** Encodes, saves and reports a trained round. The residual and the mixing state change only once it is saved. */
  async #finish(
    attempt: Attempt,
    assignment: Assignment,
    start: RunningRound['start'],
    result: OverlappedResult & Pick<Manifest, 'shared'>,
    codec: CodecName,
    beganAt: number,
  ) {
    const { id, base, fragment, head, team, stream } = assignment
    const trainedAt = this.parts.world.now()
    // An earlier contribution for the same assignment was never reported; this one replaces it.
    const before = await this.#residuals.without(this.#pending.get(id)?.residual ?? null)
    if (attempt.aborted) return
    const { gradient, steps, meanLoss: loss, trainMs, aheadMs, shared } = result
    // Steps ahead modify the optimizer state, so they can start before the save only if that state is not part of it.
    const continuesEarly = this.parts.hasSlowHost && this.parts.records.needsInner === false
    const inner = continuesEarly ? null : result.inner
    if (continuesEarly) this.#overlap.startStepsAhead(this.#queue(() => {}))
    const { density, feedback } = this.parts.run.compression
    const fragmentField = fragment === undefined ? {} : { fragment }
    const into = await this.#residuals.acquireBuffer(gradient.length, before)
    const {
      payload,
      chunkLayout,
      norm,
      signs,
      residual: after,
    } = await this.parts.encode({
      gradient,
      residual: before,
      into,
      codec,
      fragment: this.#formatOf({ codec, ...fragmentField }, gradient.length).fragment,
      density,
      feedback,
      needsSigns: shared !== undefined,
    })
    if (attempt.aborted) return
    const bookmark = this.parts.feed?.finish(assignment, steps)
    const manifest = {
      assignment: id,
      base,
      steps,
      codec,
      ...fragmentField,
      norm,
      speed: (steps * 1000) / trainMs,
      ...(aheadMs !== undefined && { aheadMs }),
      ...(shared && { shared }),
      ...(signs && { signs }),
      loss,
      ...(stream && bookmark && { bookmark }),
      ...chunkLayout,
      ...(this.parts.run.data?.at === 'home' &&
        (head ?? team) !== undefined && { staysInSite: true as const }),
    }
    const change = after === null ? null : { before: before ?? new Float32Array(after.length), after }
    const mixingState =
      start.drift === null
        ? null
        : { end: await this.#positions.endOf(start.position, gradient), drift: start.drift }
    const kept = {
      thetaEnd: mixingState?.end ?? null,
      ...(mixingState !== null && { drift: mixingState.drift }),
    }
    try {
      await this.parts.records.save({ contribution: { manifest, payload }, inner, residual: change, ...kept })
      // An aborted round is never reported and gets no verdict, so it is marked as expired here.
      if (attempt.aborted) return await this.parts.records.settle(id, 'expire')
    } catch (error) {
      return this.parts.fail(error)
    }
    this.#residuals.current = after
    this.#mixingState = mixingState
    if (start.drift !== null) for (const taken of start.takenIn) this.#appliedFragments.delete(taken)
    this.#pending.set(id, { manifest, bytes: payload, residual: change })
    this.#failure = null
    if (!continuesEarly) this.#overlap.startStepsAhead()
    const busyMs = Math.max(
      0,
      this.parts.world.now() -
        beganAt -
        trainMs +
        (aheadMs ?? 0) -
        (shared?.ms ?? 0) -
        (shared?.meetingMs ?? 0),
    )
    this.parts.dispatch({
      type: 'trained',
      contributingMs: this.parts.world.now() - trainedAt,
      manifest: this.parts.run.inner?.split ? { ...manifest, busyMs } : manifest,
    })
  }
}

/** Loads a version's parameters. @throws Error if this peer no longer holds the version */
export async function requireTheta(
  version: Version,
  theta: () => Promise<Vector | undefined>,
): Promise<Vector> {
  const values = await theta()
  if (values === undefined) throw new Error(`this peer no longer has version ${version}`)
  return values
}
