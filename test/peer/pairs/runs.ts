// The short runs that cover every accepted pair of features, and their swarm files.

import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { warmStartAssignments } from '../../../src/cli/options/warm-start-options.js'
import { openSwarmFile, readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import type { FeatureId } from '../../../src/protocol/swarmfile/features.js'
import type { SwarmFile } from '../../../src/protocol/swarmfile/schema.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { acceptedPairs, completed, rulesAmong, verdictOn } from '../../protocol/swarmfile/pairs.js'
import { Nest } from '../peers.js'
import { chatModel, saveModel } from '../pretrained/model-folder.js'
import { Evidence, settings } from './evidence.js'

export type Features = readonly FeatureId[]

/** A pair is run by the test file for the first of these that it has or needs, or else with the toy task. */
const benches = ['tabs', 'loop', 'transformers', 'adapters'] as const
const benchOf = (pair: Features) => benches.find((id) => completed(pair).includes(id)) ?? 'toy'

/** Pairs may share a run if that changes nothing about either feature of each. */
function canShare(pairs: readonly Features[]): boolean {
  const changing = (pair: Features, run: Features) =>
    rulesAmong(completed(run), 'disables', 'reduces').filter(({ of }) => pair.includes(of))
  const all = pairs.flat()
  // With aggregation, these need other teams, which only the toy's runs have.
  const hasTeams = all.includes('aggregate') || all.includes('sharedSteps')
  if (hasTeams && (all.includes('downlink') || all.includes('private'))) return false
  return (
    verdictOn(all) !== 'refused' &&
    pairs.every((pair) => isDeepStrictEqual(changing(pair, all), changing(pair, pair)))
  )
}

/** Declares a test for each pair of a bench. Only the toy is cheap enough for a run per pair. */
export function itRunsPairs(
  bench: ReturnType<typeof benchOf>,
  run: (file: SwarmFile, evidence: Evidence, nest: Nest) => Promise<void>,
): void {
  const groups: Features[][] = []
  for (const pair of acceptedPairs.filter((pair) => benchOf(pair) === bench)) {
    const group = bench === 'toy' ? undefined : groups.find((others) => canShare([...others, pair]))
    if (group === undefined) groups.push([pair])
    else group.push(pair)
  }
  for (const pairs of groups) {
    const ids = completed(pairs.flat())
    describe(`in a run with ${ids.join(', ')}`, () => {
      const [nest, evidence] = [new Nest(), new Evidence(ids)]
      before(async () => {
        await nest.open()
        evidence.watch()
        await run(await fileWith(ids, nest), evidence, nest)
      })
      after(() => nest.close().finally(evidence.close))
      for (const pair of pairs)
        it(`${pair.join(' + ')}: ${verdictOn(pair)}`, () => assert.deepEqual(evidence.lacking(pair), []))
    })
  }
}

const usual = `name: pair
run:
  recipe: off
  model: { kind: llama, preset: nano }
  inner: { learningRate: 0.002, minLearningRate: 0.002, warmupSteps: 1 }
  localSteps: 4
  startPeers: 4
  validation: { everyVersions: 12, batches: 2 }
  stop: { versions: 60 }
  membership: open
clusters: [{ name: north }, { name: south }]
peers:
  - { name: anser, cluster: north }
  - { name: branta, cluster: south }
`

export async function fileWith(ids: Features, nest: Nest): Promise<SwarmFile> {
  const file = await nest.write('pair.yaml', usual)
  const set = ids.flatMap((id) => settings[id] ?? []).map((one) => `run.${one}`)
  if (!ids.includes('adapters') && !ids.includes('transformers'))
    return readSwarmFile(file, [...set, 'run.data.tokenizer=byte'])
  const chats = Array.from({ length: 800 }, (_, i) => ({
    messages: [user(`Bird ${i}`), assistant(`Goose ${i}.`)],
  }))
  nest.corpus = await nest.write('chats.jsonl', jsonLines(...chats))
  const base = await saveModel(nest.folder('base'), chatModel)
  return readSwarmFile(file, [
    ...set,
    ...(await warmStartAssignments(base, { document: openSwarmFile(file), set })),
  ])
}
