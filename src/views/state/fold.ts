// Turns the records of a run into the state that every view shows, as a pure fold. Browsers run it too.

import type { ClusterRow } from '../../protocol/core/reports.js'
import { batchesIn, type RecordOf, type RunRecord, roundsIn, trainingLossOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { withAnswers } from './answers.js'
import { withRows } from './bottleneck.js'
import { neverTrainedOf } from './held-out.js'
import { type LossPoint, withPoint } from './loss-curve.js'
import { changeOfPeer, isPresent, type PeerView } from './peer-view.js'
import { stretchesAfter } from './run-time.js'
import { peerOf, type SwarmState } from './swarm-state.js'
import { hasVersion, withVersion } from './version-ranges.js'

/** The state after another record. A fact that several peers report counts once. */
export function afterRecord(before: SwarmState, record: RunRecord): SwarmState {
  const ms = Date.parse(record.time)
  const fact = factOf(record)
  if ('fromHistory' in record && fact !== null && ms < before.asOf[fact]) return before
  const timed = {
    ...before,
    ...(!('fromHistory' in record) && {
      startedMs: before.startedMs ?? ms,
      nowMs: Math.max(before.nowMs ?? ms, ms),
    }),
    ...(fact !== null && { asOf: { ...before.asOf, [fact]: ms } }),
    stretches: stretchesAfter(before.stretches, record),
    refusals: before.refusals + (record.type === 'refused' ? 1 : 0),
  }
  if (isRepeated(timed, record)) return timed
  const state =
    record.type === 'applied'
      ? roundsIn(record).reduce(afterPeerRecord, withCounted(timed, record))
      : afterPeerRecord(timed, record)
  return afterRunRecord(state, record, ms)
}

/** What a record replaces. The history arrives late, and must not undo what is newer. */
function factOf(record: RunRecord): string | null {
  switch (record.type) {
    case 'joined':
    case 'left':
      return `member ${record.name}`
    case 'paused':
      return `pause ${record.member}`
    case 'run-started':
    case 'run-finished':
      return 'running'
    case 'outlook':
    case 'stop-rule':
      return 'rule'
    case 'answers':
      return record.version === 0 ? null : 'answers'
    case 'voters':
    case 'clusters':
    case 'homes':
    case 'sample':
    case 'drift':
      return record.type
    default:
      return null
  }
}

/** Whether a record is of an applied contribution that has been counted. */
export function isRepeated(state: SwarmState, record: RunRecord): boolean {
  return record.type === 'applied' && hasVersion(state.counted, record.version)
}

function withCounted(state: SwarmState, record: RecordOf<'applied'>): SwarmState {
  const counted = withVersion(state.counted, record.version)
  const countedSteps = state.countedSteps + batchesIn(record)
  return { ...state, counted, countedSteps, steps: Math.max(state.steps, countedSteps) }
}

function afterPeerRecord(state: SwarmState, record: RunRecord): SwarmState {
  const name = subjectOf(record)
  const peer = peerOf(state, name)
  // A peer of this machine has told what it does since then.
  if ('fromHistory' in record && peer.isHere && !['applied', 'joined'].includes(record.type)) return state
  if (record.type === 'left') return withAway(state, name, { phase: 'left' })
  if (record.type === 'fault' && record.what === 'kill') return withAway(state, name, { phase: 'killed' })
  const change = changeOfPeer(peer, record)
  if (change?.phase !== undefined && isBeforeResuming(state, record))
    return withPeer(state, peer, { ...change, phase: isPresent(peer) ? peer.phase : 'absent' })
  return change === null ? state : withPeer(state, peer, change)
}

/** Whoever trained or led then may not be back. */
const isBeforeResuming = ({ resumed, startedMs }: SwarmState, record: RunRecord): boolean =>
  resumed && 'fromHistory' in record && Date.parse(record.time) < (startedMs ?? 0)

/** The peer that a record is about. */
function subjectOf(record: RunRecord): string {
  switch (record.type) {
    case 'joined':
    case 'left':
      return record.name
    case 'assigned':
    case 'applied':
      return record.worker
    case 'paused':
      return record.member
    default:
      return record.peer
  }
}

function afterRunRecord(state: SwarmState, record: RunRecord, ms: number): SwarmState {
  switch (record.type) {
    case 'run-started':
      return {
        ...state,
        name: record.name,
        run: record.run,
        config: configAfter(state, record),
        base: record.base,
        fromVersion: record.fromVersion,
        ...(record.stage && { stage: record.stage, isValidationUnseen: record.isValidationUnseen }),
        ...(record.validates && {
          validates: {
            ...state.validates,
            [(record.config as RunConfig).data.at === 'home' ? record.peer : '']: record.validates,
          },
        }),
        parameters: record.parameters,
        tokensPerStep: record.tokensPerStep,
        tokensFrom: record.tokensFrom,
        pass: record.pass,
        resumed: state.resumed || record.resumed,
      }
    case 'stage':
      return record.version === undefined ? state : withoutVersionsAfter(state, record.version)
    case 'changed': {
      const others = state.changes.filter(({ stage }) => stage !== record.stage)
      return { ...state, changes: [...others, record].sort((a, b) => a.stage - b.stage) }
    }
    case 'stop-rule':
      return withRule(state, record.stop)
    case 'tuned':
      return { ...state, tuned: laterTuned(state.tuned, record) }
    case 'outlook': {
      const { stop, elapsedMs, leftMs, isEstimate } = record
      const times = { beganMs: ms - elapsedMs, endMs: leftMs === null ? null : ms + leftMs, isEstimate }
      // Another machine's clock may differ.
      return {
        ...withRule(state, stop),
        ...(!record.fromHistory && { times }),
        pass: record.pass ?? state.pass,
      }
    }
    case 'leader':
      return withLeader(state, record)
    case 'deposed':
      return record.term < state.term ? state : withoutLeader(state, record.peer)
    case 'voters':
      return { ...state, voters: record.voters, nextVoters: record.next }
    case 'following':
      return withFollowed(state, record)
    case 'clusters':
      return {
        ...state,
        byCluster: record.clusters,
        peers: state.peers.map((peer) => placed(peer, record.clusters)),
      }
    case 'time-spent':
      return { ...state, timeSpent: withRows(state.timeSpent, record.machines) }
    case 'fault':
      return { ...state, faults: state.faults + 1 }
    case 'recovered': {
      // The ledger may be shorter than it was.
      const tuned = state.tuned && { ...state.tuned, index: record.index }
      return { ...state, voters: record.voters, nextVoters: null, tuned }
    }
    case 'applied': {
      const version = Math.max(state.version, record.version)
      // A user's loop need not report its loss.
      const training =
        record.loss === 0
          ? state.training
          : withPoint(state.training, { ...record, loss: trainingLossOf(record) })
      // A finished run may have been continued.
      const finished = version > (state.finished?.versions ?? 0) ? null : state.finished
      return { ...state, version, training, finished, hasBegun: true }
    }
    case 'validated':
      // A loss of NaN is recorded as null.
      return record.loss === null ? state : withValidation(state, record)
    case 'text': {
      const part = neverTrainedOf(record)
      return part === null
        ? state
        : { ...state, neverTrained: { ...state.neverTrained, [record.isPrivate ? record.peer : '']: part } }
    }
    case 'homes':
      return { ...state, homes: record }
    case 'checkpoint':
      return { ...state, checkpoint: record.path }
    case 'best':
      return { ...state, best: record }
    case 'answers':
      return { ...state, answers: withAnswers(state.answers, record) }
    case 'drift':
      return { ...state, answers: { ...state.answers, drift: record } }
    case 'sample':
      return { ...state, sample: record }
    case 'run-finished':
      return {
        ...state,
        peers: state.peers.map((peer) => afterEnd(peer, record)),
        finished: record,
        version: Math.max(state.version, record.versions),
      }
    default:
      // Also records of unknown types, which come from newer peers.
      return state
  }
}

/** A member may have trained on after the version from which its founder goes on. */
function withoutVersionsAfter(state: SwarmState, last: number): SwarmState {
  const kept = (curve: readonly LossPoint[]) => curve.filter(({ version }) => version <= last)
  return {
    ...state,
    version: Math.min(state.version, last),
    counted: state.counted.flatMap(([from, to]) =>
      from > last ? [] : [[from, Math.min(to, last)] as const],
    ),
    training: kept(state.training),
    validation: kept(state.validation),
    sources: state.sources.map(({ name, losses }) => ({ name, losses: kept(losses) })),
  }
}

function withValidation(state: SwarmState, record: RecordOf<'validated'>): SwarmState {
  const sources = Object.entries(record.sources ?? {}).reduce((all, [name, loss]) => {
    const before = all.find((source) => source.name === name)?.losses ?? []
    return withNamed(all, { name, losses: withPoint(before, { version: record.version, loss }) })
  }, state.sources)
  return { ...state, validation: withPoint(state.validation, record), sources }
}

/** Every replica reports every choice, and one that is behind does so after others have reported the next. */
export const laterTuned = (known: RecordOf<'tuned'> | null, record: RecordOf<'tuned'>): RecordOf<'tuned'> =>
  known !== null && known.index >= record.index ? known : record

/** A peer starts with the run's first stop rule, which another may have replaced already. */
function configAfter({ run, config, asOf }: SwarmState, record: RecordOf<'run-started'>): RunConfig {
  const given = record.config as RunConfig
  return run === record.run && config !== null && 'rule' in asOf ? { ...given, stop: config.stop } : given
}

const withRule = (state: SwarmState, stop: StopConfig): SwarmState =>
  state.config === null ? state : { ...state, config: { ...state.config, stop } }

// More than the summary lists; a run of several months may have many more.
const LED_TERMS = 64

function withLeader(state: SwarmState, record: RecordOf<'leader'>): SwarmState {
  const { term, leader, fromHistory } = record
  const known = state.led.some((one) => one.term === term)
  const led = known
    ? state.led
    : [...state.led, { term, name: leader }].sort((a, b) => a.term - b.term).slice(-LED_TERMS)
  // A peer tells whom it follows now.
  if (term < state.term || isBeforeResuming(state, record)) return { ...state, led }
  const peer = peerOf(state, leader)
  return {
    ...withPeer(state, peer, { replica: true }),
    term,
    leader,
    led,
    isLedElsewhere: fromHistory === true && !peer.isHere,
  }
}

/** Only the leader tells what a peer has sent in all of its starts, and that one on another machine has ended. */
function afterEnd(peer: PeerView, { sentBy }: RecordOf<'run-finished'>): PeerView {
  const sentInAll = Object.hasOwn(sentBy, peer.name) ? sentBy[peer.name] : null
  if (peer.isHere || (sentInAll === null && !isPresent(peer))) return { ...peer, sentInAll }
  return {
    ...peer,
    phase: 'ended',
    news: null,
    sentInAll,
  }
}

const withoutLeader = (state: SwarmState, name: string): SwarmState =>
  state.leader === name ? { ...state, leader: null } : state

function withFollowed(state: SwarmState, record: RecordOf<'following'>): SwarmState {
  const { term, leader, version, steps, voters, validated } = record
  return {
    ...state,
    ...(term >= state.term && { term, leader, isLedElsewhere: true, wasLedElsewhere: true }),
    ...(term >= state.term && voters !== undefined && { voters, nextVoters: null }),
    version: Math.max(state.version, version),
    steps: Math.max(state.steps, steps),
    validation: validated === undefined ? state.validation : withPoint(state.validation, validated),
    hasBegun: state.hasBegun || version > 0,
  }
}

/** If the peer led, there is no leader until a new one is reported. */
function withAway(state: SwarmState, name: string, change: Partial<PeerView>): SwarmState {
  const after = withPeer(state, peerOf(state, name), { ...change, speed: null, heardMs: null })
  return withoutLeader(after, name)
}

/** The state after a peer's process has ended without reporting it. */
export const withoutPeer = (state: SwarmState, name: string): SwarmState =>
  withAway(state, name, { phase: 'gone', lastSpeed: null })

/** The state once no more records arrive. A local peer that has not ended is gone, and nothing is known of the others. */
export const afterClosing = (state: SwarmState): SwarmState =>
  state.peers
    .filter((peer) => isPresent(peer) && peer.phase !== 'ended')
    .reduce((after, { name, isHere }) => withAway(after, name, { phase: isHere ? 'gone' : 'unknown' }), {
      ...state,
      leader: null as string | null,
    })

/** The state from earlier sessions that a resumed run keeps: curves and counts, but not times. */
export function beforeResuming(state: SwarmState): SwarmState {
  const away = state.peers.reduce((after, { name }) => withAway(after, name, { phase: 'absent' }), state)
  return { ...away, startedMs: null, nowMs: null, times: null, hasBegun: false, finished: null }
}

function withPeer(state: SwarmState, peer: PeerView, change: Partial<PeerView>): SwarmState {
  const before = change.phase === undefined ? peer : { ...peer, news: null, preparing: null }
  return { ...state, peers: withNamed(state.peers, placed({ ...before, ...change }, state.byCluster)) }
}

/** A machine that did not lead when a peer joined has no record of that. */
function placed(peer: PeerView, rows: readonly ClusterRow[]): PeerView {
  const row = peer.cluster === null && rows.find(({ machines }) => machines.includes(peer.name))
  if (!row) return peer
  const phase = peer.phase === 'unseen' ? 'joined' : peer.phase
  return { ...peer, phase, cluster: row.cluster, replica: peer.replica || row.voters.includes(peer.name) }
}

/** Replaces the one with the same name, or appends a new one. */
function withNamed<One extends { readonly name: string }>(all: readonly One[], one: One): readonly One[] {
  const at = all.findIndex(({ name }) => name === one.name)
  return at < 0 ? [...all, one] : all.with(at, one)
}
