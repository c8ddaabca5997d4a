// Adds records to the history that the live page shows.

import { type RecordOf, type RunRecord, trainingLossOf } from '../../protocol/records.js'
import { afterRecord, isRepeated, withoutPeer } from '../state/fold.js'
import { inserted, type LossPoint } from '../state/loss-curve.js'
import { ownStretchesAfter, runMs, stretchesAfter } from '../state/run-time.js'
import { knowsRounds } from '../state/swarm-state.js'
import { noteCurves } from './curves.js'
import { type Digest, emptyHistory, type History } from './history.js'
import { addLines } from './record-lines.js'
import type { PageRecord } from './records.js'
import { noteRound, stopRounds } from './rounds.js'

/** Adds a record. If several peers report the same fact, it counts once. */
export function applyRecord(history: History, record: PageRecord): void {
  // Versions start again from 0, and would pass for repetitions.
  if (record.type === 'stage' && record.version === undefined) Object.assign(history, emptyHistory())
  const ms = timeOnPage(history, record)
  if (record.type === 'note') {
    if (record.gone !== null) {
      history.state = withoutPeer(history.state, record.gone)
      stopRounds(history, record.gone, ms)
    }
    return addLines(history, record, ms)
  }
  if (isRepeated(history.state, record)) return
  const before = history.state
  history.state = afterRecord(before, record)
  const isOutdated = history.state === before
  if (record.type === 'listening') history.names[record.id] = record.peer
  if (record.type === 'joined') history.names[record.id] = record.name
  noteRound(history, record, ms)
  if (!isOutdated) noteCurves(history, record, ms)
  addLines(history, record, ms)
  noteOfRun(history, record, ms)
}

function timeOnPage(history: History, record: PageRecord): number {
  const atMs = Date.parse(record.time)
  let { stretches } = history.state
  if (record.type !== 'note') {
    stretches = stretchesAfter(stretches, record)
    history.ownStretches = ownStretchesAfter(history.ownStretches, record)
  }
  const known = runMs(stretches, Infinity) > 0 ? stretches : history.ownStretches
  history.nowMs = Math.max(runMs(known), runMs(known, Math.max(atMs, history.state.nowMs ?? 0)))
  return runMs(known, atMs)
}

const maxPoints = 2_000

function noteOfRun(history: History, record: RunRecord, ms: number): void {
  const { plots, state } = history
  const plot = (
    curve: keyof typeof plots,
    { version, loss }: LossPoint,
    steps = state.countedSteps,
  ): void => {
    // A loss of NaN is recorded as null.
    if (loss !== null) plots[curve] = inserted(plots[curve], { ms, steps, version, loss }, maxPoints)
  }
  switch (record.type) {
    case 'run-started':
      history.dataset = { ...history.dataset, tokens: record.trainTokens }
      return
    case 'text':
      history.dataset = {
        ...history.dataset,
        source: record.source,
        conversations: record.conversations?.train,
      }
      return
    case 'listening':
      if (record.link !== undefined) history.links[record.peer] = record.link
      return
    case 'applied':
      return plot('training', { ...record, loss: trainingLossOf(record) })
    case 'validated':
      return plot('validation', record, record.steps)
    case 'following':
      // With the history, each loss arrives with its own time and steps.
      if (knowsRounds(state)) return
      return record.validated && plot('validation', record.validated, record.steps)
    case 'digest':
      history.digests = withDigest(history.digests, record)
  }
}

const maxDigests = 16

function withDigest(
  digests: readonly Digest[],
  { version, digest, peer }: RecordOf<'digest'>,
): readonly Digest[] {
  const known = digests.find((one) => one.version === version)
  const before = known?.peers[digest] ?? []
  if (before.includes(peer)) return digests
  const peers = { ...known?.peers, [digest]: [...before, peer] }
  return [...digests.filter((one) => one !== known), { version, peers }]
    .sort((a, b) => a.version - b.version)
    .slice(-maxDigests)
}
