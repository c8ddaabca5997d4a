// The top of the page: progress, quality of the model, leader.
import { timeLeft } from '../../format/clock.js'
import { count, duration, loss, progressText, quality } from '../../format/numbers.js'
import { recipeText } from '../../format/recipe-text.js'
import { Facts } from './facts.js'
import type { Feed } from './feed.js'

const linkLabels: Record<Feed['link'], string> = {
  connecting: 'connecting',
  live: 'live',
  lost: 'connection lost, trying again',
  stopped: 'stopped; this page continues when the run does',
  ended: 'the run has ended',
}

export function Head({ history: { state, invitation, nowMs }, progress, link }: Feed) {
  const { name, run, parameters, leader, term, version, steps, validation, best, tuned, finished } = state
  const { rule, remainingMs, times } = progress
  const share = finished?.ok === true ? 1 : (rule?.share ?? null)
  const latest = validation.at(-1)
  const speed = state.peers
    .filter((peer) => peer.phase !== 'ended')
    .reduce((sum, peer) => sum + (peer.speed ?? 0), 0)
  const facts: readonly (readonly [string, string])[] = [
    ...(latest === undefined ? [] : [['validation loss', loss(latest.loss)] as const, quality(latest)]),
    ...(best?.isResult ? [[`best loss, version ${best.version}`, loss(best.loss)] as const] : []),
    ['version', String(version)],
    ['local steps', count(steps)],
    ...(speed > 0 ? [['steps/s, all peers', speed.toFixed(speed < 10 ? 1 : 0)] as const] : []),
    ['leader', leader === null ? 'none' : `${leader}, term ${term}`],
    ['time', duration(nowMs)],
  ]
  return (
    <header>
      <h1>{name === null ? 'skein' : `skein: ${name}`}</h1>
      <p>{run !== null && `run ${run.slice(0, 8)}, ${count(parameters ?? 0)} parameters`}</p>
      <output class={`link ${link}`}>{linkLabels[link]}</output>
      {share !== null && <progress value={share} aria-label="progress of the run" />}
      <p class={finished?.ok === false ? 'bad' : ''}>
        {finished?.reason ?? (rule === null ? '' : progressText(rule))}
        {finished === null &&
          rule !== null &&
          times !== null &&
          `, ${timeLeft(times, (times.endMs ?? 0) - (remainingMs ?? 0))}`}
      </p>
      <Facts all={facts} />
      {tuned !== null && (
        <p class="recipe">
          Recipe: {recipeText(tuned)}
          <br />
          Why: {tuned.reason}
        </p>
      )}
      {link === 'live' && invitation !== null && (
        // Relative, so that it also works if the page was opened from another machine.
        <a href={`join/#${invitation}`}>Train in this browser too</a>
      )}
    </header>
  )
}
