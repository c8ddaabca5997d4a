// A run of a sweep: its configuration and a key that identifies it. Equivalent runs have the same key.

import { sha256 } from '../../base/node/sha256.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { scheduledSteps } from '../../protocol/swarmfile/schedule.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { Configured } from '../../protocol/swarmfile/sweep.js'
import { predictionsOf } from '../../training/model/config.js'
import type { InputDigests } from './input-digests.js'

export interface Run extends Configured {
  readonly key: string
  /** Describes the purpose of the run; if several rows need it, the first of them. */
  readonly words: string
  /** The run whose final parameters it starts from; null if it needs no other run. */
  readonly startsFrom: Run | null
}

/** Long enough to avoid collisions among a million runs. */
const keyLength = 16

interface RunOptions extends Pick<Run, 'words' | 'startsFrom'> {
  /** Identifies what computes the run; with anything else it is a different run. */
  readonly by: string
  readonly contents: InputDigests
}

export function runOf({ swarm, written }: Configured, { words, startsFrom, by, contents }: RunOptions): Run {
  const effective = { ...relevantParts(swarm, contents), startsFrom: startsFrom?.key ?? null, by }
  const key = sha256(new TextEncoder().encode(canonicalJson(effective))).slice(0, keyLength)
  return { swarm, written, startsFrom, key, words }
}

/**
 * The parts of a configuration that affect the result. Names, peer discovery and the
 * location of files do not.
 */
function relevantParts(
  { name: _, bootstrap: __, relays: ___, run, ...swarm }: SwarmFile,
  contents: InputDigests,
) {
  const { data, model, warmStart } = run
  const start = warmStart === undefined ? {} : { warmStart: contents.at(warmStart) }
  const [corpus, tokenizer] = [data.corpus, data.tokenizer].map((place) => contents.at(place))
  const file = model.module === undefined ? {} : { module: contents.at(model.module) }
  return {
    ...swarm,
    peers: swarm.peers.map((peer) =>
      peer.corpus === undefined ? peer : { ...peer, corpus: contents.at(peer.corpus) },
    ),
    run: { ...run, model: { ...model, ...file }, data: { ...data, corpus, tokenizer }, ...start },
  }
}

/** Estimated work relative to other runs, based on the number of training steps. */
export function workOf({ swarm: { run } }: Run): number {
  return scheduledSteps(run, predictionsOf(run.model)) * run.inner.batch
}
