// Turns records into the text lines of the live page: leaders, ledger and events.

import { stoppedByUser } from '../../protocol/core/reasons.js'
import { type FaultKind, localStepsIn } from '../../protocol/records.js'
import { lossChange, rejoinedText } from '../format/apart-text.js'
import { workersText } from '../format/clusters-text.js'
import { changeText } from '../format/recipe-text.js'
import { type History, type Line, nameOf } from './history.js'
import type { PageRecord } from './records.js'

export function addLines(history: History, record: PageRecord, ms: number): void {
  const line = (text: string): Line => ({ ms, text: withNames(history, text) })
  const event = (text: string): void => {
    history.events = withLine(history.events, line(text))
  }
  const problem = (text: string, until?: string): void => {
    // Of what went wrong before a resume, only a peer that is still gone matters.
    const isProblem = until !== undefined || Date.parse(record.time) >= history.resumedMs
    history.events = withLine(history.events, { ...line(text), isProblem, ...(until && { until }) })
  }
  const entry = (text: string): void => {
    history.ledger = withLine(history.ledger, line(text))
  }
  switch (record.type) {
    case 'note':
      return record.gone === null ? event(record.text) : problem(record.text, record.gone)
    case 'leader':
      history.leaders = withLine(history.leaders, {
        ms,
        text: `term ${record.term}: ${record.leader}, ${record.reason}`,
      })
      return
    case 'deposed':
      return problem(`${record.peer} stepped down: ${record.reason}`)
    case 'voters': {
      const next = record.next === null ? '' : `, to be ${record.next.join(', ')}`
      return entry(`voters ${record.voters.join(', ')}${next}: ${record.reason}`)
    }
    case 'applied': {
      const change = record.lossBefore === undefined ? '' : `; ${lossChange(record.lossBefore, record.loss)}`
      const returned =
        record.apart === undefined ? '' : ` (${record.apart} trained without a leader${change})`
      return entry(
        `${record.index}: version ${record.version} by ${workersText(record)}, ${localStepsIn(record)} steps${returned}, staleness ${record.staleness}`,
      )
    }
    case 'apart':
      // Later records of this kind only update the peer's row.
      if (record.loss !== null) return
      return event(`${record.peer} cannot reach a leader and keeps training from version ${record.since}`)
    case 'rejoined':
      return event(`${record.peer}: ${rejoinedText(record)}`)
    case 'expired':
      return entry(`round of ${record.worker} expired: ${record.reason}`)
    case 'joined': {
      const { name, cluster, replica } = record
      resolve(history, name)
      return event(`${name} joined ${cluster}${replica ? ' and holds the outer state' : ''}`)
    }
    case 'left': {
      const text = `${record.name} left: ${record.reason}`
      return record.reason.includes(stoppedByUser) ? event(text) : problem(text, record.name)
    }
    case 'fault':
      return problem(
        `${record.peers.join(', ')} ${faultLabels[record.what]} for ${record.forSeconds.toFixed(1)} s, on purpose`,
      )
    case 'changed':
      return event(changeText(record))
    case 'recovered':
      return event(`recovered by force (generation ${record.epoch}): ${record.reason}`)
    case 'refused': {
      const from = record.from === null ? '' : ` from ${record.from}`
      return event(`${record.peer} refused ${record.what}${from}: ${record.reason}`)
    }
    case 'warning': {
      const text = `${record.peer}: ${record.message}`
      // Notices of a long wait would stay among the warnings after it has ended.
      if (record.isNote || record.isWait) return event(text)
      return problem(text, seeksLeader.test(record.message) ? record.peer : undefined)
    }
    case 'step-loss':
      return record.step === 1 ? resolve(history, record.peer) : undefined
  }
}

const seeksLeader = /^(Still looking|No sign of life)/

/** Keeps the problems that the return of a peer has ended as ordinary events. */
function resolve(history: History, peer: string): void {
  history.events = history.events.map((line) =>
    line.until === peer ? { ms: line.ms, text: line.text } : line,
  )
}

const faultLabels: Record<FaultKind, string> = {
  kill: 'killed',
  pause: 'paused',
  isolate: 'cut off from all others',
  split: 'cut off from the other clusters',
  mute: 'muted',
}

/** Matches peer ids, which are common in reasons. */
const peerIds = /\b12D3KooW[1-9A-HJ-NP-Za-km-z]{44}\b/g

const withNames = (history: History, text: string): string =>
  text.replace(peerIds, (id) => nameOf(history, id))

const maxLines = 100

/** Skips duplicates: several peers report the same thing at about the same time. */
function withLine(lines: readonly Line[], line: Line): readonly Line[] {
  if (lines.slice(-8).some(({ text }) => text === line.text)) return lines
  return [...lines.slice(1 - maxLines), line]
}
