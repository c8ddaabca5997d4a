// Makes V8 collect garbage less often in a process that runs a peer, and more often in one that only waits.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'

/** A smaller model's buffers hardly cause collections. Its peer would only pile up garbage, about 100 MB in 15 minutes. */
const leastParameters = 100_000
const leastStepsPerSecond = 0.25

/**
 * V8 counts buffers towards the growth of its heap. A peer's heap is small and a model's buffers are large, so by
 * default it marks the whole heap several times a second while a contribution passes. With this it does so a seventh
 * as often. Adapters do without, unless they split a batch: their contributions are rare, and the garbage would be a
 * tenth of a peer's memory. The library leaves the flags of its host's process alone.
 */
export function tuneGarbageCollector(record: EventRecord): void {
  // Adapters with slow steps send few contributions even if they split a batch. 0 restores V8's own rule.
  if (record.type === 'engine' && record.memory?.base && (record.stepsPerSecond ?? 1) < leastStepsPerSecond)
    setFlagsFromString('--heap-growing-percent=0')
  if (record.type !== 'run-started' || record.parameters < leastParameters) return
  const { adapter, inner } = record.config as RunConfig
  if (adapter === undefined || inner.split) setFlagsFromString('--heap-growing-percent=400')
}

/**
 * For a process that waits for weeks, in which V8 would let over 100 MB of garbage pile up.
 *
 * @returns a function that collects it now
 */
export function keepHeapSmall(): () => void {
  for (const flag of ['--optimize-for-size', '--semi-space-growth-factor=1', '--no-opt', '--expose-gc'])
    setFlagsFromString(flag)
  return runInNewContext('gc')
}
