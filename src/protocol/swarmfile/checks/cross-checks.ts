// Checks that involve several keys, which the schema cannot express: names of peers and clusters must match,
// and counts must be consistent.

import type { Problem } from '../issues.js'
import { group, isText, list, names, type Unvalidated } from '../unvalidated.js'
import { defaults, runChecks } from './run-checks.js'

/** All inconsistencies between keys of the file. */
export function crossChecks(raw: unknown): readonly Problem[] {
  const file = group(raw)
  return [
    ...repeated('clusters', names(file.clusters)),
    ...repeated('peers', names(file.peers)),
    ...unknownClusters(file),
    ...links(file),
    ...devices(file),
    ...sizes(file),
    ...runChecks(file),
    ...validator(file),
    ...hierarchy(file),
    ...faults(file),
  ]
}

function repeated(key: string, found: readonly unknown[]): readonly Problem[] {
  return found.flatMap((name, at) => {
    const first = found.indexOf(name)
    if (!isText(name) || first === at) return []
    return [{ path: [key, at, 'name'], text: `${key}.${at}.name ${name} is already used by ${key}.${first}` }]
  })
}

function unknownClusters(file: Unvalidated): readonly Problem[] {
  const known = names(file.clusters)
  return list(file.peers).flatMap((peer, at) => {
    const cluster = group(peer).cluster
    if (!isText(cluster) || known.includes(cluster)) return []
    const text = `peers.${at}.cluster ${cluster} is not one of the clusters (${known.filter(isText).join(', ')})`
    return [{ path: ['peers', at, 'cluster'], text }]
  })
}

function links(file: Unvalidated): readonly Problem[] {
  const known = names(file.clusters).filter(isText)
  const seen = new Map<string, number>()
  return list(file.links).flatMap((link, at): Problem[] => {
    const { between, within } = group(link)
    if ((between === undefined) === (within === undefined)) {
      const text = `links.${at} needs either \`between\` (two clusters) or \`within\` (one cluster)`
      return [{ path: ['links', at], text }]
    }
    const key = within === undefined ? 'between' : 'within'
    const ends = within === undefined ? list(between) : [within, within]
    const path = ['links', at, key]
    if (ends.length !== 2 || !ends.every(isText)) return []
    const unknown = new Set(ends.filter((end) => !known.includes(end)))
    if (unknown.size > 0)
      return [...unknown].map((end) => ({
        path,
        text: `links.${at}.${key} names ${end}, which is not one of the clusters (${known.join(', ')})`,
      }))
    if (key === 'between' && ends[0] === ends[1]) {
      const text = `links.${at}.between joins ${ends[0]} to itself; for links inside a cluster, write within: ${ends[0]}`
      return [{ path, text }]
    }
    const pair = pairOf(ends[0], ends[1])
    const first = seen.get(pair)
    seen.set(pair, first ?? at)
    if (first === undefined) return []
    return [{ path, text: `links.${at}.${key} joins the same clusters as links.${first}` }]
  })
}

const pairOf = (a: string, b: string): string => [a, b].sort().join(' ')

/** Runs after `devices.count` has been expanded into a list of peers. */
function devices(file: Unvalidated): readonly Problem[] {
  const { count, changes } = group(file.devices)
  const peers = list(file.peers).length
  if (peers === 0) return []
  const listed = `the file lists ${peers} ${peers === 1 ? 'peer' : 'peers'}`
  const problems: Problem[] = []
  if (typeof count === 'number' && count !== peers)
    problems.push({
      path: ['devices', 'count'],
      text: `devices.count is ${count}, but ${listed}; remove one of them`,
    })
  for (const [at, change] of list(changes).entries()) {
    const { peer } = group(change)
    if (typeof peer !== 'number' || peer < peers) continue
    const text = `devices.changes.${at}.peer is ${peer}, but ${listed}, numbered 0 to ${peers - 1}`
    problems.push({ path: ['devices', 'changes', at, 'peer'], text })
  }
  return problems
}

function sizes(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const peers = list(file.peers).length
  const problems: Problem[] = []
  // The default is an upper limit; a number in the file is a requirement.
  if (typeof run.replicas === 'number' && run.replicas > peers && peers > 0)
    problems.push({
      path: ['run', 'replicas'],
      text: `run.replicas is ${run.replicas}, but the file lists ${peers} ${peers === 1 ? 'peer' : 'peers'}`,
    })
  const shards = group(run.data).shards ?? defaults.data.shards
  if (typeof shards === 'number' && shards < peers && run.recipe === undefined)
    problems.push({
      path: ['run', 'data', 'shards'],
      text: `run.data.shards is ${shards}, but the file lists ${peers} peers; each needs a shard of its own`,
    })
  return problems
}

function validator(file: Unvalidated): readonly Problem[] {
  const by = group(group(file.run).validation).by
  const known = names(file.peers)
  if (!isText(by) || known.includes(by)) return []
  const text = `run.validation.by ${by} is not one of the peers (${known.filter(isText).join(', ')})`
  return [{ path: ['run', 'validation', 'by'], text }]
}

/** `run.hierarchy`: each cluster is its own swarm. */
function hierarchy(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  if (run.hierarchy === undefined) return []
  const path = ['run', 'hierarchy']
  const clusters = names(file.clusters).filter(isText)
  const problems: Problem[] = []
  if (clusters.length === 1)
    problems.push({
      path,
      text: 'run.hierarchy needs at least two clusters; remove it to train as one swarm',
    })
  for (const cluster of clusters)
    if (!list(file.peers).some((peer) => group(peer).cluster === cluster))
      problems.push({
        path,
        text: `run.hierarchy: cluster ${cluster} has no peers; it needs at least one to found its swarm`,
      })
  const shards = group(run.data).shards ?? defaults.data.shards
  if (typeof shards === 'number' && shards < clusters.length)
    problems.push({
      path: ['run', 'data', 'shards'],
      text: `run.data.shards is ${shards}, but there are ${clusters.length} clusters; each needs a shard of its own`,
    })
  return problems
}

function faults(file: Unvalidated): readonly Problem[] {
  const { everySeconds } = group(file.faults)
  const [least, most] = list(everySeconds)
  const isReversed = typeof least === 'number' && typeof most === 'number' && least > most
  const text = `faults.everySeconds starts with ${least}, which is more than ${most}; put the smaller number first`
  const problems: Problem[] = isReversed ? [{ path: ['faults', 'everySeconds'], text }] : []
  const { cluster } = group(group(file.faults).parting)
  const known = names(file.clusters).filter(isText)
  if (isText(cluster) && !known.includes(cluster))
    problems.push({
      path: ['faults', 'parting', 'cluster'],
      text: `faults.parting.cluster ${cluster} is not one of the clusters (${known.join(', ')})`,
    })
  const peers = list(file.peers)
  const remote = peers.findIndex((peer) => group(peer).local === false)
  if (file.faults !== undefined && remote >= 0)
    problems.push({
      path: ['faults'],
      text: `faults require all peers to run on this machine, but peers.${remote} has local: false`,
    })
  return problems
}
