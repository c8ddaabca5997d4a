// The stop rule that a peer asks its run for, from its swarm file and its options.
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { namedLimits, type StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { ruleOfFile } from '../join/founding.js'
import type { StopRules } from '../setup.js'
import { initialStopRule, requestedEnd } from './deadline.js'
import type { PeerOptions } from './peer-options.js'

/**
 * Works out when a peer stops. In a run that is already going, `--for` counts from now, unless a new peer only repeats
 * the founder's command.
 *
 * @param inUse the stop rule that applies with this peer's swarm file
 */
export function stopRules(
  genesis: Genesis,
  inUse: StopConfig,
  options: Pick<PeerOptions, 'swarm' | 'resume' | 'stopAfter' | 'for' | 'until'>,
  nowMs: number,
): StopRules {
  const { stop } = genesis.run
  const isOfRun = (rule: StopConfig | null) => canonicalJson(rule) === canonicalJson(stop)
  const until = options.swarm === null ? null : requestedEnd(options, nowMs)
  if (until !== null)
    return !options.resume && isOfRun(initialStopRule(options))
      ? { stop }
      : { stop, requestedStop: { until } }
  const { stopAfter: versions } = options
  const requestedStop = versions === null ? inUse : { ...namedLimits(ruleOfFile(genesis, inUse)), versions }
  return isOfRun(requestedStop) ? { stop } : { stop, requestedStop }
}
