// Averages the gradients of a team in every step of a round, so that its machines train one model.
//
// The gradients pass through the peers in pieces, unless the engines have formed a group and add them up themselves.
// Then only the figures of each step come here.
//
// Nothing here is needed for the round to succeed. If a member is late or gone, the exchange ends for everybody. Each
// finishes the round with its own gradients, and the team head averages the results, as it does in any round.

import type { AssignmentId, PeerId } from '../../base/ids.js'
import { mean } from '../../base/statistics.js'
import type { Assignment } from '../../protocol/core/ledger/entries.js'
import { shouldContinue } from '../../protocol/inner/round-plan.js'
import type {
  GroupBackend,
  GroupSum,
  GroupTurn,
  JudgeStep,
  StoreEntries,
} from '../../protocol/ports/group.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { AverageGradient, Round } from '../../protocol/ports/trainer.js'
import { judgeNorms } from '../../protocol/vectors/jobs/averaging.js'
import type { GroupOffer, Sharing, SharingReport, StepMessage } from '../../protocol/wire/shared-steps.js'
import { PieceExchange } from './piece-exchange.js'
import type { TeamGroups } from './team-groups.js'
import type { World } from './world.js'

export interface ExchangeParts {
  readonly mesh: Pick<Mesh, 'self' | 'steps' | 'call'>
  readonly world: Pick<World, 'now' | 'later' | 'yieldToEventLoop'>
  /** The norm to which the optimizer clips a gradient. */
  readonly clip: number
  /** Whether this machine has the memory for the exchange. It is not asked again once it has. */
  readonly hasRoom?: () => boolean
  /** In a federated run, whether a peer's certificates show that it belongs to this site. The leader's word does not count. */
  readonly isOfSite?: (peer: PeerId) => boolean
  /** Absent unless its owner has started this machine together with others. */
  readonly groups?: TeamGroups
}

type Signal = Extract<StepMessage, { type: 'offer' | 'ready' | 'leave' }>

/** A group has to form within half of the round's deadline, but never gets more than this. */
const maxMeetingMs = 120_000

/** Opens the exchange of each round, and routes messages to it. */
export class StepExchanges {
  /** The latest signal of each peer, as it may arrive before this peer has begun the round. */
  readonly #signals = new Map<PeerId, Signal>()
  #current: StepExchange | null = null
  #hasRoom = false

  constructor(private readonly parts: ExchangeParts) {
    parts.mesh.steps.listen((from, message) => {
      if (!('values' in message) && message.type !== 'entry') this.#signals.set(from, message)
      this.#current?.hear(from, message)
    })
  }

  /** Returns null if the round's steps are not shared. @param waitedMs how much of its time the round has used already */
  open(round: Assignment, waitedMs = 0): StepExchange | null {
    this.#current?.close()
    this.#current = null
    if (round.sharing === undefined) return null
    this.#hasRoom ||= this.parts.hasRoom?.() ?? true
    this.#current = new StepExchange(round, round.sharing, this.parts, this.#hasRoom, waitedMs)
    for (const [from, signal] of this.#signals) this.#current.hear(from, signal)
    return this.#current
  }
}

export class StepExchange {
  readonly #team: AssignmentId
  readonly #members: readonly PeerId[]
  readonly #others: readonly PeerId[]
  readonly #beganAt: number
  readonly #pieces: PieceExchange
  readonly #ready = new Set<PeerId>()
  readonly #offers = new Map<PeerId, GroupOffer | undefined>()
  /** What the other members' ranks have put in their stores, until the engine gets it. */
  #entries: Record<string, string> = {}
  #staysOnDevice = false
  #meetingMs = 0
  #isBlocked = false
  /** Set once the engines have formed a group. */
  #backend?: GroupBackend
  /** When the trainer began its latest step in that group, and how long the one before took. */
  #pace = { at: 0, stepMs: 0 }
  /** Drops the messages that are still queued when the exchange breaks. */
  readonly #broken = new AbortController()
  readonly #waiting: (() => void)[] = []
  /** The norms of the members' gradients in the group's latest step. */
  #norms: readonly number[] = []
  /** The current step, the number of complete exchanges, and the last step in which everybody takes part. */
  #step = 0
  #done = 0
  #lastStep = Number.POSITIVE_INFINITY
  #hasLeft = false
  /** Whether the round is over. With overlap, the team goes on sharing the steps ahead. */
  #hasEnded = false
  #isWindingUp = false
  readonly #observed = { steps: 0, ms: 0, corrupt: new Set<number>(), cosines: [] as number[][] }

  constructor(
    private readonly round: Assignment,
    private readonly sharing: Sharing,
    private readonly parts: ExchangeParts,
    private readonly hasRoom: boolean,
    waitedMs: number,
  ) {
    this.#team = sharing.team
    this.#members = sharing.members.map(({ id }) => id)
    this.#others = this.#members.filter((id) => id !== parts.mesh.self)
    this.#beganAt = parts.world.now() - waitedMs
    this.#pieces = new PieceExchange({
      ...{ team: this.#team, members: this.#members, self: parts.mesh.self, observed: this.#observed },
      ...{ world: parts.world, clip: parts.clip },
      isOn: () => this.#isOn,
      until: (isMet) => this.#until(isMet),
      send: (to, message) => this.#send(to, message),
    })
    for (const { id, addresses } of sharing.members)
      if (addresses !== undefined) parts.mesh.call(id, addresses)
    if (!hasRoom) this.close()
  }

  /** Whether `meet` has to be called before the first step. */
  get hasToMeet(): boolean {
    return this.sharing.mayGroup === true && this.hasRoom && !this.#offers.has(this.parts.mesh.self)
  }

  /** Forms a group with the other members, if they all can. Otherwise their gradients pass through the peers. */
  async meet(): Promise<void> {
    const [{ mesh, groups, isOfSite = () => true }, team] = [this.parts, this.#team]
    const offer = this.#others.every(isOfSite) ? groups?.offerTo(this.#members) : undefined
    this.#offers.set(mesh.self, offer)
    if (this.goesOn)
      for (const id of this.#others) this.#send(id, { type: 'offer', team, ...(offer && { offer }) })
    await this.#within(this.sharing.startMs, () =>
      this.#until(() => !this.goesOn || this.#offers.size === this.#members.length),
    )
    const offers = new Map(this.#members.map((id) => [id, this.#offers.get(id)]))
    // If a member is missing, the others take their own steps, for which no gradient has to leave its device.
    this.#staysOnDevice = groups !== undefined && (!this.goesOn || groups.accepts(offers))
    if (!this.#staysOnDevice) return
    if (this.goesOn && groups!.isFormedFor(offers)) {
      this.#backend = offer!.backend
      return
    }
    const relay = (own: StoreEntries) => {
      for (const [key, value] of Object.entries(own))
        for (const id of this.#others) this.#send(id, { type: 'entry', team, key, value })
      const heard = this.#entries
      this.#entries = {}
      return this.goesOn ? heard : null
    }
    const limitMs = Math.min(maxMeetingMs, this.round.deadlineMs / 2)
    if (this.goesOn && (await groups!.form({ team, offers, limitMs, relay }))) this.#backend = offer!.backend
    else this.#break()
    this.#isBlocked = offer !== undefined && groups!.isBlockedFor(this.#members)
    this.#meetingMs = this.parts.world.now() - this.#beganAt
  }

  /** Makes a trainer's round share its steps. The team then decides when the time is up, instead of the trainer. */
  joinedBy(round: Round): Round {
    if (!this.hasRoom) return round
    const untimed = { ...round, plan: round.plan && { ...round.plan, forMs: undefined } }
    return this.#staysOnDevice
      ? { ...untimed, group: { first: this.#turn(this.sharing.startMs), judge: this.#judge } }
      : { ...untimed, average: this.#average }
  }

  /** Members decide before an exchange whether their time is up, so that all of them stop after the same step. */
  #isDue(step: number, endsAt: number): boolean {
    return this.#hasEnded ? this.#isWindingUp : !shouldContinue(this.round, step, endsAt - this.#beganAt)
  }

  /** @param waitMs counts from the end of the own step, which takes under half of the usual wait */
  #turn(waitMs: number): GroupTurn | null {
    const at = this.parts.world.now()
    this.#pace.at = at
    const seconds = (waitMs + this.sharing.waitMs / 2) / 1000
    return this.goesOn ? { seconds, isLast: this.#isDue(this.#step + 1, at + this.#pace.stepMs) } : null
  }

  readonly #judge: JudgeStep = async (outcome) => {
    const at = this.parts.world.now()
    // A first step has also waited for the others to begin.
    if (++this.#step > 1) this.#pace.stepMs = at - this.#pace.at
    const sum = outcome !== null && 'members' in outcome && this.#isSound(outcome) ? outcome : null
    if (sum !== null) this.#done = this.#step
    else this.#break()
    if (outcome !== null) {
      this.#observed.steps++
      this.#observed.ms += sum?.waitedMs ?? at - this.#pace.at
      if ('failure' in outcome) this.parts.groups?.forget()
    }
    const isLast = sum?.members.some((one) => one.isLast) ?? this.#isDue(this.#step, at)
    if (isLast && this.#hasEnded) this.close()
    const loss = sum?.members[this.#members.indexOf(this.parts.mesh.self)].loss
    return { loss, isLast, next: this.#turn(this.sharing.waitMs) }
  }

  /** A sum cannot be taken apart, so no member uses one that has a corrupt gradient in it. */
  #isSound({ members, norm }: GroupSum): boolean {
    const { limit, plausible } = judgeNorms(members, this.#norms, this.parts.clip)
    this.#norms = members.map((one) => one.norm)
    for (const i of members.keys()) if (!plausible.includes(i)) this.#observed.corrupt.add(i)
    const isSound = plausible.length === members.length && norm <= limit
    if (isSound) this.#observed.cosines.push(members.map(({ cosine }) => cosine))
    return isSound
  }

  readonly #average: AverageGradient = async (gradient) => {
    const { world } = this.parts
    this.#pieces.parameters = gradient.values.length
    if (++this.#step === 1) await this.#within(this.sharing.startMs, () => this.#gather())
    const askedAt = world.now()
    const usualMs = this.#observed.ms / Math.max(1, this.#observed.steps)
    let isLast = this.#isDue(this.#step, askedAt + usualMs)
    if (this.#isOn) {
      await this.#within(this.sharing.waitMs, async () => {
        isLast = await this.#pieces.average(gradient, this.#step, isLast)
      })
      this.#observed.steps++
      this.#observed.ms += world.now() - askedAt
    }
    if (this.#isOn) this.#done = this.#step
    else this.#break()
    if (isLast && this.#hasEnded) this.close()
    return isLast
  }

  /**
   * Makes the next step ahead the last for all members. A member that stopped by itself would leave the others in the
   * middle of a step, and one step on their own gradients drives their momenta apart for a whole round.
   */
  windUp(): void {
    this.#isWindingUp = true
  }

  /** Whether the team may share another step. */
  get goesOn(): boolean {
    return !this.#hasLeft && this.#step < this.#lastStep
  }

  /** Marks the end of the round, and returns what the leader should know about it. */
  end(): SharingReport {
    this.#hasEnded = true
    if (this.round.plan?.ahead === undefined) this.close()
    const { steps, ms, corrupt, cosines } = this.#observed
    const agreement = this.#members.map((_, i) => mean(cosines.map((ofStep) => ofStep[i])))
    return {
      steps,
      ms,
      ...(this.#meetingMs > 0 && { meetingMs: this.#meetingMs }),
      ...(this.#backend && { backend: this.#backend }),
      ...(this.#isBlocked && { isBlocked: true }),
      ...(this.#done < this.#step && { isBroken: true }),
      ...(!this.hasRoom && { lacksMemory: true }),
      ...(corrupt.size > 0 && { corrupt: [...corrupt] }),
      ...(cosines.length > 0 && { agreement }),
    }
  }

  /** Tells the others not to wait for this machine any more. They still get what they need for the complete steps. */
  close(): void {
    if (this.#hasLeft) return
    this.#hasLeft = true
    this.#pieces.clear()
    for (const id of this.#others)
      this.parts.mesh.steps.send(id, { type: 'leave', team: this.#team, step: this.#done })
    this.#wake()
  }

  hear(from: PeerId, message: StepMessage): void {
    if (this.#hasLeft || message.team !== this.#team || !this.#others.includes(from)) return
    if (message.type === 'ready') this.#ready.add(from)
    else if (message.type === 'offer') this.#offers.set(from, message.offer)
    else if (message.type === 'entry') this.#entries[message.key] = message.value
    else if (message.type === 'leave') this.#lastStep = Math.min(this.#lastStep, message.step)
    else this.#pieces.hear(from, message, this.#done)
    this.#wake()
  }

  /** Whether the exchange of the current step can still succeed. */
  get #isOn(): boolean {
    return !this.#hasLeft && this.#step <= this.#lastStep
  }

  #break(): void {
    this.#broken.abort()
    this.close()
  }

  /** Waits until everybody has a first gradient. Members begin at different times, which says nothing about the network. */
  async #gather(): Promise<void> {
    if (this.#isOn) for (const id of this.#others) this.#send(id, { type: 'ready', team: this.#team })
    await this.#until(() => this.#ready.size === this.#others.length)
    if (!this.#others.every(this.parts.isOfSite ?? (() => true))) this.#break()
  }

  #send(to: PeerId, message: StepMessage): void {
    if (!this.parts.mesh.steps.send(to, message, this.#broken.signal)) this.#break()
  }

  async #until(isMet: () => boolean): Promise<void> {
    while (this.#isOn && !isMet()) await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }

  #within<Result>(ms: number, work: () => Promise<Result>): Promise<Result> {
    return work().finally(this.parts.world.later(ms, () => this.#break()))
  }
}
