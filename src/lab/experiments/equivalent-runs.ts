// Finds runs of a sweep that may learn exactly the same, because they differ only in settings that
// affect the timing of rounds.

import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { Run } from './run.js'

/**
 * A configuration without the settings that only affect which worker trains what and when. Runs may learn the
 * same even if these differ.
 */
export function withoutRoundSettings({ grace, dylu, localSteps, ...rest }: RunConfig) {
  return rest
}

export class EquivalentRuns {
  /** The key of the first run of each family with each seed. */
  readonly #first = new Map<string, string>()
  readonly #shared = new Set<string>()

  add(run: Run): void {
    const family = familyOf(run)
    if (this.#first.getOrInsert(`${run.swarm.run.seed} ${family}`, run.key) !== run.key)
      this.#shared.add(family)
  }

  /**
   * Whether another run may learn the same. If two runs match for one seed, for example in tuning,
   * they may match for others.
   */
  has(run: Run): boolean {
    return this.#shared.has(familyOf(run))
  }
}

function familyOf({ swarm, startsFrom }: Run): string {
  const { seed: _, ...run } = withoutRoundSettings(swarm.run)
  return canonicalJson({ run, startsAnew: startsFrom === null })
}
