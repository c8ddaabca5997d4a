// Lets the founder of a resumed run continue without the votes of hosts that do not come back.
//
// That is a forced recovery, which is safe if the old voters can never elect a leader again. So the hosts that stay
// away must be known to have stopped, and must be too many for the other voters to do without. If one of them returns
// later, its old log is deleted before its peer starts.

import { UserError } from '../../base/user-error.js'
import { readRecords } from '../../peer/history/event-file.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { recordsOf } from '../../protocol/records.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { commandLine } from '../command-line.js'
import { type RecoveryPlan, recover } from '../forced-recovery.js'
import type { HostRecord } from './host-records.js'

export type Decision =
  { readonly kind: 'unneeded' | 'safe' } | { readonly kind: 'unsure'; readonly why: string }

/**
 * @param absent the earlier peers on hosts that are not started now
 * @param missed how many updates that the run has applied are not in the founder's log
 */
export function decideTakeOver(
  { name, voters, next }: Pick<RecoveryPlan, 'name' | 'voters' | 'next'>,
  absent: readonly Pick<HostRecord, 'name' | 'mayBeRunning' | 'wasWatched'>[],
  missed: number,
): Decision {
  const areNeeded = (hosts: typeof absent) =>
    [voters, next ?? voters].some(
      (set) => 2 * set.filter((voter) => hosts.some((host) => host.name === voter)).length >= set.length,
    )
  if (!areNeeded(absent)) return { kind: 'unneeded' }
  if (!areNeeded(absent.filter(({ mayBeRunning }) => !mayBeRunning)))
    return { kind: 'unsure', why: 'they may still be running' }
  if (!areNeeded(absent.filter(({ mayBeRunning, wasWatched }) => !mayBeRunning && wasWatched)))
    return { kind: 'unsure', why: 'they may have trained on while this machine was away' }
  // When all peers stop at once, the last round may not have reached every one. Its data is trained on again.
  return missed > voters.length
    ? { kind: 'unsure', why: `they hold ${missed} updates that ${name} lacks` }
    : { kind: 'safe' }
}

/**
 * Makes the founder the only voter if that is necessary and safe, and otherwise says what the run will wait for.
 *
 * @returns the run's recovery generation; 0 if it has no ledger here
 */
export async function takeOverVotes(
  folder: string,
  { peers: [{ name }] }: SwarmFile,
  absent: readonly HostRecord[],
  tell: (text: string) => void,
): Promise<number> {
  const request = { folder, name }
  // A new stage has no ledger yet, and the founder itself reports a damaged one.
  const plan = await recover({ ...request, force: false }).catch((error) =>
    error instanceof UserError ? null : Promise.reject(error),
  )
  if (plan === null) return 0
  const voters = absent.filter((host) => [...plan.voters, ...(plan.next ?? [])].includes(host.name))
  const decision = decideTakeOver(plan, voters, voters.length === 0 ? 0 : await missedUpdates(folder, plan))
  if (decision.kind === 'unsure')
    tell(
      [
        `warning: the run has no leader here without the votes of ${namesOf(voters)}, and ${name} does not take them over, as ${decision.why}`,
        'Resume once with those hosts in --hosts. If they are gone for good, press Ctrl-C, and run this before you resume:',
        `  ${commandLine(['recover', folder, '--name', name, '--force'])}`,
      ].join('\n'),
    )
  if (decision.kind !== 'safe') return plan.generation - 1
  await recover({
    ...request,
    force: true,
    cause: `${namesOf(voters)} stopped with the run, and did not return`,
  })
  tell(`${name} takes over the votes of ${namesOf(voters)}, which stopped with the run`)
  return plan.generation
}

const namesOf = (hosts: readonly HostRecord[]): string => hosts.map(({ name }) => name).join(', ')

async function missedUpdates(folder: string, { last }: RecoveryPlan): Promise<number> {
  const records = await readRecords(runPaths(folder).events)
  const sinceRecovery = records.slice(records.findLastIndex(({ type }) => type === 'recovered') + 1)
  const indexes = recordsOf(sinceRecovery, 'applied').map(({ index }) => index)
  return new Set(indexes.filter((index) => index > last.index)).size
}
