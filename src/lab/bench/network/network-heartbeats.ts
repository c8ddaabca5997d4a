// Measures heartbeats over a link that is saturated by bulk transfers and has a queue of up to 200 ms.
import { heartbeatMs } from '../../../protocol/core/deadlines.js'
import { openNamespaces } from './namespaces.js'
import { bytesPerSecond, startPeers } from './network-peers.js'
import { type NetworkRow, networkRow } from './network-row.js'

/**
 * A slow link, and one on which a single chunk takes a second. The latter is measured for at most a minute.
 */
const lines = [
  { megabits: 10, mostMinutes: Number.POSITIVE_INFINITY },
  { megabits: 2, mostMinutes: 1 },
] as const
/** Duration of each of the repeated transfers that keep the line busy. */
const fetchSeconds = 3.2

export async function measuredHeartbeats(
  minutes: number,
  say: (what: string) => void,
): Promise<NetworkRow[]> {
  const rows: NetworkRow[] = []
  for (const { megabits, mostMinutes } of lines)
    rows.push(...(await heartbeatsAt(megabits, Math.min(minutes, mostMinutes), say)))
  return rows
}

async function heartbeatsAt(
  megabits: number,
  minutes: number,
  say: (what: string) => void,
): Promise<NetworkRow[]> {
  await using namespaces = await openNamespaces(2, megabits)
  const how = namespaces === null ? 'by an emulated link' : 'by tc'
  const rate = bytesPerSecond(megabits)
  const links =
    namespaces === null
      ? [{ between: ['a', 'b'] as [string, string], bytesPerSecond: rate, latencyMs: 0 }]
      : []
  say(`heartbeats beside bulk at ${megabits} Mbit/s ${how}, for ${minutes} minutes`)
  using peers = await startPeers(2, { namespaces, links })
  const [donor, taker] = peers.children
  const [donorId, takerId] = peers.ids
  await donor.ask('serve', fetchSeconds * rate)
  const times = Math.floor((minutes * 60_000) / heartbeatMs)
  const bulk = taker.ask('fetchFor', minutes * 60_000, [donorId])
  const sent = await donor.ask('beat', takerId, heartbeatMs, times)
  const { bytes, ms } = await bulk
  const beats = await taker.ask('beats')
  const came = new Map(beats.map((beat) => [beat.number, beat.ms]))
  const delays = sent.map((ms, number) => (came.get(number) ?? Infinity) - ms)
  const lost = delays.filter((delay) => !Number.isFinite(delay)).length
  const late = delays.filter((delay) => delay > heartbeatMs).length - lost
  const usual = [...delays].sort((a, b) => a - b)[Math.floor(delays.length / 2)]
  const worst = Math.max(...delays.filter(Number.isFinite), 0)
  const what = `heartbeats beside bulk, ${megabits} Mbit/s ${how}, ${minutes} min`
  return [
    networkRow(`${what}: missed of ${sent.length}`, lost, 'heartbeats', null),
    networkRow(`${what}: later than the next was sent`, late, 'heartbeats', null),
    networkRow(`${what}: usual way`, usual, 'ms', 200),
    networkRow(`${what}: longest way`, worst, 'ms', 200),
    networkRow(`${what}: bulk meanwhile`, bytes / 1e6 / (ms / 1000), 'MB/s', rate / 1e6),
  ]
}
