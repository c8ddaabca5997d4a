// hosts.json in a run folder: which host has which peer, and whether that may still be running.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { type FolderLock, lockFolder, lockHolder, waitForLock } from '../../peer/store/folder-lock.js'
import { name } from '../../protocol/swarmfile/values.js'
import { commandLine } from '../command-line.js'
import { Connector } from './connector.js'
import type { PeerPlace } from './host-files.js'
import { type Host, labelOf, parseHosts } from './host-list.js'

export interface HostRecord extends PeerPlace {
  readonly host: Host
  readonly mayBeRunning: boolean
  /** Whether `skein up` followed the peer to its end, so that events.jsonl has all that it did. */
  readonly wasWatched?: boolean
  /** Recognizes the host under another name. */
  readonly account?: string
}

const recordsIn = (folder: string): string => join(folder, 'hosts.json')
const lockIn = (folder: string): string => join(folder, 'hosts.lock')

/** A host is stored as text, after its jump hosts, so that it is checked like one on the command line. */
const storedSchema = z.array(
  z.object({
    host: z.string().regex(/\w/),
    name,
    run: z.string().regex(/^[\w-]+$/),
    mayBeRunning: z.boolean(),
    wasWatched: z.boolean().optional(),
    account: z.string().optional(),
  }),
)

/** Empty for a run without hosts. @throws UserError if the file is damaged */
export function loadHostRecords(folder: string): readonly HostRecord[] {
  const path = recordsIn(folder)
  if (!existsSync(path)) return []
  try {
    return storedSchema.parse(JSON.parse(readFileSync(path, 'utf8'))).map((stored) => {
      const chain = parseHosts(stored.host)
      return { ...stored, host: { ...chain[chain.length - 1], jumps: chain.slice(0, -1) } }
    })
  } catch (cause) {
    throw new UserError(
      'storage',
      `${path} is damaged`,
      'remove it, and resume with the same --hosts as before',
      { cause },
    )
  }
}

export function saveHostRecords(folder: string, records: readonly HostRecord[]): void {
  const stored = records.map(({ host, ...rest }) => ({
    host: [...(host.jumps ?? []), host].map(labelOf).join(','),
    ...rest,
  }))
  replaceFile(recordsIn(folder), JSON.stringify(stored, null, 2))
}

/** Held by `skein up` until the peers on its hosts have ended. @throws UserError if another command holds it */
export const lockHosts = (folder: string): Promise<FolderLock> =>
  lockFolder(lockIn(folder), ({ pid, where }) => ({
    message: `the run in ${folder} is already running, as process ${pid}${where}`,
    remedy: `end it with \`${commandLine(['stop', folder])}\``,
  }))

export const isHosting = async (folder: string): Promise<boolean> =>
  (await lockHolder(lockIn(folder))) !== null

/** Waits for a `skein up` that is stopping its hosts. @returns a function that releases the lock */
export const waitForHosts = (folder: string): Promise<() => Promise<void>> => waitForLock(lockIn(folder))

/**
 * Stops the peers that `skein up` has left behind, because it was killed or could not reach them.
 *
 * @param removes whether to delete their folders too
 * @returns the records of those that still cannot be reached
 */
export async function stopLeftovers(folder: string, removes = false): Promise<readonly HostRecord[]> {
  const before = loadHostRecords(folder)
  if (!before.some(({ mayBeRunning }) => mayBeRunning)) return []
  const connector = new Connector()
  const unreachable = (error: unknown) => (error instanceof UserError ? null : Promise.reject(error))
  // All are connected first, so that no peer goes on long enough to replace the voters that have stopped.
  const agents = await Promise.all(
    before.map(({ host, mayBeRunning }) =>
      mayBeRunning ? connector.connect(host).catch(unreachable) : null,
    ),
  )
  const stop = async (record: HostRecord, at: number) => {
    const ssh = agents[at]?.ssh
    if (ssh === undefined) return record
    await ssh.call('stop', record)
    if (removes) await ssh.call('remove', record)
    return { ...record, mayBeRunning: false }
  }
  const after = await Promise.all(
    before.map(async (record, at) => (await stop(record, at).catch(unreachable)) ?? record),
  )
  connector.close()
  saveHostRecords(folder, after)
  return after.filter(({ mayBeRunning }) => mayBeRunning)
}

export const unreachedError = (folder: string, records: readonly HostRecord[]): UserError =>
  new UserError(
    'network',
    `SSH does not reach ${records.map(({ host }) => labelOf(host)).join(', ')}, where a peer may still be running`,
    `once it does, run: ${commandLine(['stop', folder])}`,
  )
