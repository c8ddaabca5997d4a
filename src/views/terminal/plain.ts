// The plain view: prints a readable line for each noteworthy record, for logs and pipes.

import { sum } from '../../base/statistics.js'
import {
  localStepsIn,
  type RecordOf,
  type RunRecord,
  roundsIn,
  trainingLossOf,
} from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { apartText, lossChange, rejoinedText } from '../format/apart-text.js'
import { timeLeft } from '../format/clock.js'
import { clusterColumns, workersText } from '../format/clusters-text.js'
import { engineLines } from '../format/engine-text.js'
import {
  bytes,
  clean,
  cleanLines,
  count,
  duration,
  loss,
  lossUnit,
  percent,
  progressText,
  quality,
  speed,
} from '../format/format.js'
import { JoinHints } from '../format/join-hints.js'
import { modelFacts } from '../format/model-text.js'
import { countsText, several, sourceLosses } from '../format/numbers.js'
import { preparation } from '../format/preparation.js'
import { batchShareText, changeText, recipeText, sharingTexts } from '../format/recipe-text.js'
import { awaitedText, siteText } from '../format/sites-text.js'
import type { LossPoint } from '../state/loss-curve.js'
import { progressOf, remainingMs } from '../state/progress.js'
import type { SwarmState } from '../state/swarm-state.js'
import type { View } from '../view.js'
import { BriefFilter } from './brief-filter.js'
import { DatasetNotices } from './corpus-text.js'
import { describeStopRule, EndNotices } from './end-notices.js'
import { faultLine } from './fault-line.js'
import type { Screen } from './screen.js'

/** The time without any line after which a step is shown, and the time between two lines about a preparation. */
const intervals = {
  brief: { stepMs: 30_000, preparingMs: 30_000 },
  verbose: { stepMs: 3000, preparingMs: 10_000 },
}

export class PlainView implements View {
  #startedMs: number | null = null
  #nowMs = 0
  #shownMs: number | null = null
  readonly #shownOnce = new Set<string>()
  readonly #hints = new JoinHints()
  readonly #ends: EndNotices
  readonly #brief = new BriefFilter()
  readonly #datasets = new DatasetNotices()
  /** When the progress of each peer in preparing its text was last shown. */
  readonly #preparingMs = new Map<string, number>()
  /** What was last shown about each subject that is reported again and again. */
  readonly #latest = new Map<string, string>()

  constructor(
    readonly screen: Screen,
    readonly detail: keyof typeof intervals,
  ) {
    // In brief output, the lines about versions carry the time that is left.
    this.#ends = new EndNotices({ followsEstimate: this.#isVerbose })
  }

  get #isVerbose(): boolean {
    return this.detail === 'verbose'
  }

  record(state: SwarmState, record: RunRecord): void {
    this.#startedMs ??= state.startedMs
    this.#nowMs = state.nowMs ?? 0
    const line = this.#isVerbose || this.#brief.accepts(state, record) ? this.#line(state, record) : null
    const engine = record.type === 'engine' ? engineLines(record, this.#isVerbose) : []
    for (const text of [line, ...engine, ...this.#datasets.next(record, this.#isVerbose)]) {
      if (text !== null) this.#print(`${clean(record.peer).padEnd(8)}  ${clean(text)}`)
    }
    const hint = record.type === 'listening' ? this.#hints.next(record) : null
    if (hint !== null) this.#print(hint)
  }

  note(text: string): void {
    for (const line of cleanLines(text).split('\n')) this.#print(line)
  }

  close(): void {}

  #print(line: string): void {
    this.#shownMs = this.#nowMs
    const gone = this.#startedMs === null ? 0 : this.#nowMs - this.#startedMs
    this.screen.write(`${duration(gone).padStart(6)}  ${line}\n`)
  }

  /** The line for a record; null if it says nothing new. */
  #line(state: SwarmState, record: RunRecord): string | null {
    switch (record.type) {
      case 'run-started':
        return this.#once('run', startLine(record))
      case 'listening':
        return record.addresses.length === 0
          ? 'does not announce its addresses'
          : `listens on ${record.addresses.join(' ')}`
      case 'replay':
        return record.off === undefined
          ? `replays ${record.conversations} samples from the base model to limit forgetting (weight ${record.weight})`
          : this.#once(record.off, `replay against forgetting is off: ${record.off}`)
      case 'joined':
        return this.#once(
          `joined ${record.id}`,
          `joined cluster ${record.cluster} as a ${record.replica ? 'replica' : 'worker'}`,
        )
      case 'left':
        this.#shownOnce.delete(`joined ${record.id}`)
        return this.#once(`left ${record.id} ${state.version}`, `left (${record.reason})`)
      case 'leader':
        return this.#once(
          `leader ${record.term}`,
          `${record.leader} leads term ${record.term} (${record.reason})`,
        )
      case 'deposed':
        return `stepped down from term ${record.term} (${record.reason})`
      case 'voters':
        return this.#votersLine(record)
      case 'fault':
        return faultLine(record)
      case 'recovered':
        return `recovered by force (generation ${record.epoch}): ${record.reason}`
      case 'step-loss':
        return this.#stepLine(record)
      case 'contributed':
        // If the leader's records are shown too, its line about the applied contribution says more.
        return state.term > 0
          ? null
          : `sends the result of its round (${bytes(record.bytes)}, ${record.codec})${ifReported(record.loss)}`
      case 'applied':
        return this.#once(`applied ${record.version}`, appliedLine(state, record, this.#isVerbose))
      case 'apart':
        return apartLine(record)
      case 'rejoined':
        return rejoinedText(record)
      case 'expired':
        return this.#once(
          `expired ${record.assignment}`,
          `${record.assignment} of ${record.worker} expired (${record.reason})`,
        )
      case 'validated':
        return this.#validationLine(record)
      case 'homes':
        return this.#sitesLine(record)
      case 'time-spent':
        return null
      // The command has said that already.
      case 'changed':
        return this.#isVerbose ? changeText(record) : null
      case 'checkpoint':
        return `checkpoint of version ${record.version} at ${record.path}`
      case 'refused':
        return `refused ${record.what}${record.from === null ? '' : ` from ${record.from}`}: ${record.reason}`
      case 'corpus':
        return `received ${bytes(record.bytes)} of the corpus from members`
      case 'warning':
        return record.isNote || record.isWait ? record.message : `warning: ${record.message}`
      case 'stop-rule': {
        // The outlook names the instant.
        if (Object.keys(record.stop).join() === 'until') return null
        const line = `the run ends ${describeStopRule(record.stop, this.#nowMs, state.pass)}`
        return this.#once(line, line)
      }
      case 'clusters': {
        // Verbose output of a leader on this machine has a line for each peer that joins.
        if ((!state.isLedElsewhere && this.#isVerbose) || record.clusters.length < 2) return null
        const line = `${state.isLedElsewhere ? 'clusters:' : 'leads the clusters'} ${record.clusters.map((row) => `${row.cluster} (${clusterColumns.machines(row)})`).join(', ')}`
        return this.#hasChanged('clusters', line) ? line : null
      }
      case 'outlook':
        return record.fromHistory ? null : this.#ends.next(record, record.pass ?? state.pass)
      case 'tuned':
        return this.#recipeLine(state.tuned ?? record)
      case 'batch-share':
        return batchShareText(record)
      case 'codec-chosen':
        return `compresses its contributions with ${record.reason}`
      case 'preparing':
        return this.#preparingLine(record)
      case 'following':
        return record.validated === undefined ? null : this.#validationLine(record.validated)
      case 'transfer':
        return record.bytes === record.total ? `fetched ${record.what} (${bytes(record.total)})` : null
      case 'peer-finished':
        return `stopped after ${record.steps} steps, having trained ${Math.round(record.utilisation * 100)} % of the time`
      case 'run-finished':
        return this.#once('finished', `run finished: ${record.reason}`)
      // The summary shows samples and the best version, and commands print advice about lost voters and pauses. The rest is
      // for the live view and scripts.
      case 'sample':
      case 'answers':
      case 'drift':
      case 'best':
      case 'assigned':
      case 'called':
      case 'catching-up':
      case 'digest':
      case 'status':
      case 'already-finished':
      case 'paused':
      case 'stage':
      case 'needed':
      case 'run-stopped':
      case 'stranded':
      case 'engine':
      case 'text':
        return null
      default:
        return ((_: never) => null)(record)
    }
  }

  /** Shares and epochs change with every contribution, so they are shown only along with new losses. */
  #sitesLine(table: RecordOf<'homes'>): string | null {
    const awaited = awaitedText(table)
    const measured = table.homes.filter((site) => site.loss !== null)
    const news = awaited ?? measured.map((site) => site.loss).join()
    if (!this.#hasChanged('sites', news)) return null
    if (awaited !== null) return `the run ${awaited}`
    return measured.length === 0 ? null : `sites: ${measured.map(siteText).join('; ')}`
  }

  #validationLine(at: LossPoint & { readonly sources?: Readonly<Record<string, number>> }): string | null {
    const { accuracy, exact } = at
    const counts =
      exact !== undefined && accuracy === undefined
        ? `, exact match ${percent(exact.right / exact.of)}${countsText(exact, 'answers')}`
        : countsText(exact)
    const line = `validation at version ${at.version}: ${loss(at.loss)} ${lossUnit(at)}, ${quality(at).join(' ')}${counts}${at.sources ? ` (${sourceLosses(at.sources)})` : ''}`
    return this.#once(`validated ${at.version}`, line)
  }

  /** Prints a fact that several peers may report only once. */
  #once(fact: string, line: string): string | null {
    if (this.#shownOnce.has(fact)) return null
    this.#shownOnce.add(fact)
    return line
  }

  #hasChanged(subject: string, news: string): boolean {
    const before = this.#latest.get(subject)
    this.#latest.set(subject, news)
    return news !== before
  }

  #preparingLine({ peer, doing, share, leftMs }: RecordOf<'preparing'>): string | null {
    const told = this.#preparingMs.get(peer)
    if (told !== undefined && this.#nowMs - told < intervals[this.detail].preparingMs) return null
    this.#preparingMs.set(peer, this.#nowMs)
    return `is ${preparation(doing)}: ${percent(share)}, about ${duration(leftMs)} left`
  }

  /** A new leader repeats what its predecessor reported, so unchanged voters are not shown again. */
  #votersLine({ voters, next, reason }: RecordOf<'voters'>): string | null {
    const nextVoters = next === null ? '' : `; next: ${next.join(', ')}`
    const sets = `voters: ${voters.join(', ')}${nextVoters}`
    return this.#hasChanged('voters', sets) ? `${sets} (${reason})` : null
  }

  #recipeLine(tuned: RecordOf<'tuned'>): string | null {
    const shared = sharingTexts(tuned.teams?.filter(({ choice }) => choice === 'shared'))
    const text = [recipeText(tuned), ...shared].join('; ')
    return this.#hasChanged('recipe', text) ? `recipe: ${text} (${tuned.reason})` : null
  }

  #stepLine(record: RecordOf<'step-loss'>): string | null {
    const first = !this.#shownOnce.has('step-loss')
    this.#shownOnce.add('step-loss')
    if (!first && this.#shownMs !== null && this.#nowMs - this.#shownMs < intervals[this.detail].stepMs)
      return null
    return `step ${record.step} of ${record.steps} on version ${record.version}: ${record.loss === 0 ? '' : `loss ${loss(record.loss)}, `}${Math.round(record.ms)} ms`
  }
}

/** A user's loop need not report its loss. */
const ifReported = (nats: number): string => (nats === 0 ? '' : `, loss ${loss(nats)}`)

function startLine(record: RecordOf<'run-started'>): string {
  const verb = record.resumed ? 'resumes' : 'enters'
  const model = record.config ? ` (${modelFacts(record.config as RunConfig, record.base).join(', ')})` : ''
  return `${verb} run ${record.name} (${record.run.slice(0, 8)}), ${count(record.parameters)} parameters${model}`
}

function appliedLine(state: SwarmState, record: RecordOf<'applied'>, isVerbose: boolean): string {
  const progress = progressOf(state)
  const place =
    progress?.unit === 'versions'
      ? progressText({ ...progress, done: record.version })
      : `version ${record.version}${progress?.unit === 'passes' ? `, ${progressText(progress)}` : ''}`
  if (record.lossBefore !== undefined)
    return `${place}: ${count(record.steps)} steps trained without a leader, from ${record.worker}, ${lossChange(record.lossBefore, record.loss)}`
  const part = record.fragment === undefined ? '' : `, fragment ${record.fragment}`
  const pace = `, staleness ${record.staleness}, ${speed(sum(roundsIn(record).map((round) => round.speed)))} steps/s`
  const left =
    state.times && remainingMs(state) && progress?.share !== 1
      ? `, ${timeLeft(state.times, state.nowMs ?? 0)}`
      : ''
  const returned =
    record.apart === undefined ? '' : `; includes ${count(record.apart)} steps taken without a leader`
  return `${place}: ${several(localStepsIn(record), 'step')} of ${workersText(record)}${part}${ifReported(trainingLossOf(record))}${isVerbose ? pace : left}${returned}`
}

/** The first line explains the situation; later ones show the progress. */
function apartLine(record: RecordOf<'apart'>): string {
  return record.loss === null
    ? `cannot find a leader: keeps training from version ${record.since} with the peers that it can reach`
    : `${count(record.steps)} steps, loss ${loss(record.loss)}: ${apartText(record)}`
}
