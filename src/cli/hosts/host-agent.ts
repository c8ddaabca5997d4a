// The functions that `--hosts` calls on a host. The agent ends with its SSH connection, and the peer that it has started
// goes on. All state is in files, so the agent of the next connection can take over.

import '../../base/node/no-debugger.js'
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  createReadStream,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'
import { dirname } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isRunning, isSameProcess, pidScope, processIdentity } from '../../base/node/process-identity.js'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { lockHolder } from '../../peer/store/folder-lock.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { PEER_PROCESS } from '../context.js'
import type { ChildMessage } from '../supervisor/child-channel.js'
import type { ChildSignal } from '../supervisor/child-process.js'
import type { EngineFindings, EngineRequest } from './engine-check.js'
import { ALL_STOP, hostFiles, type PeerPlace } from './host-files.js'
import type { PeerOrder } from './peer-order.js'
import { ProbeListener, type ProbeTarget } from './probe.js'

export { probe } from './probe.js'

const POLL_MS = 200
const MAX_READ_BYTES = 2 ** 22
const LAST_OUTPUT = { bytes: 8_192, lines: 12 }

export const now = (): number => Date.now()

/** The address that this SSH connection comes from. */
export const clientAddress = (): string | null => process.env.SSH_CONNECTION?.split(' ')[0] ?? null

export interface Identity {
  /** The machine and the account, which stay the same from day to day. */
  readonly account: string
  /** Also tells apart machines that were cloned from one image. */
  readonly instance: string
}

export function identity(): Identity {
  const account = `${process.getuid?.()}@${hostname()}`
  return { account, instance: JSON.stringify([account, pidScope(), networkInterfaces()]) }
}

/** The names of those peers whose folders are here. */
export const kept = (places: readonly PeerPlace[]): readonly string[] =>
  places.filter((place) => existsSync(runPaths(hostFiles(place).folder).genesis)).map(({ name }) => name)

/** Null if the check has crashed. */
export async function checkEngine(request: EngineRequest): Promise<EngineFindings | null> {
  const script = fileURLToPath(new URL('engine-check-process.js', import.meta.url))
  const child = fork(script, { execArgv: [], stdio: 'ignore' })
  let findings: EngineFindings | null = null
  child.on('message', (message: EngineFindings) => {
    findings = message
  })
  child.send(request, () => {})
  await once(child, 'close')
  return findings
}

const listener = new ProbeListener()
export const listen = (ports: readonly number[]): Promise<ProbeTarget | null> => listener.open(ports)
export const stopListening = (): void => listener.close()

/** Changes to a folder if this account can, and otherwise stays in the home. */
function enter(folder: string): void {
  try {
    process.chdir(folder)
  } catch {
    // `missing` reports any file that the run needs from there.
  }
}

/** Those of the files, folders or glob patterns that the host lacks. */
export function missing(paths: readonly string[], cwd: string): readonly string[] {
  enter(cwd)
  return paths.filter((path) => !isLocalCorpus(path))
}

/** A position in events.jsonl. The inode tells when a new stage of the run has replaced that file. */
export interface Cursor {
  readonly inode: string
  readonly offset: number
}

function endOf(path: string): Cursor {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false })
  return { inode: String(stats?.ino ?? ''), offset: Number(stats?.size ?? 0) }
}

interface PeerProcess {
  readonly start: string
  readonly pid: number
  readonly identity: string | null
  readonly scope: string
  /** Where its records begin in events.jsonl. */
  readonly cursor: Cursor
}

const readJson = <Value>(path: string): Value | null =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null
const sizeOf = (path: string): number => endOf(path).offset
const processOf = (place: PeerPlace) => readJson<PeerProcess>(hostFiles(place).process)

const readFrom = async (path: string, start: number): Promise<Buffer> =>
  sizeOf(path) > start ? buffer(createReadStream(path, { start, end: start + MAX_READ_BYTES })) : Buffer.of()

/** The peer's process id; 'elsewhere' if one name stands for several login nodes, and this is another; null if it has ended. */
async function findPeer(place: PeerPlace): Promise<number | 'elsewhere' | null> {
  const started = processOf(place)
  if (started === null) return null
  const { pid, identity, scope } = started
  if (scope !== pidScope())
    return (await lockHolder(peerPaths(hostFiles(place).folder, place.name).lock)) && 'elsewhere'
  return isRunning(pid) && (identity === null || isSameProcess(pid, identity)) ? pid : null
}

/**
 * Starts a peer, unless a call with the same id has done so and its answer was lost.
 *
 * @returns where its records begin
 */
export async function start(id: string, order: PeerOrder): Promise<Cursor> {
  const before = processOf(order)
  if (before?.start === id) return before.cursor
  await stop(order)
  const files = hostFiles(order)
  mkdirSync(dirname(files.folder), { recursive: true, mode: 0o700 })
  rmSync(files.result, { force: true })
  enter(order.cwd)
  const cursor = endOf(runPaths(files.folder).events)
  const output = openSync(files.output, 'w')
  const script = fileURLToPath(new URL('main.js', import.meta.url))
  const peer = spawn(process.execPath, [...order.flags, script, PEER_PROCESS, order.name], {
    detached: true,
    env: { ...order.env, ...process.env },
    stdio: ['pipe', output, output],
  })
  closeSync(output)
  await once(peer, 'spawn')
  const pid = peer.pid as number
  const started: PeerProcess = { start: id, pid, identity: processIdentity(pid), scope: pidScope(), cursor }
  replaceFile(files.process, JSON.stringify(started))
  // `poll` reports an early exit.
  peer.stdin?.on('error', () => {}).end(order.plan)
  return cursor
}

interface News {
  /** Complete lines of events.jsonl. */
  readonly lines: string
  readonly cursor: Cursor
  /** Set once the peer has ended, and all its records were read. */
  readonly end?: { readonly result: ChildMessage | null; readonly lastOutput: readonly string[] }
}

/** Waits a moment, and returns what the peer has done since the cursor. */
export async function poll(place: PeerPlace, cursor: Cursor): Promise<News> {
  await setTimeout(POLL_MS)
  const { folder, result, output } = hostFiles(place)
  const hasEnded = (await findPeer(place)) === null
  const { events } = runPaths(folder)
  const { inode } = endOf(events)
  const offset = inode === cursor.inode ? cursor.offset : 0
  const added = await readFrom(events, offset)
  const length = added.lastIndexOf('\n') + 1
  const news = { lines: added.toString('utf8', 0, length), cursor: { inode, offset: offset + length } }
  if (length > 0 || !hasEnded) return news
  const tail = await readFrom(output, Math.max(0, sizeOf(output) - LAST_OUTPUT.bytes))
  const lastOutput = `${tail}`.split('\n').filter(Boolean).slice(-LAST_OUTPUT.lines)
  return { ...news, end: { result: readJson<ChildMessage>(result), lastOutput } }
}

export async function signal(place: PeerPlace, name: ChildSignal | typeof ALL_STOP): Promise<void> {
  const peer = await findPeer(place)
  if (peer === 'elsewhere') writeFileSync(peerPaths(hostFiles(place).folder, place.name).stop, '')
  else if (peer !== null) process.kill(peer, name)
}

/** Stops a peer, and waits until it has saved. */
export async function stop(place: PeerPlace): Promise<void> {
  await signal(place, ALL_STOP)
  while ((await findPeer(place)) !== null) await setTimeout(POLL_MS)
}

/** Deletes everything of a peer that has ended. */
export function remove(place: PeerPlace): void {
  for (const path of Object.values(hostFiles(place))) rmSync(path, { recursive: true, force: true })
}
