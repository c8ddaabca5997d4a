// Checks that involve several keys, which the schema cannot express: names of peers and clusters must match,
// and counts must be consistent.

import { about, type Problem } from '../issues.js'
import { group, isText, list, names, type Unvalidated } from '../unvalidated.js'
import { defaults, runChecks } from './run-checks.js'

/** All inconsistencies between keys of the file. */
export const crossChecks = (raw: unknown): readonly Problem[] =>
  [repeatedNames, unknownNames, links, counts, ...runChecks, faults].flatMap((check) => [
    ...check(group(raw)),
  ])

function* repeatedNames(file: Unvalidated): Iterable<Problem> {
  for (const key of ['clusters', 'peers']) {
    const all = names(file[key])
    for (const [at, name] of all.entries())
      if (isText(name) && all.indexOf(name) < at)
        yield about(`${key}.${at}.name`, `${name} is already used by ${key}.${all.indexOf(name)}`)
  }
}

function* unknownNames(file: Unvalidated): Iterable<Problem> {
  function* check(key: string, name: unknown, among: 'clusters' | 'peers') {
    const known = names(file[among]).filter(isText)
    if (isText(name) && !known.includes(name))
      yield about(key, `${name} is not one of the ${among} (${known.join(', ')})`)
  }
  for (const [at, peer] of list(file.peers).entries())
    yield* check(`peers.${at}.cluster`, group(peer).cluster, 'clusters')
  yield* check('run.validation.by', group(group(file.run).validation).by, 'peers')
  yield* check('faults.parting.cluster', group(group(file.faults).parting).cluster, 'clusters')
}

function links(file: Unvalidated): Iterable<Problem> {
  const known = names(file.clusters).filter(isText)
  const seen = new Map<string, number>()
  return list(file.links).flatMap((link, at) => {
    const { between, within, perCluster } = group(link)
    if ((between === undefined) === (within === undefined))
      return about(`links.${at}`, 'needs either `between` (two clusters) or `within` (one cluster)')
    if (perCluster === true && between !== 'all')
      return about(`links.${at}.perCluster`, 'needs `between: all`')
    const key = `links.${at}.${within === undefined ? 'between' : 'within'}`
    const ends = within === undefined ? list(between) : [within, within]
    if (ends.length !== 2 || !ends.every(isText)) return []
    const unknown = [...new Set(ends)].filter((end) => !known.includes(end))
    if (unknown.length > 0)
      return unknown.map((end) =>
        about(key, `names ${end}, which is not one of the clusters (${known.join(', ')})`),
      )
    if (within === undefined && ends[0] === ends[1])
      return about(key, `joins ${ends[0]} to itself; for links inside a cluster, write within: ${ends[0]}`)
    const pair = ends.toSorted().join(' ')
    const first = seen.get(pair)
    seen.set(pair, first ?? at)
    return first === undefined ? [] : about(key, `joins the same clusters as links.${first}`)
  })
}

/** Runs after `devices.count` has been expanded into a list of peers. */
function* counts(file: Unvalidated): Iterable<Problem> {
  const { count, changes, tokensPerSecond, secondsPerStep } = group(file.devices)
  const { replicas, data, recipe, model } = group(file.run)
  const { kind = 'gpt' } = group(model)
  if (tokensPerSecond !== undefined && secondsPerStep !== undefined)
    yield about(
      'devices.tokensPerSecond',
      'and devices.secondsPerStep both give the speed; remove one of them',
    )
  else if (tokensPerSecond !== undefined && kind !== 'gpt' && kind !== 'llama')
    yield about(
      'devices.tokensPerSecond',
      'needs a model of the kind gpt or llama; give devices.secondsPerStep',
    )
  const peers = list(file.peers).length
  if (peers === 0) return
  const listed = `the file lists ${peers} ${peers === 1 ? 'peer' : 'peers'}`
  if (typeof count === 'number' && count !== peers)
    yield about('devices.count', `is ${count}, but ${listed}; remove one of them`)
  for (const [at, change] of list(changes).entries()) {
    const { peer } = group(change)
    if (typeof peer === 'number' && peer >= peers)
      yield about(`devices.changes.${at}.peer`, `is ${peer}, but ${listed}, numbered 0 to ${peers - 1}`)
  }
  // The default is an upper limit; a number in the file is a requirement.
  if (typeof replicas === 'number' && replicas > peers)
    yield about('run.replicas', `is ${replicas}, but ${listed}`)
  const shards = group(data).shards ?? defaults.data.shards
  if (typeof shards === 'number' && shards < peers && recipe !== 'auto')
    yield about('run.data.shards', `is ${shards}, but ${listed}; each needs a shard of its own`)
}

function* faults(file: Unvalidated): Iterable<Problem> {
  const [least, most] = list(group(file.faults).everySeconds)
  if (typeof least === 'number' && typeof most === 'number' && least > most)
    yield about(
      'faults.everySeconds',
      `starts with ${least}, which is more than ${most}; put the smaller number first`,
    )
  const remote = list(file.peers).findIndex((peer) => group(peer).local === false)
  if (file.faults !== undefined && remote >= 0)
    yield about('faults', `require all peers to run on this machine, but peers.${remote} has local: false`)
}
