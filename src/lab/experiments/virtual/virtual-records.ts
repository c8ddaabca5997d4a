// Converts reports of a simulation to the records of a real run. The virtual clock starts in 1970.
import type { EventRecord } from '../../../protocol/core/reports.js'
import type { SimulatedReport } from '../../simulator/options.js'

export const timeAt = (ms: number): string => new Date(ms).toISOString()

export function recordOf({ at, peer, ...report }: SimulatedReport): EventRecord {
  // These records name the peer that they are about, although the leader writes them.
  const name = report.type === 'joined' || report.type === 'left' ? report.name : peer
  return { time: timeAt(timeOfEvent(at, report)), peer: name, ...report } as EventRecord
}

/** The steps of a round are reported together at its end, so the time of each has to be reconstructed. */
function timeOfEvent(at: number, report: Omit<SimulatedReport, 'at' | 'peer'>): number {
  if (report.type !== 'step-loss') return at
  const { step, steps, ms } = report as Extract<EventRecord, { type: 'step-loss' }>
  return at - (steps - step) * ms
}
