// The head of a team fetches and checks its members' contributions, and encodes their weighted average.

import type { AssignmentId, Hash } from '../../base/ids.js'
import { SerialQueue } from '../../base/serial-queue.js'
import { sum } from '../../base/statistics.js'
import type { Vector } from '../../base/vectors.js'
import { sliceOf, type WritableVector } from '../../base/vectors.js'
import type { EffectOf, ReadyPart } from '../../protocol/core/events.js'
import type { Verdict } from '../../protocol/core/ledger/entries.js'
import type { Manifest, Part } from '../../protocol/core/ledger/manifest.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { codecNamed } from '../../protocol/vectors/codec.js'
import { cosine, Sketcher } from '../../protocol/vectors/sketch.js'
import type { Coded } from './coding.js'
import { decoded } from './contents.js'
import type { Dispatch } from './driver.js'
import { formatProblem, type PayloadFormat, payloadProblem } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { SwarmMesh } from './swarm-mesh.js'
import type { Work } from './work.js'
import type { World } from './world.js'

export interface AggregateParts {
  readonly mesh: Pick<SwarmMesh, 'fetch'>
  readonly format: PayloadFormat
  readonly compression: RunConfig['compression']
  readonly rounds: Pick<Work, 'payload' | 'coding'>
  readonly world: Pick<World, 'yieldToEventLoop'>
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

interface CheckedPart extends ReadyPart {
  readonly values: Vector
  readonly sketch?: Float32Array | null
}

/** The leader does not learn the norms of a site's parts, so the head has to leave out one that is far too large. */
const maxNormRatio = 10

/** A part that is wrong in itself. If it only differs from the head's, the head may be the one at fault. */
class InvalidPart extends Error {
  constructor(
    readonly assignment: AssignmentId,
    problem: string,
  ) {
    super(`${assignment}: ${problem}`)
  }
}

export class Aggregates {
  /** What encoding has lost of the averages that were applied. It is small, so it need not survive a restart. */
  #residual: Vector | null = null
  /** Room for that residual and the next. */
  readonly #memory: WritableVector[] = []
  #latest: { readonly assignment: AssignmentId; readonly coded: Coded } | null = null
  readonly #turns = new SerialQueue()

  constructor(private readonly parts: AggregateParts) {}

  make({ parts: team }: EffectOf<'aggregate'>): void {
    const { warn, dispatch } = this.parts
    const own = team[0].manifest
    const invalid: AssignmentId[] = []
    const leaveOut = (error: unknown) => {
      if (error instanceof InvalidPart && own.staysInSite) invalid.push(error.assignment)
      warn(`A contribution is left out of this cluster's average: ${reasonOf(error)}`)
      return []
    }
    void Promise.all(team.map((part) => this.#checked(part, own).catch(leaveOut)))
      .then((checked) => this.#turns.take(() => this.#average(checked.flat(), own)))
      .catch((error) => {
        warn(`Could not average this cluster's contributions: ${reasonOf(error)}`)
        return own
      })
      .then((manifest) =>
        dispatch({ type: 'aggregated', manifest: invalid.length > 0 ? { ...manifest, invalid } : manifest }),
      )
  }

  held(hash: Hash): Uint8Array | null {
    return this.#latest?.coded.cut.payload === hash ? this.#latest.coded.payload : null
  }

  forget(assignment: AssignmentId, outcome: Verdict['kind'] | null): void {
    if (this.#latest?.assignment !== assignment) return
    if (outcome === 'apply') this.#residual = this.#latest.coded.residual
    this.#latest = null
  }

  async #checked(part: ReadyPart, own: Manifest): Promise<CheckedPart> {
    const { mesh, format, rounds, world } = this.parts
    const { manifest, worker } = part
    const { assignment, base, payload: hash, bytes: atMost } = manifest
    const rejectIf = (problem: string | null) => {
      if (problem !== null) throw new InvalidPart(assignment, problem)
    }
    if (base !== own.base) throw new Error(`${assignment}: it starts from version ${base}`)
    rejectIf(formatProblem(manifest, format))
    const payload =
      rounds.payload(manifest) ?? (await mesh.fetch({ kind: 'payload', hash }, [worker], hash, { atMost }))
    const sketcher = format.isWatched ? new Sketcher(format.parameters) : undefined
    rejectIf(await payloadProblem(manifest, payload, format, world, sketcher))
    // Checked last, so that an invalid part is reported whatever its size.
    const usualNorm = own.norm * Math.max(1, manifest.steps / own.steps)
    if (own.staysInSite && manifest.norm > Math.max(maxNormRatio * usualNorm, part.allowedNorm))
      throw new Error(
        `${assignment}: it moves the parameters over ${maxNormRatio} times as far as this machine's own`,
      )
    const values = decoded(payload, format.parameters, codecNamed(format.codecs, manifest.codec))
    return { ...part, values, sketch: sketcher?.sketch() }
  }

  async #average(team: readonly CheckedPart[], own: Manifest): Promise<Manifest> {
    const {
      compression,
      format,
      rounds: { coding },
    } = this.parts
    if (team[0]?.manifest !== own || coding === undefined) return own
    const parts = team.map((part, i) => described(part, team[(i + 1) % team.length]))
    if (team.length === 1) return { ...own, parts }
    while (this.#memory.length < 2)
      this.#memory.push((await coding.newVector?.(format.parameters)) ?? new Float32Array(format.parameters))
    this.#latest = null
    const coded = await coding.code({
      gradient: weightedMean(team),
      residual: this.#residual,
      into: this.#memory.find((vector) => vector !== this.#residual),
      codec: own.codec,
      density: compression.density,
      feedback: compression.feedback,
    })
    this.#latest = { assignment: own.assignment, coded }
    return { ...own, ...coded.cut, norm: coded.norm, parts }
  }
}

function described({ manifest, waitedMs, sketch }: CheckedPart, next: CheckedPart): Part {
  const { assignment, steps, norm, speed, aheadMs, busyMs, loss } = manifest
  return {
    assignment,
    steps,
    norm,
    speed,
    loss,
    waitedMs,
    ...(aheadMs !== undefined && { aheadMs }),
    ...(busyMs !== undefined && { busyMs }),
    ...(sketch && next.sketch && { cosine: cosine(sketch, next.sketch) }),
  }
}

function weightedMean(team: readonly CheckedPart[]): Vector {
  const total = sum(team.map(({ weight }) => weight))
  return {
    length: team[0].values.length,
    async read(from, to) {
      const mean = new Float32Array(to - from)
      for (const { values, weight } of team) {
        const [slice, share] = [await sliceOf(values, from, to), weight / total]
        for (let i = 0; i < mean.length; i++) mean[i] += share * slice[i]
      }
      return mean
    },
  }
}
