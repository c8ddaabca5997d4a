// Follows a run that `skein up --hosts` has started on the test bed.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { readRecords } from '../../../src/peer/history/event-file.js'
import { type RecordOf, type RunRecord, recordsOf, roundsIn } from '../../../src/protocol/records.js'
import type { Ended, Running } from '../../cli/processes.js'
import type { Host } from './bed.js'
import type { SshBed } from './ssh.js'
import { passes } from './tools.js'

export const anyPeer = /main\.js peer/

export async function exits({ ended }: Running, expected: number): Promise<Ended> {
  const end = await ended
  assert.equal(end.code, expected, `${end.stdout.slice(-5_000)}\n${end.stderr}`)
  return end
}

/** @param folder where the command runs; its run folder is runs/geese */
export function hostedRun(ssh: () => SshBed, folder: () => string) {
  const events = () => readRecords(join(folder(), 'runs/geese/events.jsonl'))
  const latest = async <Type extends RunRecord['type']>(type: Type): Promise<RecordOf<Type> | undefined> =>
    recordsOf(await events(), type).at(-1)

  async function until(up: Running, holds: () => Promise<unknown> | unknown): Promise<void> {
    while (!(await holds())) {
      if ((up.process.exitCode ?? up.process.signalCode) !== null)
        assert.fail(Object.values(await up.ended).join('\n'))
      await passes(0.5)
    }
  }

  /** Waits until a new round of each of these peers has been applied. */
  async function train(up: Running, names: readonly string[]): Promise<void> {
    const since = (await events()).length
    await until(up, async () => {
      const rounds = recordsOf((await events()).slice(since), 'applied').flatMap(roundsIn)
      return names.every((name) => rounds.some(({ worker }) => worker === name))
    })
  }

  const threeVote = (up: Running) =>
    until(up, async () => {
      const record = await latest('voters')
      return record?.next === null && record.voters.length >= 3
    })

  /** Peers have to be gone at once. Agents end when they notice that their connection has. */
  async function assertNothingRuns(hosts: readonly Host[]): Promise<void> {
    assert.deepEqual(
      hosts.filter((host) => ssh().processes(host, anyPeer).length > 0),
      [],
    )
    while (hosts.some((host) => ssh().processes(host, /^(skein agent|ssh )/).length > 0)) await passes(0.2)
  }

  return { events, latest, until, train, threeVote, assertNothingRuns }
}
