// Measures many peers that join at once: 64 in one process, and 16 in separate processes.
import { setTimeout as pause } from 'node:timers/promises'
import { NetworkChild } from './network-child.js'
import { type NetworkRow, networkRow } from './network-row.js'
import { unretriedDials } from './unretried-dials.js'

const crowds = [
  { processes: 1, peersOfEach: 64 },
  { processes: 16, peersOfEach: 1 },
] as const
const lookEveryMs = 20

export async function measuredCrowds(say: (what: string) => void): Promise<NetworkRow[]> {
  const rows: NetworkRow[] = []
  for (const { processes, peersOfEach } of crowds) {
    const where = processes === 1 ? 'in one process' : 'in processes of their own'
    const what = `${processes * peersOfEach} peers ${where} join at once`
    say(what)
    const { seconds, callers } = await joinAtOnce(processes, peersOfEach)
    const calls = callers.flatMap(({ attempts }) => attempts)
    const failed = calls.filter(({ outcome }) => outcome === 'failed').length
    rows.push(
      networkRow(`${what}: all connected after`, seconds, 's', null),
      networkRow(`${what}: failed of ${calls.length} calls`, failed, 'calls', null),
      networkRow(`${what}: failed and not made again`, unretriedDials(callers).length, 'calls', 0),
    )
  }
  return rows
}

/** All other peers get the address of the first one at the same moment. */
async function joinAtOnce(processes: number, peersOfEach: number) {
  using all = new DisposableStack()
  const children = Array.from({ length: processes }, () => all.use(new NetworkChild()))
  const [first] = children
  const host = await first.ask('start', {})
  // Waits until all processes are loaded, which is not part of joining.
  await Promise.all(children.map((child) => child.ask('memory')))
  const began = performance.now()
  const guestsOf = (child: NetworkChild) => (child === first ? peersOfEach - 1 : peersOfEach)
  await Promise.all(children.map((child) => child.ask('crowd', guestsOf(child), host.addresses[0])))
  while ((await first.ask('peers')) < processes * peersOfEach - 1) await pause(lookEveryMs)
  const seconds = (performance.now() - began) / 1000
  const callers = await Promise.all(children.map((child) => child.ask('calls')))
  return { seconds, callers: callers.flat() }
}
