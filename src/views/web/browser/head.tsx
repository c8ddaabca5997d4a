// The top of the page: model, data, time left and quality.

import { sum } from '../../../base/statistics.js'
import { dayAndTime, span } from '../../format/clock.js'
import { modelFacts } from '../../format/model-text.js'
import { count, intervalText, loss, percent, progressText, quality, several } from '../../format/numbers.js'
import { hasStopped, type PeerView } from '../../state/peer-view.js'
import { runMs } from '../../state/run-time.js'
import { peerOf } from '../../state/swarm-state.js'
import type { History } from '../history.js'
import type { ProgressUpdate } from '../records.js'
import { Facts } from './facts.js'
import type { Feed } from './feed.js'

const linkLabels: Record<Feed['link'], string> = {
  connecting: 'connecting',
  live: 'live',
  lost: 'connection lost, trying again',
  stopped: 'stopped; this page continues when the run does',
  failed: 'failed; this page continues when the run is resumed',
  ended: 'the run has ended',
}

type Fact = readonly [label: string, value: string]

export function Head({ history, progress, link, failure }: Feed) {
  const { state, links, nowMs } = history
  const { name, run, config, base, parameters, version, steps, finished, leader } = state
  const invitation = Object.entries(links).find(([peer]) => !hasStopped(peerOf(state, peer)))?.[1]
  const { rule } = progress
  const share = finished?.ok === true ? 1 : (rule?.share ?? null)
  const speed = sum(state.peers.map((peer) => (trains(peer, leader) ? (peer.speed ?? 0) : 0)))
  const isRunning = finished === null && link === 'live'
  const facts: readonly Fact[] = [
    ...(isRunning ? timeFacts(progress) : []),
    ...qualityFacts(history),
    ['version', String(version)],
    ['local steps', count(steps)],
    ...(isRunning && speed > 0 && state.peers.some(({ contributions }) => contributions > 0)
      ? [['steps/s, all peers', speed.toFixed(speed < 10 ? 1 : 0)] as const]
      : []),
    ['elapsed', span((isRunning ? 0 : runMs(state.stretches)) || nowMs)],
    ...(isRunning ? [['leader', leader ?? 'none'] as const] : []),
  ]
  const [model, ...how] = config === null ? [] : modelFacts(config, base)
  const data = dataText(history)
  return (
    <header>
      <h1>{name === null ? 'skein' : `skein: ${name}`}</h1>
      <p>{run !== null && `run ${run.slice(0, 8)}`}</p>
      <output class={`link ${link}`}>{linkLabels[link]}</output>
      {model !== undefined && (
        <p class="subject">
          <span>
            Model: <b>{model}</b>, {[...how, `${count(parameters ?? 0)} trained parameters`].join(', ')}
          </span>
          {data !== '' && <span>Data: {data}</span>}
        </p>
      )}
      {share !== null && <progress value={share} aria-label="progress of the run" />}
      <p class={finished?.ok === false || failure !== null ? 'bad' : ''}>
        {failure ?? finished?.reason ?? (rule === null ? '' : progressText(rule))}
      </p>
      <Facts all={facts} />
      {link === 'live' && invitation !== undefined && (
        // Relative, so that it also works if the page was opened from another machine.
        <a href={`join/#${invitation}`}>Train in this browser too</a>
      )}
    </header>
  )
}

/** A peer keeps its last speed while it rests, or waits for a leader. */
const trains = ({ phase }: PeerView, leader: string | null): boolean =>
  phase === 'apart' || (leader !== null && phase !== 'paused' && phase !== 'ended')

function dataText({ state: { config, homes }, dataset: { source, conversations, tokens } }: History): string {
  if (config?.data.at === 'home') {
    const sizes = homes?.homes.map((site) => site.tokens) ?? []
    return sizes.length === 0
      ? 'stays at each site'
      : `${count(sum(sizes))} tokens that stay at ${several(sizes.length, 'site')}`
  }
  return [
    source?.startsWith('hf://') ? source : source?.split(/[\\/]/).findLast(Boolean),
    conversations && `${count(conversations)} conversations`,
    tokens && `${count(tokens)} tokens`,
  ]
    .filter(Boolean)
    .join(', ')
}

function timeFacts({ times, remainingMs }: ProgressUpdate): Fact[] {
  if (times?.endMs == null || remainingMs === null) return [['time left', 'unknown']]
  const until = dayAndTime(times.endMs, times.endMs - remainingMs)
  return [[`time left, until ${until}`, `${times.isEstimate ? 'about ' : ''}${span(remainingMs)}`]]
}

/** The latest point, after that from before training if it is known. */
const endsOf = <Point extends { readonly version: number }>(points: readonly Point[] = []): Point[] =>
  points.filter(({ version }, at) => version === 0 || at === points.length - 1)

/** Validation may be many versions behind training, so each figure names its own. */
const labelAt = (label: string, points: readonly { readonly version: number }[]): string =>
  `${label}, version ${points.map(({ version }) => version).join(' → ')}`

function qualityFacts({ state: { validation, training, best }, curves }: History): Fact[] {
  const ends = endsOf(validation)
  if (ends.length === 0) return training.slice(-1).map((point) => ['training loss', loss(point.loss)])
  // A base model hardly ever matches word for word, so a rise from its score would flatter the run.
  const exact = endsOf(curves.find(({ metric }) => metric === 'exact match')?.points).slice(-1)
  const [measure, value] = quality(ends[ends.length - 1])
  const counts = (exact.at(-1) ?? ends.at(-1))?.exact
  return [
    [labelAt('validation loss', ends), ends.map((point) => loss(point.loss)).join(' → ')],
    exact.length > 0
      ? [labelAt('accuracy (exact match)', exact), percent(exact[0].value)]
      : [labelAt(measure, ends.slice(-1)), value],
    ...(counts
      ? [[`95 % confidence interval, ${counts.right} of ${counts.of} right`, intervalText(counts)] as const]
      : []),
    ...(best?.isResult ? [[`best loss, version ${best.version}`, loss(best.loss)] as const] : []),
  ]
}
