// Describes events, effects, messages and entries in words that a reader of the protocol can follow.

import type { PeerId } from '../../../base/ids.js'
import type { Effect, EffectOf, PeerEvent } from '../../../protocol/core/events.js'
import type { Assignment, Entry } from '../../../protocol/core/ledger/entries.js'
import type { Message, Topic } from '../../../protocol/core/messages.js'

export class TraceFormatter {
  constructor(private readonly nameOf: (peer: PeerId) => string) {}

  event(event: PeerEvent): string {
    switch (event.type) {
      case 'started':
        return event.holding.length === 0
          ? 'started'
          : `started with ${event.holding.map(({ assignment }) => assignment).join(', ')} on disk`
      case 'message':
        return `${this.nameOf(event.from)} says: ${this.#message(event.message)}`
      case 'connected':
      case 'disconnected':
        return `${event.type} ${event.type === 'connected' ? 'to' : 'from'} ${this.nameOf(event.peer)}`
      case 'timer':
        return `timer ${event.name}`
      case 'persisted':
        return `durable up to entry ${event.index} of term ${event.term}`
      case 'payload-held':
        return `payload ${short(event.payload)} is available and durable`
      case 'payload-failed':
        return `payload ${short(event.payload)} could not be fetched: ${event.reason}`
      case 'snapshot-saved':
        return `the snapshot up to entry ${event.index} is durable`
      case 'contribution': {
        const { from, manifest, problem } = event
        return `contribution ${manifest.assignment} from ${this.nameOf(from)} has arrived: ${problem ?? 'valid and durable'}`
      }
      case 'contribution-incomplete':
        return `chunks of contribution ${event.manifest.assignment} from ${this.nameOf(event.from)} are missing`
      case 'pull-failed':
        return `contribution ${event.manifest.assignment} could not be pulled: ${event.reason}`
      case 'outer-applied':
        return `version ${event.version} is computed`
      case 'outer-failed':
        return `version ${event.version} could not be computed: ${event.reason}`
      case 'snapshot-installed':
        return `snapshot of version ${event.ledger.version} is installed, up to entry ${event.ledger.index}`
      case 'snapshot-failed':
        return `the snapshot could not be installed: ${event.reason}`
      case 'broadcast-made':
        return `the broadcast of version ${event.version} ${'problem' in event.made ? `failed: ${event.made.problem}` : 'is made'}`
      case 'probed':
        return `contribution ${event.assignment} ${event.gains === null ? 'could not be' : 'is'} probed`
      case 'theta-ready':
        return `version ${event.version} is fetched`
      case 'theta-failed':
        return `version ${event.version} could not be fetched: ${event.reason}`
      case 'stepped':
        return `step ${event.step} of ${event.assignment}`
      case 'trained':
        return `round ${event.manifest.assignment} is trained and its contribution durable`
      case 'aggregated':
        return `the average for ${event.manifest.assignment} is ready`
      case 'contribution-published':
        return `contribution ${event.assignment} is published`
      case 'training-failed':
        return `round ${event.assignment} failed: ${event.reason}`
      case 'model-ready':
        return `the model of version ${event.version} is fetched`
      case 'model-failed':
        return `the model of version ${event.version} could not be fetched: ${event.reason}`
      case 'best-kept':
        return `version ${event.version}, the best, is ${event.problem === null ? 'saved' : `missing: ${event.problem}`}`
      case 'trained-apart':
        return `${event.trained.steps} steps are trained apart`
      case 'copy-fetched':
        return event.problem === null
          ? 'the copy has arrived'
          : `the copy could not be fetched: ${event.problem}`
      case 'steps-timed':
        return `a step takes ${Math.round(event.ms)} ms`
      case 'download-timed':
        return `a download takes ${Math.round(event.ms)} ms`
      case 'merge-declined':
        return "the run's model is better than any merge"
      case 'apart-failed':
        return `training apart failed: ${event.reason}`
      case 'validated':
        return `version ${event.version} is validated`
      case 'validation-failed':
        return `version ${event.version} could not be validated: ${event.reason}`
      case 'pause-requested':
        return `its user ${event.paused ? 'pauses' : 'continues'} it`
      case 'moved':
        return `now reachable at ${event.addresses.join(', ')}`
      case 'ticket-shown':
        return `${this.nameOf(event.applicant.id)} shows its ticket`
      case 'shut-out-requested':
        return `its user revokes ${this.nameOf(event.who)}: ${event.reason}`
      case 'run-stop-requested':
        return 'asked to stop the whole run'
      case 'stop-requested':
        return 'stopped by its user'
      default:
        return event satisfies never
    }
  }

  effect(effect: Effect): string {
    switch (effect.type) {
      case 'send':
        return `to ${this.nameOf(effect.to)}: ${this.#message(effect.message)}`
      case 'publish':
        return `on ${topicOf(effect.topic)}: ${this.#message(effect.message)}`
      case 'subscribe':
        return `subscribe to ${topicOf(effect.topic)}`
      case 'unsubscribe':
        return `unsubscribe from ${topicOf(effect.topic)}`
      case 'set-timer': {
        const { name, afterMs, spreadMs = 0 } = effect
        const most = spreadMs === 0 ? '' : ` to ${(afterMs + spreadMs).toFixed(0)}`
        return `timer ${name} in ${afterMs.toFixed(0)}${most} ms`
      }
      case 'cancel-timer':
        return `cancel timer ${effect.name}`
      case 'shut-out':
        return `disconnect ${this.nameOf(effect.who)} for good`
      case 'call':
        return `dial ${this.nameOf(effect.peer)}`
      case 'persist':
        return this.#persist(effect)
      case 'hold-payload':
        return `fetch payload ${short(effect.payload)} from ${effect.donors.map(this.nameOf).join(', ')}`
      case 'drop-payloads':
        return `drop ${effect.payloads.length} payloads`
      case 'save-snapshot':
        return `save the snapshot of version ${effect.version}, up to entry ${effect.ledger.index}`
      case 'forget-replica':
        return 'delete the ledger and all snapshots'
      case 'compact':
        return `compact the ledger up to entry ${effect.base.index}`
      case 'apply-outer':
        return `take the outer step to version ${effect.version} with ${effect.entry.assignment}`
      case 'fetch-snapshot':
        return `fetch the snapshot of version ${effect.version} from ${effect.donors.map(this.nameOf).join(', ')}`
      case 'probe':
        return `probe contribution ${effect.assignment} on held-out text`
      case 'keep-for-probe':
        return `keep version ${effect.version} for a probe`
      case 'make-broadcast':
        return `make the broadcast of version ${effect.version}${effect.from === null ? '' : ` in ${effect.codec}`}`
      case 'fetch-theta':
        return `fetch ${effect.broadcast ? 'the broadcast of ' : ''}version ${effect.version} from ${effect.donors.map(this.nameOf).join(', ')}`
      case 'fetch-model':
        return `fetch the model of version ${effect.version} from ${effect.donors.map(this.nameOf).join(', ')}`
      case 'pull-contribution':
        return `pull contribution ${effect.manifest.assignment} from ${this.nameOf(effect.from)}`
      case 'train':
        return `train ${this.#round(effect.assignment)}`
      case 'train-apart':
        return `${effect.mix === null ? '' : 'average two copies, then '}train ${effect.round.steps} steps apart, since version ${effect.trained.since}`
      case 'fetch-copy':
        return `fetch a copy of the model of ${this.nameOf(effect.from)}`
      case 'merge-apart':
        return `measure how to merge version ${effect.assignment.base} with the own model, of weight ${effect.weight.toFixed(2)}`
      case 'forget-apart':
        return 'delete the own model'
      case 'abort-training':
        return 'stop training'
      case 'time-steps':
        return 'time a few steps'
      case 'time-download':
        return 'time a download'
      case 'cut-round-short':
        return 'end the round after this step'
      case 'aggregate':
        return `averages ${effect.parts.map(({ assignment }) => assignment).join(', ')}`
      case 'publish-contribution':
        return `publish contribution ${effect.manifest.assignment} on ${topicOf(effect.topic)}`
      case 'forget-contribution':
        return `delete contribution ${effect.assignment} (${effect.outcome ?? 'settled'})`
      case 'validate':
        return `validate version ${effect.version}`
      case 'checkpoint':
        return `checkpoint version ${effect.version}`
      case 'keep-best':
        return `keep version ${effect.best.version} as the best`
      case 'say-farewell':
        return `say farewell to ${this.nameOf(effect.to)}`
      case 'report':
        return this.#report(effect)
      case 'end':
        return `end: ${effect.outcome} (${effect.reason})`
      default:
        return effect satisfies never
    }
  }

  #persist({ hard, entries, thenSend }: EffectOf<'persist'>): string {
    const parts: string[] = []
    if (hard !== null) {
      const vote = hard.vote === null ? 'no vote' : `a vote for ${this.nameOf(hard.vote)}`
      parts.push(`term ${hard.term} with ${vote}`)
    }
    parts.push(...entries.map((entry) => this.#entry(entry)))
    const then = thenSend.map(({ to, message }) => `then to ${this.nameOf(to)}: ${this.#message(message)}`)
    return `persist ${[parts.join('; ') || 'all earlier writes', ...then].join('; ')}`
  }

  #entry(entry: Entry): string {
    const place = `${entry.term}.${entry.index}`
    switch (entry.kind) {
      case 'no-op':
        return `${place} no-op (${entry.reason})`
      case 'configure': {
        const set = (voters: readonly PeerId[]) => voters.map(this.nameOf).join(', ')
        const next = entry.next === null ? '' : `, changing to ${set(entry.next)}`
        return `${place} voters ${set(entry.voters)}${next} (${entry.reason})`
      }
      case 'revoke':
        return `${place} revoke ${this.nameOf(entry.who)} (${entry.reason})`
      case 'validate':
        return `${place} validate version ${entry.version}`
      case 'admit':
        return `${place} admit ${entry.name} as ${entry.replica ? 'replica and worker' : 'worker'}`
      case 'evict':
        return `${place} evict ${this.nameOf(entry.peer)} (${entry.reason})`
      case 'assign':
        return `${place} assign ${this.nameOf(entry.assignment.worker)} ${this.#round(entry.assignment)}, window ${entry.window}`
      case 'apply':
        return `${place} apply ${entry.assignment} from ${this.nameOf(entry.worker)}, staleness ${entry.staleness}`
      case 'refuse':
      case 'expire':
        return `${place} ${entry.kind} ${entry.assignment} from ${this.nameOf(entry.worker)} (${entry.reason})`
      case 'limit':
        return `${place} stop at ${JSON.stringify(entry.stop)}`
      case 'pause':
        return `${place} ${entry.paused ? 'pause' : 'continue'} ${this.nameOf(entry.peer)}`
      case 'redeem':
        return `${place} redeem: a use of ${entry.invitation} for ${this.nameOf(entry.peer)}`
      case 'forget':
        return `${place} forget ${this.nameOf(entry.peer)}`
      case 'speed':
        return `a benchmark gave ${entry.speed.toPrecision(2)} steps per second`
      case 'split':
        return `${place} split: ${entry.batch.share} of a batch for ${this.nameOf(entry.worker)}`
      case 'tune':
        return `${place} tune ${JSON.stringify(entry.tuning)}`
      case 'finish':
        return `${place} finish (${entry.reason})`
      default:
        return entry satisfies never
    }
  }

  #message(message: Message): string {
    switch (message.type) {
      case 'heartbeat':
        return `heartbeat of term ${message.term}, entry ${message.index}, version ${message.version}`
      case 'pulse':
        return `${message.phase}${message.assignments.map((id) => ` ${id}`).join('')}, entry ${message.index}`
      case 'join':
        return `join as ${message.name} in ${message.cluster}${message.holding.length === 0 ? '' : `, working on ${message.holding.join(', ')}`}`
      case 'welcome':
        return `welcome to term ${message.term}${message.snapshot === null ? '' : `, fetch the snapshot of version ${message.snapshot.version}`}`
      case 'turned-away':
        return `turned away: ${message.reason}`
      case 'entries':
        return message.entries.map((entry) => this.#entry(entry)).join('; ')
      case 'settled':
        return `${message.assignment} was settled: ${message.outcome ?? 'how is not known'}`
      case 'redirect':
        return message.leader === null ? 'there is no leader' : `${this.nameOf(message.leader)} is the leader`
      case 'append': {
        const entries = message.entries.map((entry) => this.#entry(entry)).join('; ')
        const after = `after ${message.prev.term}.${message.prev.index}`
        return `${entries === '' ? 'nothing new' : entries}, ${after}, committed up to ${message.commit}`
      }
      case 'appended':
        return message.ok ? `durable up to ${message.index}` : `send the entries after ${message.index}`
      case 'ask-vote': {
        const { term, last, pre } = message
        return `${pre ? 'would you vote' : 'vote'} for me in term ${term}? My ledger ends at ${last.term}.${last.index}`
      }
      case 'vote': {
        const { granted, pre, reason } = message
        const answer = granted ? (pre ? 'I would' : 'you have my vote') : 'no'
        return `${answer}: ${reason}`
      }
      case 'take-over':
        return 'take over as leader'
      case 'benchmark':
        return `benchmark your ${message.of}`
      case 'benchmarked':
        return `the benchmark of my ${message.of} gave ${Math.round(message.ms)} ms`
      case 'want-digest':
        return `what is your digest of version ${message.version}?`
      case 'digest-of':
        return message.stateDigest === null
          ? `version ${message.version} is no longer here`
          : `version ${message.version} has digest ${short(message.stateDigest)}`
      case 'heal':
        return `most voters have digest ${short(message.stateDigest)} for version ${message.version}`
      case 'version':
        return `version ${message.version} is ready`
      case 'best':
        return `version ${message.best.version} is the best`
      case 'homes':
        return `how ${message.homes.length} homes are doing`
      case 'kept':
        return `done with version ${message.version}, the best`
      case 'dismiss':
        return 'the run is complete'
      case 'offer':
        return `contribution ${message.manifest.assignment} is ready to be pulled`
      case 'base-ready':
        return `the version for round ${message.assignment} is here`
      case 'part-ready':
        return `contribution ${message.manifest.assignment} is ready to be averaged`
      case 'give-up':
        return `giving up round ${message.assignment}: ${message.reason}`
      case 'validated':
        return `version ${message.version} is validated`
      case 'leave':
        return `leaving: ${message.reason}`
      case 'shut-out':
        return `revoke ${this.nameOf(message.who)}: ${message.reason}`
      case 'stop-run':
        return `${message.by} stops the whole run`
      case 'stopping':
        return 'stopping with the run'
      case 'ask-limit':
        return `stop the run at ${JSON.stringify(message.stop)}`
      case 'branching':
        return `training apart, with ${message.copies.length} copies to fetch`
      case 'reaches':
        return `connected to ${message.peers.map(this.nameOf).join(', ') || 'no other replica'}`
      case 'farewell':
        return 'farewell'
      default:
        return message satisfies never
    }
  }

  #round({ id, steps, shard, position, base, merge }: Assignment): string {
    if (merge !== undefined) return `${id}: a turn to merge with version ${base}`
    return `${id}: ${steps} steps from ${position} on shard ${shard}, from version ${base}`
  }

  #report({ report }: EffectOf<'report'>): string {
    switch (report.type) {
      case 'refused':
        return `refuse ${report.what}${report.from === null ? '' : ` from ${report.from}`}: ${report.reason}`
      case 'warning':
        return `warn: ${report.message}`
      case 'deposed':
        return `step down: ${report.reason}`
      default:
        return `report ${report.type}`
    }
  }
}

const short = (hash: string): string => hash.slice(0, 8)

const topicOf = (topic: Topic): string =>
  'cluster' in topic ? `${topic.kind} of ${topic.cluster}` : topic.kind
