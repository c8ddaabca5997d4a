// Formats a run as text: one line per event, followed by its effects. Routine events are omitted by default.

import type { PeerId } from '../../../base/ids.js'
import type { Effect, PeerEvent } from '../../../protocol/core/events.js'
import type { Message } from '../../../protocol/core/messages.js'
import type { TraceLine } from '../options.js'
import { effectText, eventText } from './trace-format.js'

export interface TranscriptOptions {
  readonly nameOf: (peer: PeerId) => string
  /** Includes heartbeats, pulses and timers without effect. */
  readonly everything?: boolean
}

/** Returns lines such as `  1003 ms  bob: round a3 is trained`, with effects indented below. */
export function transcript(lines: readonly TraceLine[], options: TranscriptOptions): string {
  const text: string[] = []
  for (const { at, peer, event, effects } of lines) {
    const shown = effects.filter((effect) => options.everything === true || !isRoutine(effect))
    if (shown.length === 0 && options.everything !== true && isRoutineEvent(event)) continue
    text.push(`${at.toFixed(0).padStart(6)} ms  ${peer}: ${eventText(event, options.nameOf)}`)
    for (const effect of shown) text.push(`             -> ${effectText(effect, options.nameOf)}`)
  }
  return `${text.join('\n')}\n`
}

/** Frequent timers that say nothing by themselves. */
const routineTimers: readonly string[] = [
  'heartbeat',
  'rejoin',
  'reoffer',
  'gather',
  'time-limit',
  'farewell',
]

function isRoutine(effect: Effect): boolean {
  switch (effect.type) {
    case 'send':
      return isRoutineMessage(effect.message)
    case 'set-timer':
      // The election timer restarts with every message from the leader, so only short ones are worth a line.
      return routineTimers.includes(effect.name) || (effect.name === 'election' && effect.afterMs > 1_000)
    case 'cancel-timer':
      return effect.name === 'election' || routineTimers.includes(effect.name)
    // Only waits for earlier writes, which have their own lines.
    case 'persist':
      return effect.hard === null && effect.entries.length === 0
    // Other reports repeat what is visible from the effects.
    case 'report':
      return !['refused', 'warning', 'deposed'].includes(effect.report.type)
    case 'call':
      return true
    default:
      return false
  }
}

const periodicMessages = ['heartbeat', 'pulse', 'reaches']

const isRoutineMessage = (message: Message): boolean =>
  message.type === 'append' ? message.entries.length === 0 : periodicMessages.includes(message.type)

/** Events and received messages that get a line only if they have an effect that is shown. */
const routineEvents = ['timer', 'stepped', 'connected', 'disconnected', 'persisted', 'contribution-published']
const routineNews = [...periodicMessages, 'version', 'entries', 'farewell', 'append', 'appended', 'redirect']

const isRoutineEvent = (event: PeerEvent): boolean =>
  event.type === 'message' ? routineNews.includes(event.message.type) : routineEvents.includes(event.type)
