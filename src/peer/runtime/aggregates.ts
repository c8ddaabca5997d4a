// Averages a team's contributions on the team head, so that only one payload has to leave the cluster.
//
// The team head fetches and checks the part of each member, and encodes their weighted mean with error feedback. A part
// that is unavailable or invalid is left out with a warning. If averaging fails altogether, the team head reports its
// own contribution instead, so the core always gets an `aggregated` event.
//
// A member that has shared all its steps with the head has arrived where the head has. If its manifest confirms that, its
// part is not fetched.

import type { AssignmentId, Hash } from '../../base/ids.js'
import { sum } from '../../base/statistics.js'
import type { Vector, WritableVector } from '../../base/vectors.js'
import type { EffectOf, ReadyPart } from '../../protocol/core/events.js'
import type { Assignment, Verdict } from '../../protocol/core/ledger/entries.js'
import type { Manifest, Part } from '../../protocol/core/ledger/manifest.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { int4 } from '../../protocol/vectors/int4.js'
import { cosine, haveSameSigns } from '../../protocol/vectors/sketch.js'
import type { EncodedGradient } from './coding.js'
import { decodeLazily } from './contents.js'
import type { Dispatch } from './driver.js'
import { inTurn } from './in-turn.js'
import type { JobWorld } from './jobs.js'
import { checkPayload, formatProblem, type PayloadFormat } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { Rounds } from './rounds.js'

export interface AggregateParts {
  readonly mesh: Pick<Mesh, 'fetch'>
  readonly format: PayloadFormat
  readonly compression: RunConfig['compression']
  readonly rounds: Pick<Rounds, 'payload' | 'coding'>
  readonly world: JobWorld
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

interface CheckedPart extends ReadyPart {
  /** Null if the team head's own part stands for it. */
  readonly payload: Uint8Array | null
  readonly sketch?: Float32Array | null
}

/**
 * In a site, the team head drops a part whose norm is over this many times its own, unless the learning rates allow
 * that norm. The leader cannot check this, because it does not learn the norms of a site's parts.
 */
const maxNormRatio = 10

/**
 * The error for a malformed part, which is certainly its sender's fault. A part that merely disagrees with the team
 * head's own gets a plain error, because the team head may be the faulty machine.
 */
class InvalidPart extends Error {
  constructor(
    readonly assignment: AssignmentId,
    problem: string,
  ) {
    super(`${assignment}: ${problem}`)
  }
}

export class Aggregates {
  /** The compression error of the applied averages. It is small, so it need not survive a restart. */
  #residual: Vector | null = null
  /** Two buffers, which alternate between the current residual and the next. */
  readonly #residualBuffers: WritableVector[] = []
  /** The average that awaits its verdict. Its residual replaces `#residual` only if it is applied. */
  #latest: { readonly assignment: AssignmentId; readonly coded: EncodedGradient } | null = null
  /** The latest residual as the team's members get it, once one has asked for it. */
  #encodedResidual: Promise<Uint8Array | null> | null = null
  readonly #queue = inTurn()

  constructor(private readonly parts: AggregateParts) {}

  /** Averages the parts of a team. The first part must be this peer's own. */
  make({ parts: team, codec }: EffectOf<'aggregate'>): void {
    const { warn, dispatch } = this.parts
    const own = team[0].manifest
    const invalid: AssignmentId[] = []
    const leaveOut = (error: unknown) => {
      if (error instanceof InvalidPart && own.staysInSite) invalid.push(error.assignment)
      warn(`A contribution is left out of this cluster's average: ${reasonOf(error)}`)
      return []
    }
    void Promise.all(team.map((part) => this.#fetchAndCheck(part, own).catch(leaveOut)))
      .then((checked) => this.#queue(() => this.#average(checked.flat(), own, codec)))
      .catch((error) => {
        warn(`Could not average this cluster's contributions: ${reasonOf(error)}`)
        return own
      })
      .then(({ signs: _, ...manifest }) =>
        dispatch({ type: 'aggregated', manifest: invalid.length > 0 ? { ...manifest, invalid } : manifest }),
      )
  }

  held(hash: Hash): Uint8Array | null {
    return this.#latest?.coded.chunkLayout.payload === hash ? this.#latest.coded.payload : null
  }

  /** The residual in four bits. It assumes that the latest average is applied, as a member may hear of that first. */
  encodedResidual(): Promise<Uint8Array | null> {
    const { compression, rounds } = this.parts
    this.#encodedResidual ??= this.#queue(async () => {
      const gradient = this.#latest?.coded.residual ?? this.#residual
      const request = { residual: null, into: null, codec: int4.name, density: compression.density }
      return gradient && (await rounds.coding.encode({ ...request, gradient })).payload
    })
    return this.#encodedResidual
  }

  /**
   * The team head's residual, for the lookahead of a round; undefined unless the round has both a team and a lookahead.
   * A head that has not averaged anything yet has none, and one that is lost takes it along.
   */
  residualFor({ plan, head, team }: Assignment): Promise<Vector | null> | undefined {
    if (plan?.lookahead === undefined || (head ?? team) === undefined) return undefined
    const { mesh, format } = this.parts
    const atMost = int4.encodedBytes(format.parameters)
    const encoded =
      head === undefined ? this.encodedResidual() : mesh.fetch({ kind: 'residual' }, [head], null, { atMost })
    return encoded.then(
      (bytes) => (bytes?.length === atMost ? decodeLazily(bytes, format.parameters, int4) : null),
      () => null,
    )
  }

  forget(assignment: AssignmentId, outcome: Verdict['kind'] | null): void {
    if (this.#latest?.assignment !== assignment) return
    if (outcome === 'apply') this.#residual = this.#latest.coded.residual
    this.#latest = null
  }

  async #fetchAndCheck(part: ReadyPart, own: Manifest): Promise<CheckedPart> {
    const { mesh, format, rounds, world } = this.parts
    const { manifest, worker } = part
    const { assignment, base, payload: hash, bytes: atMost } = manifest
    const rejectIf = (problem: string | null) => {
      if (problem !== null) throw new InvalidPart(assignment, problem)
    }
    if (base !== own.base) throw new Error(`${assignment}: it starts from version ${base}`)
    rejectIf(formatProblem(manifest, format))
    if (manifest !== own && haveMovedAlike(manifest, own)) return { ...part, payload: null }
    const payload =
      rounds.payload(manifest) ?? (await mesh.fetch({ kind: 'payload', hash }, [worker], hash, { atMost }))
    const { problem, sketch } = await checkPayload(manifest, payload, format, world)
    rejectIf(problem)
    // The norm is checked last, so that a malformed part is reported as invalid whatever its norm.
    const expectedNorm = own.norm * Math.max(1, manifest.steps / own.steps)
    if (own.staysInSite && manifest.norm > Math.max(maxNormRatio * expectedNorm, part.allowedNorm))
      throw new Error(
        `${assignment}: it moves the parameters over ${maxNormRatio} times as far as this machine's own`,
      )
    return { ...part, payload, sketch }
  }

  async #average(team: readonly CheckedPart[], own: Manifest, codec = own.codec): Promise<Manifest> {
    const { compression, format } = this.parts
    const { coding } = this.parts.rounds
    if (team[0]?.manifest !== own) return own
    const sketches = team.map(({ payload, sketch }) => (payload === null ? team[0].sketch : sketch))
    const parts = team.map((part, i) => summarizePart(part, sketches[i], sketches[(i + 1) % team.length]))
    const fetched = team.filter(({ payload }) => payload !== null)
    if (team.length === 1 || (fetched.length === 1 && codec === own.codec)) return { ...own, parts }
    const total = sum(team.map(({ weight }) => weight))
    const others = sum(fetched.slice(1).map(({ weight }) => weight))
    const terms = fetched.map(({ payload, manifest, weight }, i) => ({
      ...{ payload: payload!, codec: manifest.codec },
      weight: (i === 0 ? total - others : weight) / total,
    }))
    while (this.#residualBuffers.length < 2)
      this.#residualBuffers.push(
        (await coding.newVector?.(format.parameters)) ?? new Float32Array(format.parameters),
      )
    this.#latest = null
    const coded = await coding.encode({
      gradient: { length: format.parameters, terms },
      residual: this.#residual,
      into: this.#residualBuffers.find((vector) => vector !== this.#residual),
      codec,
      density: compression.density,
      feedback: compression.feedback,
    })
    this.#latest = { assignment: own.assignment, coded }
    this.#encodedResidual = null
    return { ...own, ...coded.chunkLayout, codec, norm: coded.norm, parts }
  }
}

/** Summarizes a part for the manifest, including its cosine similarity with the next part if both have sketches. */
function summarizePart(
  { manifest, waitedMs }: CheckedPart,
  sketch: CheckedPart['sketch'],
  next: typeof sketch,
): Part {
  const { assignment, steps, norm, speed, aheadMs, busyMs, shared, loss, bookmark } = manifest
  return {
    assignment,
    steps,
    norm,
    speed,
    loss,
    waitedMs,
    ...(aheadMs !== undefined && { aheadMs }),
    ...(busyMs !== undefined && { busyMs }),
    ...(shared && { shared }),
    ...(bookmark && { bookmark }),
    ...(sketch && next && { cosine: cosine(sketch, next) }),
  }
}

/** Members that have shared their steps differ by rounding, and by the moments and residuals that they began with. */
const haveMovedAlike = (a: Manifest, b: Manifest): boolean =>
  haveSameSigns(a.signs, b.signs) && Math.abs(a.norm - b.norm) <= 0.05 * b.norm
