// Averages a team's gradients over the peers' own connections.
//
// The gradient is cut into pieces, and each member averages its share of them: it gets those pieces from all the others,
// and sends their mean back (reduce-scatter and all-gather). So a machine transfers under twice the gradient in each
// direction, however large the team is. All members get the same bits, and therefore make the same update.

import type { AssignmentId, PeerId } from '../../base/ids.js'
import type { Vector } from '../../base/vectors.js'
import type { StepGradient } from '../../protocol/ports/trainer.js'
import { bf16 } from '../../protocol/vectors/bf16.js'
import { judgeNorms, type MemberPiece } from '../../protocol/vectors/jobs/averaging.js'
import { maxPieceValues, type StepMessage } from '../../protocol/wire/shared-steps.js'
import { type JobWorld, runJob } from './jobs.js'

type Piece = Extract<StepMessage, { type: 'gradient' | 'mean' }>

interface PieceParts {
  readonly team: AssignmentId
  readonly members: readonly PeerId[]
  readonly self: PeerId
  readonly world: JobWorld
  readonly clip: number
  /** Receives the places of corrupt members, and the agreement of all members in each step. */
  readonly observed: { readonly corrupt: Set<number>; readonly cosines: number[][] }
  /** Whether the exchange of the current step can still succeed. */
  isOn(): boolean
  /** Also resolves once it cannot. */
  until(isMet: () => boolean): Promise<void>
  send(to: PeerId, message: Piece): void
}

export class PieceExchange {
  /** Has to be set before the first pieces arrive. */
  parameters = 0
  /** The pieces of this step and the next that have arrived, by `keyOf`. */
  readonly #inbox = new Map<string, Piece>()
  #step = 0
  /** The norms of the members' gradients in the latest step. */
  #norms: readonly number[] = []

  constructor(private readonly parts: PieceParts) {}

  /** Replaces the gradient with the team's mean. Resolves to whether any member's time is up. */
  async average(gradient: StepGradient<Vector>, step: number, isLast: boolean): Promise<boolean> {
    this.#step = step
    const [, heard] = await Promise.all([this.#scatter(gradient, isLast), this.#reduce(gradient)])
    await this.#collect(gradient.values, heard.limit)
    return isLast || heard.isLast
  }

  /** @param done the number of complete exchanges */
  hear(from: PeerId, piece: Piece, done: number): void {
    if (this.#expects(from, piece, done)) this.#inbox.set(keyOf(piece, from), piece)
  }

  clear(): void {
    this.#inbox.clear()
  }

  /** Limits the inbox to what two steps need. */
  #expects(from: PeerId, { type, step, piece, values }: Piece, done: number): boolean {
    const { start, end, owner } = this.#pieceAt(piece)
    return (
      (step === done + 1 || step === done + 2) &&
      piece < this.#pieces &&
      owner === (type === 'mean' ? from : this.parts.self) &&
      values.length === bf16.encodedBytes(end - start)
    )
  }

  /** Every member has the same number of pieces, and at least one, so it hears from everybody in each step. */
  get #pieces(): number {
    const { length } = this.parts.members
    return length * Math.ceil(this.parameters / length / maxPieceValues)
  }

  #pieceAt(piece: number) {
    const [start, end] = [piece, piece + 1].map((at) => Math.floor((at * this.parameters) / this.#pieces))
    return { start, end, owner: this.parts.members[piece % this.parts.members.length] }
  }

  /** The pieces that other members average. */
  get #theirs() {
    const all = Array.from({ length: this.#pieces }, (_, piece) => ({ piece, ...this.#pieceAt(piece) }))
    return all.filter(({ owner }) => owner !== this.parts.self)
  }

  /** Sends the other members the pieces that they average. */
  async #scatter({ values, norm, targets }: StepGradient<Vector>, isLast: boolean): Promise<void> {
    const [team, step] = [this.parts.team, this.#step]
    for (const { piece, start, end, owner } of this.#theirs) {
      if (!this.parts.isOn()) return
      const bytes = await runJob(this.parts.world, 'encodePiece', { gradient: values, start, end })
      this.parts.send(owner, { type: 'gradient', team, step, piece, values: bytes, norm, targets, isLast })
    }
  }

  /** Replaces the pieces that the other members have averaged. @param limit the largest plausible norm */
  async #collect(gradient: Vector, limit: number): Promise<void> {
    for (const { piece, start, end, owner } of this.#theirs) {
      const got = await this.#take({ type: 'mean', step: this.#step, piece }, owner)
      if (got === null) return
      if (!(await runJob(this.parts.world, 'takeMean', { gradient, start, end, bytes: got.values, limit })))
        this.parts.observed.corrupt.add(this.parts.members.indexOf(owner))
    }
  }

  /** Averages this member's pieces, and sends them to the others. Returns the largest plausible norm, and whether anybody's time is up. */
  async #reduce(own: StepGradient<Vector>): Promise<{ limit: number; isLast: boolean }> {
    const { self, world, clip, observed } = this.parts
    const [team, step, place] = [this.parts.team, this.#step, this.parts.members.indexOf(self)]
    const [heard, before] = [{ limit: 0, isLast: false }, this.#norms]
    for (let piece = place; piece < this.#pieces; piece += this.parts.members.length) {
      const { start, end } = this.#pieceAt(piece)
      const members: MemberPiece[] = []
      for (const id of this.parts.members) {
        const got = id === self ? undefined : await this.#take({ type: 'gradient', step, piece }, id)
        if (got === null) return heard
        heard.isLast ||= got?.isLast === true
        const { norm, targets } = got ?? own
        members.push({ norm, targets, bytes: got?.values ?? null })
      }
      const { limit, plausible, excused } = judgeNorms(members, before, clip)
      this.#norms = members.map(({ norm }) => norm)
      heard.limit = limit
      const { bytes, corrupt, cosines } = await runJob(world, 'averagePiece', {
        ...{ gradient: own.values, start, end, members, plausible },
        measuresAgreement: piece === place,
      })
      for (const member of corrupt) if (!excused.includes(member)) observed.corrupt.add(member)
      if (cosines !== null) observed.cosines.push(cosines)
      for (const id of this.parts.members)
        if (id !== self) this.parts.send(id, { type: 'mean', team, step, piece, values: bytes })
    }
    return heard
  }

  /** Waits for a piece. Returns null if the exchange ends first. */
  async #take<Type extends Piece['type']>(
    name: PieceName<Type>,
    from: PeerId,
  ): Promise<Extract<Piece, { type: Type }> | null> {
    const key = keyOf(name, from)
    await this.parts.until(() => this.#inbox.has(key))
    const piece = this.#inbox.get(key)
    this.#inbox.delete(key)
    return this.parts.isOn() ? (piece as Extract<Piece, { type: Type }>) : null
  }
}

type PieceName<Type = Piece['type']> = Pick<Piece, 'step' | 'piece'> & { readonly type: Type }

const keyOf = ({ type, step, piece }: PieceName, from: PeerId): string => `${type} ${step} ${piece} ${from}`
