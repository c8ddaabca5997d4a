// Draws the machines, clusters and links of a swarm from a seed, so that rules can be tried on swarms nobody chose.

import { Dice } from '../../base/dice.js'
import { stream } from '../../base/random.js'
import { isObject } from '../../base/records.js'
import { toTwoDigits } from '../../base/statistics.js'
import { devicesSchema } from './schema.js'
import { group } from './unvalidated.js'

const maxMachines = 12
const maxSlowdown = 4
/** The share of swarms in which every machine is a cluster of its own. */
const scatteredShare = 0.25
const localLink = { bytesPerSecond: 125e6, latencyMs: 0.2 }

/** The file as written, with the swarm that `devices.draw` asks for. Invalid values are left for the schema to report. */
export function withDrawnSwarm(file: unknown): unknown {
  const { data: draw } = devicesSchema.shape.draw.safeParse(group(group(file).devices).draw)
  if (!isObject(file) || draw === undefined) return file
  const dice = new Dice(draw.seed, stream.swarms)
  const evenInLog = (least: number, most: number) => least * (most / least) ** dice.roll()
  const machines = dice.whole(2, maxMachines)
  const length = dice.chance(scatteredShare) ? machines : Math.floor(evenInLog(1, machines))
  const clusters = Array.from({ length }, (_, at) => ({ name: `cluster-${at + 1}` }))
  const slowdowns = Array.from({ length: machines }, () => evenInLog(1, maxSlowdown))
  const peers = slowdowns.map((slowdown, at) => ({
    name: `machine-${at + 1}`,
    cluster: (clusters[at] ?? dice.pick(clusters)).name,
    slowdown: toTwoDigits(slowdown / Math.min(...slowdowns)),
  }))
  const line = {
    bytesPerSecond: toTwoDigits(evenInLog(...draw.bytesPerSecond)),
    latencyMs: dice.whole(5, 40),
  }
  const links = [
    { between: 'all', perCluster: true, ...line },
    ...clusters.map(({ name }) => ({ within: name, ...localLink })),
  ]
  return { ...file, clusters, peers, links, run: { startPeers: machines, ...group(file.run) } }
}
