// The summary printed at the end of a run.

import { sum } from '../../base/statistics.js'
import { epochsAfter } from '../../protocol/recipe/epochs.js'
import { driftText, exactMatchText } from '../format/answers-text.js'
import {
  bytes,
  clean,
  cleanLines,
  count,
  cut,
  duration,
  loss,
  lossUnit,
  percent,
  quality,
  speed,
} from '../format/format.js'
import { bytesIfKnown, countsText, sourceLosses } from '../format/numbers.js'
import { changeText } from '../format/recipe-text.js'
import { type Compared, compared, driftExample } from '../state/answers.js'
import { bottleneckText, byMachine } from '../state/bottleneck.js'
import { isUnvalidated } from '../state/held-out.js'
import { activityOf, type PeerView, totalBytes } from '../state/peer-view.js'
import { runMs } from '../state/run-time.js'
import { spikeIn, spikeText } from '../state/spike.js'
import { knowsRounds, lossesFrom, type SwarmState } from '../state/swarm-state.js'
import type { Colors } from './screen.js'
import { siteLines } from './sites-table.js'
import { type Column, tableLines } from './table.js'
import { timeTableLines } from './time-table.js'

/** Maximum number of leaders listed. */
const MAX_LEADERS = 6

export interface SummaryOptions {
  readonly columns: number
  readonly colors: Colors
  /** Null if nothing was saved. */
  readonly folder: string | null
  /** Why this peer ended. It may have left just before the run finished, and then lacks the last version. */
  readonly ended?: string
  /** Why this peer left a run that goes on, unless its user interrupted it. */
  readonly left?: string
  /** Suggested commands, ready to copy. */
  readonly next: readonly string[]
}

/** The lines of the summary. For a run that was cut short, unknown facts are left out. */
export function summaryLines(ofRun: SwarmState, options: SummaryOptions): string[] {
  const state = withLossesOfStage(ofRun)
  const { columns, colors, folder, next } = options
  const checkpoint = state.best?.isResult ? state.best.path : state.checkpoint
  const spike = spikeIn(ofRun)
  const timeSpent = byMachine(state.timeSpent)
  const times = timeTableLines(timeSpent, columns)
  const facts = [
    ...lossFacts(state, colors),
    ...sourceFacts(state),
    ...(spike === null ? [] : [['spike', clean(spikeText(spike))]]),
    ...answerFacts(state),
    ...bestFacts(state),
    ...validationSizeFacts(state),
    ...heldOutFacts(state),
    ...runFacts(state),
    ...trafficFacts(state),
    ...(times.length === 0 ? [] : [['bottleneck', clean(bottleneckText(timeSpent))]]),
    ...(folder === null ? [] : [['run folder', folder]]),
    ...(checkpoint === null ? [] : [['checkpoint', clean(checkpoint)]]),
  ]
  const reason = options.ended ?? state.finished?.reason
  const stopped = options.left === undefined ? 'stopped' : `stopped here: ${options.left}`
  const title = reason === undefined ? stopped : `finished: ${clean(reason)}`
  const [header, ...peers] = tableLines(summaryPeers(state), columnsOfPeers, columns)
  const restarted =
    state.resumed || state.peers.some((peer) => peer.hasReturned)
      ? [`${state.finished === null ? 'bytes, ' : ''}training and emulated count from each peer's last start`]
      : []
  const split =
    knowsRounds(state) && state.peers.some(({ steps, batches }) => batches < steps)
      ? ['a step on part of a split batch counts by its share, except in step/s']
      : []
  const sites = siteLines(state.homes?.homes ?? [], columns)
  return [
    '',
    colors.bold(`${clean(state.name ?? 'run')} ${title}`),
    ...facts.map(([label, value]) => `  ${label.padEnd(18)}${value}`),
    '',
    ...(peers.length === 0
      ? []
      : [colors.dim(header), ...peers, ...[...split, ...restarted].map(colors.dim), '']),
    ...[times, sites].flatMap((lines) =>
      lines.length === 0 ? [] : [colors.dim(lines[0]), ...lines.slice(1), ''],
    ),
    ...answerLines(state, columns, colors),
    ...sampleLines(state, columns, colors),
    ...next.flatMap((command, at) => [`${at === 0 ? 'next:' : '     '} ${command}`]),
  ]
}

/** Leaves out the losses that cannot be compared with the latest, as they were measured on other data. */
function withLossesOfStage(state: SwarmState): SwarmState {
  const { validation, best } = state
  const fromVersion = lossesFrom(state)
  const isOwn = ({ version }: { readonly version: number }) => version > fromVersion
  return { ...state, validation: validation.filter(isOwn), best: best && isOwn(best) ? best : null }
}

function lossFacts(state: SwarmState, colors: Colors): string[][] {
  const [first, last] = [state.validation[0], state.validation.at(-1)]
  const result = state.best?.isResult ? state.best : null
  const before = result?.firstLoss ?? first?.loss ?? state.finished?.lossBefore ?? null
  const after = result?.loss ?? lastLoss(state)
  if (after === null) return []
  const [measure, value] = quality({ ...last, loss: after })
  const reached = value + countsText(last?.exact)
  const version = result?.version ?? state.validation.findLast((point) => point.loss === after)?.version
  const unit = `${lossUnit(last)}${version === undefined ? '' : `, at version ${version}`}`
  if (before === null || (state.validation.length < 2 && state.finished === null && result === null))
    return [
      ['validation loss', `${loss(after)} ${unit}`],
      [measure, reached],
    ]
  const [, began] = quality({ ...first, loss: before })
  return [
    ['validation loss', `${loss(before)} -> ${colors.green(loss(after))} ${unit}`],
    [measure, `${began} -> ${reached}`],
  ]
}

/** The sources of the mixture in force, which are those of the latest validation. */
function sourceFacts({ sources, validation }: SwarmState): string[][] {
  const latest = sources.flatMap(({ name, losses }) => {
    const last = losses.at(-1)
    return last && last.version === validation.at(-1)?.version ? [[clean(name), last.loss] as const] : []
  })
  return latest.length === 0 ? [] : [['by source', sourceLosses(Object.fromEntries(latest))]]
}

function answerFacts({ answers }: SwarmState): string[][] {
  const exact = exactMatchText(answers)
  return [
    ...(exact === null ? [] : [['exact match', `${exact}, at version ${answers.after?.version}`]]),
    ...(answers.drift === null ? [] : [['drift', driftText(answers.drift)]]),
  ]
}

const lastLoss = ({ finished, validation }: SwarmState): number | null =>
  finished?.loss ?? validation.at(-1)?.loss ?? null

/** Names the best version of a fine-tune, and of another run if a later one was worse. */
function bestFacts(state: SwarmState): string[][] {
  const { best, validation } = state
  if (best === null) return []
  const last = validation.at(-1)
  const worse = last !== undefined && last.version > best.version && last.loss > best.loss ? last : null
  if (!best.isResult)
    return worse === null
      ? []
      : [['best version', `${best.version}, with ${loss(best.loss)}; to use it, add --checkpoint best`]]
  const [lowest] = validation.filter(({ version }) => version > 0).sort((a, b) => a.loss - b.loss)
  const remarks = [
    lowest?.loss < best.loss &&
      lowest.version < best.version &&
      `version ${lowest.version} had ${loss(lowest.loss)}, which is lower only within the noise`,
    worse !== null && `by version ${worse.version}, the loss had risen to ${loss(worse.loss)}`,
    ...(best.firstLoss === null || best.loss < best.firstLoss ? [] : noGain),
  ]
  return [
    ['best version', `${best.version}, which sample, eval and export use`],
    ...remarks.flatMap((remark) => (remark === false ? [] : [['', remark]])),
  ]
}

const noGain = [
  'it is no better than the model that the run began with',
  'try more data, or a lower run.inner.learningRate',
]

function runFacts(state: SwarmState): string[][] {
  const end = state.finished
  const time = duration(
    knowsRounds(state)
      ? runMs(state.stretches)
      : end === null
        ? (state.nowMs ?? 0) - (state.startedMs ?? 0)
        : end.seconds * 1000,
  )
  const applied = total(state, (peer) => peer.contributions)
  const stalenessSum = total(state, (peer) => peer.stalenessSum)
  const mean = end?.meanStaleness ?? ratio(stalenessSum, applied)
  const most = end?.maxStaleness ?? Math.max(0, ...state.peers.map((peer) => peer.stalenessMax))
  const read = state.validation.at(-1)?.accuracy === undefined ? 'tokens' : 'samples'
  const tokens = end === null || state.config?.model.kind === 'loop' ? '' : `, ${count(end.tokens)} ${read}`
  const steps = end?.steps ?? Math.floor(state.steps)
  const epochs =
    state.pass === undefined ? '' : `, ${Number(epochsAfter(steps, state.pass).toPrecision(2))} epochs`
  if (end === null && applied === 0) {
    // This is a worker's view: only the leader knows what became of its contributions.
    const known = state.peers.some(({ account }) => account !== null)
    const own = total(state, ({ account }) => account?.steps ?? 0)
    return known ? [['local steps', `${own} in ${time}`]] : [['time', time]]
  }
  const isLate = end === null && state.wasLedElsewhere && !knowsRounds(state)
  return [
    [
      'versions',
      `${end?.versions ?? state.version}${isLate ? ', after' : ' in'} ${time}${isLate ? ' on this machine' : ''}`,
    ],
    ['local steps', `${steps}${tokens}${epochs}`],
    ...(mean === null ? [] : [['staleness', `mean ${mean.toFixed(2)}, largest ${most}`]]),
    ...leaderFacts(state),
    ...state.changes.map((change, at) => [at === 0 ? 'changes' : '', clean(changeText(change))]),
    ...(state.refusals === 0 ? [] : [['refused', `${state.refusals} (reasons in events.jsonl)`]]),
  ]
}

/** Only shown if there were several terms or faults. */
function leaderFacts({ led, faults }: SwarmState): string[][] {
  const names = led.map(({ name, term }) => `${clean(name)} (term ${term})`)
  const latest = names.length > MAX_LEADERS ? ['...', ...names.slice(-MAX_LEADERS)] : names
  return [
    ...(led.length < 2 ? [] : [['leaders', `${led.length}: ${latest.join(', ')}`]]),
    ...(faults === 0 ? [] : [['faults injected', String(faults)]]),
  ]
}

const total = (state: SwarmState, of: (peer: PeerView) => number): number => sum(state.peers.map(of))
const ratio = (part: number, whole: number): number | null => (whole === 0 ? null : part / whole)

function trafficFacts(state: SwarmState): string[][] {
  const accounts = state.peers.flatMap((peer) => (peer.account === null ? [] : [peer.account]))
  const purposes = state.finished?.bytes ?? merged(accounts.map((account) => account.bytesSent))
  const parts = Object.entries(purposes).filter(([, amount]) => amount > 0)
  if (parts.length === 0) return []
  const all = sum(parts.map(([, amount]) => amount))
  const by = parts.map(([purpose, amount]) => `${clean(purpose)} ${bytes(amount)}`).join(', ')
  const between = state.finished?.interClusterBytes ?? sum(accounts.map((one) => one.interClusterBytes))
  // Only the leader of a finished run has the totals of other machines.
  const isPart =
    state.finished === null &&
    sum(state.byCluster.map(({ size }) => size)) >
      state.peers.filter(({ bytesSent }) => totalBytes(bytesSent) > 0).length
  const whose = isPart ? ' from this machine' : ''
  return [
    ['bytes sent', `${bytes(all)}${whose} (${by})`],
    ['between clusters', `${bytes(between)}${whose}`],
  ]
}

function merged(parts: readonly Readonly<Record<string, number>>[]): Record<string, number> {
  const sums: Record<string, number> = {}
  for (const part of parts)
    for (const [purpose, amount] of Object.entries(part)) sums[purpose] = (sums[purpose] ?? 0) + amount
  return sums
}

interface PeerRow extends PeerView {
  /** Null if none of its contributions is known to be applied. */
  readonly meanStaleness: number | null
  readonly utilisation: number | null
}

/** Peers that took part. Utilisation comes from their own report or, if there is none, from the leader's. */
function summaryPeers(state: SwarmState): readonly PeerRow[] {
  return state.peers
    .filter((peer) => activityOf(peer) !== 'absent' || peer.contributions > 0)
    .map((peer) => ({
      ...peer,
      // In the unit of the run's total.
      steps: Math.round(peer.batches),
      meanStaleness: ratio(peer.stalenessSum, peer.contributions),
      // This is a worker's view: only the leader knows what was applied.
      ...(!knowsRounds(state) &&
        (state.term === 0 || (state.wasLedElsewhere && peer.account !== null)) && {
          contributions: peer.sent,
          steps: peer.account?.steps ?? peer.steps,
        }),
      utilisation: peer.account?.utilisation ?? state.finished?.utilisation[peer.name] ?? null,
    }))
}

const columnsOfPeers: readonly Column<PeerRow>[] = [
  { title: 'peer', align: 'left', spare: 0, text: (peer) => cut(clean(peer.name), 14) },
  { title: 'cluster', align: 'left', spare: 2, text: (peer) => cut(clean(peer.cluster ?? ''), 12) },
  { title: 'rounds', align: 'right', spare: 3, text: (peer) => String(peer.contributions) },
  { title: 'steps', align: 'right', spare: 0, text: (peer) => String(peer.steps) },
  {
    title: 'step/s',
    align: 'right',
    spare: 0,
    text: (peer) => (peer.lastSpeed === null ? '' : speed(peer.lastSpeed)),
  },
  {
    title: 'stale',
    align: 'right',
    spare: 2,
    text: (peer) => peer.meanStaleness?.toFixed(2) ?? '',
  },
  {
    title: 'training',
    align: 'right',
    spare: 0,
    text: (peer) => (peer.utilisation === null ? '-' : percent(peer.utilisation)),
  },
  {
    title: 'emulated',
    align: 'right',
    spare: 1,
    text: (peer) => (peer.account === null ? '-' : percent(peer.account.emulated)),
  },
  {
    title: 'loop p99',
    align: 'right',
    spare: 1,
    text: (peer) => (peer.account === null ? '-' : `${peer.account.eventLoopP99Ms.toFixed(1)} ms`),
  },
  {
    title: 'sent',
    align: 'right',
    spare: 2,
    text: ({ bytesSent, sentInAll }) => (sentInAll === null ? bytesIfKnown(bytesSent) : bytes(sentInAll)),
  },
]

/** Each question with its answers below it. */
function answerLines({ answers, config }: SwarmState, columns: number, colors: Colors): string[] {
  const { after, drift } = answers
  const indented = (label: string, text: string) =>
    wrapped(clean(text), Math.max(1, columns - label.length)).map((line, at) =>
      `${at === 0 ? colors.dim(label) : ' '.repeat(label.length)}${line}`.trimEnd(),
    )
  const listed = (title: string, questions: readonly Compared[]) => [
    colors.dim(title),
    ...questions.flatMap(({ question, answers: own }) => [
      ...indented('  ', question),
      ...own.flatMap(([label, text]) => indented(`    ${label.padEnd(10)}`, text)),
    ]),
    '',
  ]
  return [
    ...(after === null
      ? []
      : listed(
          `${isUnvalidated(config) ? 'training' : 'held-out'} questions (after: version ${after.version})`,
          compared(answers),
        )),
    ...(drift === null ? [] : listed('the general question with the most drift', [driftExample(drift)])),
  ]
}

/** The sample, with the prompt in brackets to set it apart from the generated text. */
function sampleLines(state: SwarmState, columns: number, colors: Colors): string[] {
  if (state.sample === null) return []
  const text = cleanLines(`[${state.sample.prompt}]${state.sample.text}`)
  const lines = text.split('\n').flatMap((line) => wrapped(line, columns - 2))
  return [colors.dim('sample (the prompt is in brackets)'), ...lines.map((line) => `  ${line}`.trimEnd()), '']
}

function wrapped(line: string, columns: number): string[] {
  const characters = [...line]
  const pieces: string[] = []
  for (let at = 0; at < Math.max(characters.length, 1); at += columns)
    pieces.push(characters.slice(at, at + columns).join(''))
  return pieces
}

const validationSizeFacts = ({ validates }: SwarmState): string[][] =>
  Object.entries(validates).map(([site, { measured, of, unit }], at) => [
    at === 0 ? 'validated on' : '',
    `${count(measured)} of ${count(of)} held-out ${unit}${site && ` of ${clean(site)}`}${measured < of ? ', sampled from all of them' : ''}`,
  ])

/** The summary's rows about held-out data: what was never trained on, or that nothing was validated. */
export function heldOutFacts({ config, stage, isValidationUnseen, neverTrained }: SwarmState): string[][] {
  if (isUnvalidated(config))
    return [['validation', 'off, as nothing is held out; the result is the last version']]
  const mayBeSeen = stage !== undefined && !isValidationUnseen
  const label = mayBeSeen ? 'not in this stage' : 'never trained on'
  const parts = Object.entries(neverTrained).map(([site, { heldOut, all, unit }], at) => [
    at === 0 ? label : '',
    `${count(heldOut)} of the ${count(all)} ${unit}${site && ` of ${clean(site)}`}, held out for validation`,
  ])
  if (mayBeSeen) return [...parts, ['validation', 'may include examples that an earlier stage trained on']]
  return parts.length === 0
    ? []
    : [...parts, ['', 'to include them, start a new run with --set run.data.heldOut=0']]
}
