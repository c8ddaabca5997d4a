// Locks a folder, a peer's or a lab's, so that only one process uses it at a time.

import { open, rm, utimes } from 'node:fs/promises'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { isRunning, isSameProcess, pidScope, processIdentity } from '../../base/node/process-identity.js'
import { quoted } from '../../base/node/shell.js'
import { createFileOnce } from './atomic.js'
import { fenceFolder } from './fence.js'
import { errorCode, failedTo, StoreError, storeError } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

/** How long another process may take to remove a stale lock before this one looks again: a few writes. */
const takeoverMs = 10
const turnMs = 200
/** Other machines cannot look up the owner's pid. For them a lock is a lease, which the owner renews by touching it. */
const renewMs = 2_000
export const leaseMs = 60_000

export interface FolderLock {
  /** Whether it was taken from a process on another machine, which may only be suspended. */
  readonly wasTakenOver: boolean
  /** Aborted, with a StoreError as the reason, once another process turns out to have taken the lock over. */
  readonly lost: AbortSignal
  /** Reads the lock file again. @throws StoreError if the lock is lost */
  verify(): Promise<void>
  /** Lets another process use the folder. */
  release(): Promise<void>
}

export interface JoinRequest {
  /** The run's id or, without a ticket, the addresses. */
  readonly target: string
  readonly corpus: string | null
}

interface Owner {
  readonly pid: number
  readonly identity: string | null
  readonly scope: string
  readonly host: string
  readonly joins?: JoinRequest
}

interface LockFile {
  readonly text: string
  readonly renewedMs: number
}

export interface LockHolder {
  readonly pid: number
  /** For messages: " on HOST" for another machine or container, and otherwise empty. */
  readonly where: string
  /** How to join its run, for a peer on this machine that has no swarm file. */
  readonly joins?: JoinRequest
  readonly renewedMs: number
}

/**
 * Locks a folder, creating it if necessary. A stale lock left by a dead process is taken over. If this
 * process loses the lock in turn, its changes to the folder are refused.
 *
 * @param refusal the error to report if a running process holds the lock
 * @throws StoreError in that case
 */
export async function lockFolder(
  lockPath: string,
  refusal: (holder: LockHolder) => { readonly message: string; readonly remedy: string },
  joins?: JoinRequest,
): Promise<FolderLock> {
  let lock = await tryLock(lockPath, joins)
  // A restarted container finds its predecessor's lease. Only a renewal shows that the owner is alive.
  const first = 'pid' in lock && lock.where !== '' ? lock.renewedMs : null
  while ('pid' in lock && lock.renewedMs === first) {
    await setTimeout(turnMs)
    lock = await tryLock(lockPath, joins)
  }
  if ('release' in lock) {
    const { verify, release } = lock
    const removeFence = fenceFolder(dirname(lockPath), verify)
    return {
      ...lock,
      release() {
        removeFence()
        return release()
      },
    }
  }
  const { message, remedy } = refusal(lock)
  throw new StoreError(lockPath, message, remedy)
}

/**
 * Like `lockFolder`, but returns the running process that holds the lock instead of throwing.
 * @throws StoreError
 */
export async function tryLock(lockPath: string, joins?: JoinRequest): Promise<FolderLock | LockHolder> {
  await ensureFolder(dirname(lockPath))
  const own: Owner = {
    pid: process.pid,
    identity: processIdentity(process.pid),
    scope: pidScope(),
    host: hostname(),
    joins,
  }
  // If the file is deleted, this process may take the lock again, and its first holder must not release that.
  const text = JSON.stringify({ ...own, id: crypto.randomUUID() })
  const bytes = new TextEncoder().encode(text)
  let wasTakenOver = false
  while (!(await createFileOnce(lockPath, bytes))) {
    const found = await readLock(lockPath)
    if (found === null) continue
    const holder = holderOf(found)
    if (holder !== null) return holder
    wasTakenOver ||= (ownerOf(found.text)?.scope ?? own.scope) !== own.scope
    await discard(lockPath, found.text, bytes)
  }
  return { ...keepLease(lockPath, text), wasTakenOver }
}

/** Renews the lock for as long as its file contains `text`. */
function keepLease(lockPath: string, text: string): Omit<FolderLock, 'wasTakenOver'> {
  const lost = new AbortController()
  let verifiedMs = Date.now()
  const verify = async () => {
    const askedMs = Date.now()
    const found = await readLock(lockPath)
    // If the file is missing after the lease ran out, a successor has come and gone.
    if (found === null ? Date.now() - verifiedMs > leaseMs - renewMs : found.text !== text)
      lost.abort(lostLockError(lockPath, found && ownerOf(found.text)))
    lost.signal.throwIfAborted()
    verifiedMs = askedMs
  }
  const renew = () => verify().then(() => utimes(lockPath, new Date(), new Date()))
  // A disk that fails is reported by the writes that the lock protects.
  const renewing = setInterval(() => renew().catch(() => {}), renewMs).unref()
  return {
    lost: lost.signal,
    verify,
    release() {
      clearInterval(renewing)
      return removeIf(lockPath, text)
    },
  }
}

function lostLockError(lockPath: string, successor: Owner | null): StoreError {
  const who = successor === null ? 'another process' : `process ${successor.pid} on ${successor.host}`
  return new StoreError(
    lockPath,
    `${who} took over ${dirname(lockPath)} while this one was suspended or cut off from the disk, so this one ends without saving`,
    'let that process continue; once it has ended, you can use the folder here again',
  )
}

/**
 * Waits until no other process is doing the same work.
 *
 * @param waits called once if there is such a process
 * @returns a function that lets the next process go ahead
 */
export async function waitForLock(
  lockPath: string,
  stop?: AbortSignal,
  waits: () => void = () => {},
): Promise<() => Promise<void>> {
  for (let isWaiting = false; ; isWaiting = true) {
    stop?.throwIfAborted()
    const lock = await tryLock(lockPath)
    if ('release' in lock) return () => lock.release()
    if (!isWaiting) waits()
    await setTimeout(turnMs)
  }
}

/** Locks a peer's folder. @throws StoreError if a running process holds it */
export const lockPeer = (lockPath: string, peer: string, joins?: JoinRequest): Promise<FolderLock> =>
  lockFolder(
    lockPath,
    ({ pid, where }) => ({
      message: `peer ${peer} is already running as process ${pid}${where} (${lockPath})`,
      remedy: `stop that process${where} (skein stop ${quoted(dirname(dirname(dirname(lockPath))))}) and continue with --resume, or choose another folder with --out`,
    }),
    joins,
  )

/**
 * The running process that holds a peer's folder; null if there is none.
 *
 * @throws StoreError if the lock cannot be read
 */
export async function lockHolder(lockPath: string): Promise<LockHolder | null> {
  const found = await readLock(lockPath)
  return found === null ? null : holderOf(found)
}

/** Identifies the process that holds a lock; null if the lock is stale. */
function holderOf({ text, renewedMs }: LockFile): LockHolder | null {
  const owner = ownerOf(text)
  if (owner === null) return null
  const { pid, identity, scope, host, joins } = owner
  // After a reboot, the clock may be far behind.
  if (scope !== pidScope())
    return Math.abs(Date.now() - renewedMs) < leaseMs ? { pid, where: ` on ${host}`, renewedMs } : null
  const isAlive = isRunning(pid) && (identity === null || isSameProcess(pid, identity))
  return isAlive ? { pid, where: '', renewedMs, ...(joins && { joins }) } : null
}

/** Reads a lock file; null if the lock has been released meanwhile. */
async function readLock(lockPath: string): Promise<LockFile | null> {
  try {
    // NFS refreshes the time of a file when it is opened, while `stat` of a path may answer from a cache.
    await using file = await open(lockPath)
    return { text: await file.readFile('utf8'), renewedMs: (await file.stat()).mtimeMs }
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ESTALE') return null
    throw storeError('read', lockPath, error)
  }
}

/** Parses the process that a lock file names, on this machine unless it says otherwise; null if the text names no process. */
function ownerOf(text: string): Owner | null {
  try {
    const owner = JSON.parse(text) as Partial<Owner> | null
    return typeof owner?.pid === 'number'
      ? { identity: null, scope: pidScope(), host: hostname(), ...owner, pid: owner.pid }
      : null
  } catch {
    return null
  }
}

/**
 * Removes a dead process's lock, unless another process has taken it over. This requires a second lock file:
 * otherwise, if two processes found the lock stale, the slower could remove the one that the faster had just
 * taken.
 */
async function discard(lockPath: string, dead: string, own: Uint8Array): Promise<void> {
  const guard = `${lockPath}.takeover`
  if (await createFileOnce(guard, own)) return removeIf(lockPath, dead).finally(() => remove(guard))
  const found = await readLock(guard)
  if (found !== null && holderOf(found) === null) await remove(guard)
  await setTimeout(takeoverMs)
}

async function removeIf(lockPath: string, text: string): Promise<void> {
  if ((await readLock(lockPath))?.text === text) await remove(lockPath)
}

const remove = (path: string): Promise<void> => rm(path, { force: true }).catch(failedTo('remove', path))
