// The state that the tab's page shows, built from the messages of the peer's thread.
import type { EventRecord } from '../../../protocol/core/reports.js'
import type { PeerStatus } from '../../../protocol/ports/status.js'
import type { Ending } from '../../runtime/driver.js'
import type { InvitedRun, TabEvent } from '../messages.js'

/** What a tab keeps when it is reloaded, or its link is opened again. */
export interface Lasting {
  /** Name of the tab's peer. */
  readonly name: string
  /** The rounds that have become part of the model, and their steps. */
  readonly rounds: number
  readonly steps: number
  /** Version of the run in the leader's first report. Each applied round makes a new version. */
  readonly since: number | null
  /** Whether the tab computes only half of the time. */
  readonly isEasy: boolean
  readonly isPaused: boolean
}

export interface Visit extends Lasting {
  readonly stage:
    | 'looking'
    | 'invited'
    | 'loading'
    | 'training'
    | 'failed'
    | Exclude<Ending['outcome'], 'failed'>
  /** The run that the link invites to; null until a member has described the run. */
  readonly run: InvitedRun | null
  readonly why: string | null
  /** The download that the tab waits for before it trains, if any. */
  readonly download: { readonly what: string; readonly bytes: number; readonly total: number } | null
  readonly engine: { readonly name: string; readonly reason: string; readonly threads: number } | null
  readonly stepsPerSecond: number | null
  /** The steps taken in the latest rounds, which count once the round is applied. */
  readonly open: readonly (readonly [assignment: string, steps: number])[]
  readonly loss: number | null
  /** The peer's phase. */
  readonly doing: string
  /** Version of the run's model that the tab has. */
  readonly version: number
  /** Text written by that model; null until the user asks for one. */
  readonly text: {
    readonly prompt: string
    readonly text: string
    readonly isWhole: boolean
    readonly failure?: string
  } | null
  /** Status reported by the leader. */
  readonly standing: PeerStatus | null
  readonly reachesLeader: boolean
  /** Whether the model has been downloaded since the tab stopped training. */
  readonly isSaved: boolean
  readonly warning: string | null
}

export const lastingOf = ({ name, rounds, steps, since, isEasy, isPaused }: Lasting): Lasting => ({
  name,
  rounds,
  steps,
  since,
  isEasy,
  isPaused,
})

export const isActive = ({ stage }: Visit): boolean => stage === 'loading' || stage === 'training'

/** Turns a name as people write it into that of a peer; empty if nothing of it can be used. */
export const peerName = (typed: string): string =>
  (
    typed
      .normalize('NFKD')
      .replace(/\p{M}/gu, '')
      .match(/[a-z0-9]+/gi) ?? []
  )
    .join('-')
    .slice(0, 32)

/** More than a worker has open at once. */
const OPEN_ROUNDS = 16

export const newVisit: Visit = {
  name: '',
  stage: 'looking',
  run: null,
  why: null,
  download: null,
  engine: null,
  stepsPerSecond: null,
  steps: 0,
  rounds: 0,
  loss: null,
  doing: '',
  version: 0,
  text: null,
  standing: null,
  since: null,
  open: [],
  reachesLeader: true,
  isSaved: false,
  isEasy: false,
  isPaused: false,
  warning: null,
}

export function afterEvent(visit: Visit, told: TabEvent): Visit {
  switch (told.is) {
    case 'found':
      return { ...visit, stage: 'invited', run: told.run }
    case 'record':
      return { ...visit, ...changeBy(visit, told.record) }
    case 'standing':
      return {
        ...visit,
        standing: told.standing,
        since: visit.since ?? told.standing.version,
      }
    case 'text': {
      const { is: _, ...written } = told
      return visit.text === null ? visit : { ...visit, text: { ...visit.text, ...written } }
    }
    case 'leader':
      // A warning from the time without a leader is outdated.
      return { ...visit, reachesLeader: told.isReached, ...(!visit.reachesLeader && { warning: null }) }
    case 'applied': {
      const [, steps = 0] = visit.open.find(([id]) => id === told.assignment) ?? []
      return { ...visit, rounds: visit.rounds + 1, steps: visit.steps + steps }
    }
    case 'file':
      return { ...visit, isSaved: !isActive(visit) }
    case 'superseded':
      return visit
    case 'ended': {
      const { outcome, reason } = told
      const why =
        outcome === 'failed'
          ? `The run has failed: ${reason}.`
          : `The run does not accept this tab: ${reason.replace('--name', 'name')}.`
      return { ...visit, stage: outcome, why, isPaused: false }
    }
    case 'failed':
      return { ...visit, stage: 'failed', why: told.why }
  }
}

function changeBy(visit: Visit, record: EventRecord): Partial<Visit> {
  switch (record.type) {
    case 'transfer': {
      const { what, bytes, total } = record
      return visit.stage === 'loading' ? { download: bytes < total ? { what, bytes, total } : null } : {}
    }
    case 'engine': {
      const { engine: name, reason, threads, stepsPerSecond } = record
      return { stage: 'training', engine: { name, reason, threads }, stepsPerSecond }
    }
    case 'step-loss': {
      const others = visit.open.filter(([id]) => id !== record.assignment).slice(1 - OPEN_ROUNDS)
      return { open: [...others, [record.assignment, record.step]], loss: record.loss }
    }
    case 'status':
      return {
        doing: record.phase,
        version: record.version,
        ...(record.speed !== null && { stepsPerSecond: record.speed }),
      }
    case 'warning':
      return record.isNote ? {} : { warning: record.message }
    default:
      return {}
  }
}
