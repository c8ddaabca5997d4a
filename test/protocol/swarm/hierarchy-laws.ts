// Property tests of hierarchical runs: under random faults, they finish and count every report exactly once.
import fc from 'fast-check'
import type { SimulatedHierarchy } from '../../../src/lab/simulator/hierarchy.js'
import { assertWholeRun, hierarchy, latestMs, nine } from './hierarchies.js'
import { itHoldsInParts } from './parts.js'

/** Clusters far apart, on links that lose and duplicate messages. */
const lossyNetwork = {
  latencyMs: 1,
  betweenMs: 60,
  jitterMs: 20,
  loss: 0.02,
  duplication: 0.02,
  bytesPerSecond: Number.POSITIVE_INFINITY,
}

/** The property that a run of this many versions completes correctly under randomly drawn faults. */
const anyRun = <T>(
  versions: number,
  events: fc.Arbitrary<T[]>,
  scheduleFaults: (run: SimulatedHierarchy, events: T[]) => void,
) =>
  fc.asyncProperty(fc.integer({ min: 1, max: 2 ** 20 }), events, async (seed, drawn) => {
    const run = hierarchy({ seed, network: lossyNetwork, changes: { stop: { versions } } }).startAll()
    scheduleFaults(run, drawn)
    assertWholeRun(await run.run(latestMs), versions)
  })

const kills = fc.array(
  fc.record({
    atMs: fc.integer({ min: 3_000, max: 15_000 }),
    backMs: fc.integer({ min: 100, max: 5_000 }),
    whom: fc.constantFrom('north', 'south', 'east', 'upper'),
  }),
  { maxLength: 6 },
)

const kinds = ['kill', 'wipe', 'cut', 'pause'] as const

interface Fault {
  readonly kind: (typeof kinds)[number]
  readonly atMs: number
  readonly forMs: number
  readonly whom: string
}

const faults = fc.array(
  fc.record({
    kind: fc.constantFrom(...kinds),
    atMs: fc.integer({ min: 8_000, max: 25_000 }),
    forMs: fc.integer({ min: 100, max: 8_000 }),
    whom: fc.constantFrom('north', 'south', 'east', 'upper', ...nine.map(({ name }) => name)),
  }),
  { maxLength: 6 },
)

/**
 * Strikes the leader of a cluster or of the upper swarm, or a named peer. There is one fault at a time and at
 * most one lost disk, as two may be a majority of the voters of some swarm.
 */
function strike(run: SimulatedHierarchy, { kind, atMs, forMs, whom }: Fault, struck: Set<string>): void {
  run.clock.after(atMs, () => {
    const named = nine.some(({ name }) => name === whom)
    const name = named ? whom : whom === 'upper' ? run.upper.leader() : run.speaker(whom)
    if (name === null || [...struck].some((other) => other !== 'a disk')) return
    if (kind === 'wipe' && struck.has('a disk')) return
    struck.add(name)
    const undo = injectFault(run, kind, name)
    if (kind === 'wipe') struck.add('a disk')
    run.clock.after(forMs, () => {
      undo()
      struck.delete(name)
    })
  })
}

function injectFault(run: SimulatedHierarchy, kind: Fault['kind'], name: string): () => void {
  switch (kind) {
    case 'kill':
    case 'wipe':
      run.crash(name)
      if (kind === 'wipe') run.wipe(name)
      return () => run.start(name)
    case 'cut':
      run.cut(name)
      return () => run.mend(name)
    case 'pause':
      run.pause(name)
      return () => run.resume(name)
  }
}

/**
 * Declares the property tests. `partNumbers` selects which of their batches of random cases run.
 *
 * @param partNumbers parts of each law
 */
export function describeHierarchyLaws(partNumbers: readonly number[]): void {
  describe('A hierarchical run whose peers are lost and come back at any time', () => {
    const law = anyRun(60, kills, (run, kills) => {
      for (const { atMs, backMs, whom } of kills) {
        run.clock.after(atMs, () => {
          const lost = whom === 'upper' ? run.upper.leader() : run.speaker(whom)
          if (lost === null) return
          run.crash(lost)
          run.clock.after(backMs, () => run.start(lost))
        })
      }
    })
    itHoldsInParts('neither loses a cluster report nor counts one twice', partNumbers, 4, law)
  })

  describe('A hierarchical run whose peers are lost, cut off or stalled and come back at any time', () => {
    const law = anyRun(90, faults, (run, faults) => {
      const struck = new Set<string>()
      for (const fault of faults) strike(run, fault, struck)
    })
    itHoldsInParts('neither loses a cluster report nor counts one twice', partNumbers, 2, law)
  })
}
