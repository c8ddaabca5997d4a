// Describes events, effects, messages and entries in words that a reader of the protocol can follow.

import type { PeerId } from '../../../base/ids.js'
import type { Effect, EffectOf, PeerEvent } from '../../../protocol/core/events.js'
import type { Assignment, Entry } from '../../../protocol/core/ledger/entries.js'
import type { Message, Topic } from '../../../protocol/core/messages.js'

type NameOf = (peer: PeerId) => string
type Text<Item> = (item: Item, nameOf: NameOf) => string

/** A text for every kind of item. */
type Texts<Item extends Record<Key, string>, Key extends string> = {
  readonly [Kind in Item[Key]]: Text<Item & Record<Key, Kind>>
}

export const eventText: Text<PeerEvent> = (event, nameOf) =>
  (events[event.type] as Text<PeerEvent>)(event, nameOf)

export const effectText: Text<Effect> = (effect, nameOf) =>
  (effects[effect.type] as Text<Effect>)(effect, nameOf)

const messageText: Text<Message> = (message, nameOf) =>
  (messages[message.type] as Text<Message>)(message, nameOf)

const entryText: Text<Entry> = (entry, nameOf) => {
  const text = (ledgerEntries[entry.kind] as Text<Entry>)(entry, nameOf)
  return entry.kind === 'speed' ? text : `${entry.term}.${entry.index} ${text}`
}

const events: Texts<PeerEvent, 'type'> = {
  started: ({ holding }) =>
    holding.length === 0
      ? 'started'
      : `started with ${holding.map(({ assignment }) => assignment).join(', ')} on disk`,
  message: ({ from, message }, nameOf) => `${nameOf(from)} says: ${messageText(message, nameOf)}`,
  connected: ({ peer }, nameOf) => `connected to ${nameOf(peer)}`,
  disconnected: ({ peer }, nameOf) => `disconnected from ${nameOf(peer)}`,
  'refused-as-revoked': ({ by, reason }, nameOf) => `${nameOf(by)} refuses it: ${reason}`,
  timer: ({ name }) => `timer ${name}`,
  persisted: ({ index, term }) => `durable up to entry ${index} of term ${term}`,
  'payload-held': ({ payload }) => `payload ${short(payload)} is available and durable`,
  'payload-failed': ({ payload, reason }) => `payload ${short(payload)} could not be fetched: ${reason}`,
  'snapshot-saved': ({ index }) => `the snapshot up to entry ${index} is durable`,
  contribution: ({ from, manifest, problem }, nameOf) =>
    `contribution ${manifest.assignment} from ${nameOf(from)} has arrived: ${problem ?? 'valid and durable'}`,
  'contribution-incomplete': ({ manifest, from }, nameOf) =>
    `chunks of contribution ${manifest.assignment} from ${nameOf(from)} are missing`,
  'pull-failed': ({ manifest, reason }) =>
    `contribution ${manifest.assignment} could not be pulled: ${reason}`,
  'outer-applied': ({ version }) => `version ${version} is computed`,
  'outer-failed': ({ version, reason }) => `version ${version} could not be computed: ${reason}`,
  'snapshot-installed': ({ ledger }) =>
    `snapshot of version ${ledger.version} is installed, up to entry ${ledger.index}`,
  'snapshot-failed': ({ reason }) => `the snapshot could not be installed: ${reason}`,
  'broadcast-made': ({ version, made }) =>
    `the broadcast of version ${version} ${'problem' in made ? `failed: ${made.problem}` : 'is made'}`,
  probed: ({ assignment, gains }) =>
    `contribution ${assignment} ${gains === null ? 'could not be' : 'is'} probed`,
  'theta-ready': ({ version }) => `version ${version} is fetched`,
  'theta-failed': ({ version, reason }) => `version ${version} could not be fetched: ${reason}`,
  stepped: ({ step, assignment }) => `step ${step} of ${assignment}`,
  trained: ({ manifest }) => `round ${manifest.assignment} is trained and its contribution durable`,
  aggregated: ({ manifest }) => `the average for ${manifest.assignment} is ready`,
  'contribution-published': ({ assignment }) => `contribution ${assignment} is published`,
  'training-failed': ({ assignment, reason }) => `round ${assignment} failed: ${reason}`,
  'model-ready': ({ version }) => `the model of version ${version} is fetched`,
  'model-failed': ({ version, reason }) => `the model of version ${version} could not be fetched: ${reason}`,
  'best-kept': ({ version, problem }) =>
    `version ${version}, the best, is ${problem === null ? 'saved' : `missing: ${problem}`}`,
  'trained-apart': ({ trained }) => `${trained.steps} steps are trained apart`,
  'copy-fetched': ({ problem }) =>
    problem === null ? 'the copy has arrived' : `the copy could not be fetched: ${problem}`,
  'steps-timed': ({ ms }) => `a step takes ${Math.round(ms)} ms`,
  'download-timed': ({ ms }) => `a download takes ${Math.round(ms)} ms`,
  'merge-declined': () => "the run's model is better than any merge",
  'apart-failed': ({ reason }) => `training apart failed: ${reason}`,
  validated: ({ version }) => `version ${version} is validated`,
  'validation-failed': ({ version, reason }) => `version ${version} could not be validated: ${reason}`,
  'pause-requested': ({ paused }) => `its user ${paused ? 'pauses' : 'continues'} it`,
  moved: ({ addresses }) => `now reachable at ${addresses.join(', ')}`,
  'ticket-shown': ({ applicant }, nameOf) => `${nameOf(applicant.id)} shows its ticket`,
  'shut-out-requested': ({ who, reason }, nameOf) => `its user revokes ${nameOf(who)}: ${reason}`,
  'run-stop-requested': () => 'asked to stop the whole run',
  'stop-requested': () => 'stopped by its user',
}

const effects: Texts<Effect, 'type'> = {
  send: ({ to, message }, nameOf) => `to ${nameOf(to)}: ${messageText(message, nameOf)}`,
  publish: ({ topic, message }, nameOf) => `on ${topicOf(topic)}: ${messageText(message, nameOf)}`,
  subscribe: ({ topic }) => `subscribe to ${topicOf(topic)}`,
  unsubscribe: ({ topic }) => `unsubscribe from ${topicOf(topic)}`,
  'set-timer': ({ name, afterMs, spreadMs = 0 }) => {
    const most = spreadMs === 0 ? '' : ` to ${(afterMs + spreadMs).toFixed(0)}`
    return `timer ${name} in ${afterMs.toFixed(0)}${most} ms`
  },
  'cancel-timer': ({ name }) => `cancel timer ${name}`,
  'shut-out': ({ who }, nameOf) => `disconnect ${nameOf(who)} for good`,
  call: ({ peer }, nameOf) => `dial ${nameOf(peer)}`,
  persist: persistText,
  'hold-payload': ({ payload, donors }, nameOf) =>
    `fetch payload ${short(payload)} from ${donors.map(nameOf).join(', ')}`,
  'drop-payloads': ({ payloads }) => `drop ${payloads.length} payloads`,
  'save-snapshot': ({ version, ledger }) =>
    `save the snapshot of version ${version}, up to entry ${ledger.index}`,
  'forget-replica': () => 'delete the ledger and all snapshots',
  compact: ({ base }) => `compact the ledger up to entry ${base.index}`,
  'apply-outer': ({ version, entry }) => `take the outer step to version ${version} with ${entry.assignment}`,
  'fetch-snapshot': ({ version, donors }, nameOf) =>
    `fetch the snapshot of version ${version} from ${donors.map(nameOf).join(', ')}`,
  probe: ({ assignment }) => `probe contribution ${assignment} on held-out text`,
  'keep-for-probe': ({ version }) => `keep version ${version} for a probe`,
  'make-broadcast': ({ version, from, codec }) =>
    `make the broadcast of version ${version}${from === null ? '' : ` in ${codec}`}`,
  'fetch-theta': ({ broadcast, version, donors }, nameOf) =>
    `fetch ${broadcast ? 'the broadcast of ' : ''}version ${version} from ${donors.map(nameOf).join(', ')}`,
  'fetch-model': ({ version, donors }, nameOf) =>
    `fetch the model of version ${version} from ${donors.map(nameOf).join(', ')}`,
  'pull-contribution': ({ manifest, from }, nameOf) =>
    `pull contribution ${manifest.assignment} from ${nameOf(from)}`,
  train: ({ assignment }) => `train ${roundText(assignment)}`,
  'train-apart': ({ mix, round, trained }) =>
    `${mix === null ? '' : 'average two copies, then '}train ${round.steps} steps apart, since version ${trained.since}`,
  'fetch-copy': ({ from }, nameOf) => `fetch a copy of the model of ${nameOf(from)}`,
  'merge-apart': ({ assignment, weight }) =>
    `measure how to merge version ${assignment.base} with the own model, of weight ${weight.toFixed(2)}`,
  'forget-apart': () => 'delete the own model',
  'abort-training': () => 'stop training',
  'time-steps': () => 'time a few steps',
  'time-download': () => 'time a download',
  'cut-round-short': () => 'end the round after this step',
  aggregate: ({ parts }) => `averages ${parts.map(({ assignment }) => assignment).join(', ')}`,
  'publish-contribution': ({ manifest, topic }) =>
    `publish contribution ${manifest.assignment} on ${topicOf(topic)}`,
  'forget-contribution': ({ assignment, outcome }) =>
    `delete contribution ${assignment} (${outcome ?? 'settled'})`,
  validate: ({ version }) => `validate version ${version}`,
  checkpoint: ({ version }) => `checkpoint version ${version}`,
  'keep-best': ({ best }) => `keep version ${best.version} as the best`,
  'say-farewell': ({ to }, nameOf) => `say farewell to ${nameOf(to)}`,
  report: reportText,
  end: ({ outcome, reason }) => `end: ${outcome} (${reason})`,
}

const ledgerEntries: Texts<Entry, 'kind'> = {
  'no-op': ({ reason }) => `no-op (${reason})`,
  configure: ({ next, voters, reason }, nameOf) => {
    const set = (ids: readonly PeerId[]) => ids.map(nameOf).join(', ')
    const change = next === null ? '' : `, changing to ${set(next)}`
    return `voters ${set(voters)}${change} (${reason})`
  },
  revoke: ({ who, reason }, nameOf) => `revoke ${nameOf(who)} (${reason})`,
  validate: ({ version }) => `validate version ${version}`,
  admit: ({ name, replica }) => `admit ${name} as ${replica ? 'replica and worker' : 'worker'}`,
  evict: ({ peer, reason }, nameOf) => `evict ${nameOf(peer)} (${reason})`,
  assign: ({ assignment, window }, nameOf) =>
    `assign ${nameOf(assignment.worker)} ${roundText(assignment)}, window ${window}`,
  apply: ({ assignment, worker, staleness }, nameOf) =>
    `apply ${assignment} from ${nameOf(worker)}, staleness ${staleness}`,
  refuse: ({ assignment, worker, reason }, nameOf) =>
    `refuse ${assignment} from ${nameOf(worker)} (${reason})`,
  expire: ({ assignment, worker, reason }, nameOf) =>
    `expire ${assignment} from ${nameOf(worker)} (${reason})`,
  limit: ({ stop }) => `stop at ${JSON.stringify(stop)}`,
  pause: ({ paused, peer }, nameOf) => `${paused ? 'pause' : 'continue'} ${nameOf(peer)}`,
  redeem: ({ invitation, peer }, nameOf) => `redeem: a use of ${invitation} for ${nameOf(peer)}`,
  forget: ({ peer }, nameOf) => `forget ${nameOf(peer)}`,
  speed: ({ speed }) => `a benchmark gave ${speed.toPrecision(2)} steps per second`,
  split: ({ batch, worker }, nameOf) => `split: ${batch.share} of a batch for ${nameOf(worker)}`,
  tune: ({ tuning }) => `tune ${JSON.stringify(tuning)}`,
  finish: ({ reason }) => `finish (${reason})`,
}

const messages: Texts<Message, 'type'> = {
  heartbeat: ({ term, index, version }) => `heartbeat of term ${term}, entry ${index}, version ${version}`,
  pulse: ({ phase, assignments, index }) =>
    `${phase}${assignments.map((id) => ` ${id}`).join('')}, entry ${index}`,
  join: ({ name, cluster, holding }) =>
    `join as ${name} in ${cluster}${holding.length === 0 ? '' : `, working on ${holding.join(', ')}`}`,
  welcome: ({ term, snapshot }) =>
    `welcome to term ${term}${snapshot === null ? '' : `, fetch the snapshot of version ${snapshot.version}`}`,
  'turned-away': ({ reason }) => `turned away: ${reason}`,
  entries: ({ entries }, nameOf) => entries.map((entry) => entryText(entry, nameOf)).join('; '),
  settled: ({ assignment, outcome }) => `${assignment} was settled: ${outcome ?? 'how is not known'}`,
  redirect: ({ leader }, nameOf) =>
    leader === null ? 'there is no leader' : `${nameOf(leader)} is the leader`,
  append: ({ entries, prev, commit }, nameOf) => {
    const texts = entries.map((entry) => entryText(entry, nameOf)).join('; ')
    const after = `after ${prev.term}.${prev.index}`
    return `${texts || 'nothing new'}, ${after}, committed up to ${commit}`
  },
  appended: ({ ok, index }) => (ok ? `durable up to ${index}` : `send the entries after ${index}`),
  'ask-vote': ({ term, last, pre }) =>
    `${pre ? 'would you vote' : 'vote'} for me in term ${term}? My ledger ends at ${last.term}.${last.index}`,
  vote: ({ granted, pre, reason }) => {
    const answer = granted ? (pre ? 'I would' : 'you have my vote') : 'no'
    return `${answer}: ${reason}`
  },
  'take-over': () => 'take over as leader',
  benchmark: ({ of }) => `benchmark your ${of}`,
  benchmarked: ({ of, ms }) => `the benchmark of my ${of} gave ${Math.round(ms)} ms`,
  'want-digest': ({ version }) => `what is your digest of version ${version}?`,
  'digest-of': ({ stateDigest, version }) =>
    stateDigest === null
      ? `version ${version} is no longer here`
      : `version ${version} has digest ${short(stateDigest)}`,
  heal: ({ stateDigest, version }) => `most voters have digest ${short(stateDigest)} for version ${version}`,
  version: ({ version }) => `version ${version} is ready`,
  best: ({ best }) => `version ${best.version} is the best`,
  homes: ({ homes }) => `how ${homes.length} homes are doing`,
  kept: ({ version }) => `done with version ${version}, the best`,
  dismiss: () => 'the run is complete',
  offer: ({ manifest }) => `contribution ${manifest.assignment} is ready to be pulled`,
  'base-ready': ({ assignment }) => `the version for round ${assignment} is here`,
  'part-ready': ({ manifest }) => `contribution ${manifest.assignment} is ready to be averaged`,
  'give-up': ({ assignment, reason }) => `giving up round ${assignment}: ${reason}`,
  validated: ({ version }) => `version ${version} is validated`,
  leave: ({ reason }) => `leaving: ${reason}`,
  'shut-out': ({ who, reason }, nameOf) => `revoke ${nameOf(who)}: ${reason}`,
  'stop-run': ({ by }) => `${by} stops the whole run`,
  stopping: () => 'stopping with the run',
  'ask-limit': ({ stop }) => `stop the run at ${JSON.stringify(stop)}`,
  branching: ({ copies }) => `training apart, with ${copies.length} copies to fetch`,
  reaches: ({ peers }, nameOf) => `connected to ${peers.map(nameOf).join(', ') || 'no other replica'}`,
  farewell: () => 'farewell',
}

function persistText({ hard, entries, thenSend }: EffectOf<'persist'>, nameOf: NameOf): string {
  const parts: string[] = []
  if (hard !== null) {
    const vote = hard.vote === null ? 'no vote' : `a vote for ${nameOf(hard.vote)}`
    parts.push(`term ${hard.term} with ${vote}`)
  }
  parts.push(...entries.map((entry) => entryText(entry, nameOf)))
  const then = thenSend.map(({ to, message }) => `then to ${nameOf(to)}: ${messageText(message, nameOf)}`)
  return `persist ${[parts.join('; ') || 'all earlier writes', ...then].join('; ')}`
}

function roundText({ id, steps, shard, position, base, merge }: Assignment): string {
  if (merge !== undefined) return `${id}: a turn to merge with version ${base}`
  return `${id}: ${steps} steps from ${position} on shard ${shard}, from version ${base}`
}

function reportText({ report }: EffectOf<'report'>): string {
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

const short = (hash: string): string => hash.slice(0, 8)

const topicOf = (topic: Topic): string =>
  'cluster' in topic ? `${topic.kind} of ${topic.cluster}` : topic.kind
