// Everything that a peer stores on disk, opened and closed together.

import { mkdir, readFile, rm, rmdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { type PeerId, peerId } from '../../base/ids.js'
import { moveFile } from '../../base/node/write-aside.js'
import type { UserError } from '../../base/user-error.js'
import { apartPath } from '../checkpoints/checkpoints.js'
import { writeFileAtomically } from '../store/atomic.js'
import { EventLog } from '../store/event-log.js'
import { removeFenced } from '../store/fence.js'
import { type FolderLock, type JoinRequest, lockPeer } from '../store/folder-lock.js'
import { journalOf } from '../store/journal-format.js'
import { PayloadStore } from '../store/payloads.js'
import { type HeldLog, ReplicaLog } from '../store/replica-log.js'
import { keepPrivate } from '../store/run-folder.js'
import { type PeerPaths, peerPaths, type RunPaths, runPaths } from '../store/run-paths.js'
import { errorCode, ifMissing, storeError } from '../store/store-error.js'
import { moveValidationSet } from '../upgrade/validation-set.js'
import { DurableLog, entryCodec } from './durable-log.js'

/** What a replica stores, opened. */
export interface ReplicaDisk {
  readonly log: DurableLog
  readonly held: HeldLog
  /** Whether the log has never been written to or was lost. */
  readonly isEmpty: boolean
  readonly payloads: PayloadStore
}

/** The size of a journal without records. */
const emptyJournalBytes = journalOf([]).reduce((sum, { length }) => sum + length, 0)

export class PeerDisk {
  readonly run: RunPaths
  readonly paths: PeerPaths
  /** Whether the files are to be discarded at the end, because their run has not begun. */
  isProvisional = false
  #isNew = false
  #sharesEvents = false
  #lock: FolderLock | null = null
  #logs: DurableLog[] = []
  #events: EventLog | null = null

  constructor(
    folder: string,
    private readonly peer: string,
  ) {
    this.run = runPaths(folder)
    this.paths = peerPaths(folder, peer)
  }

  /**
   * Locks the peer's folder for this process.
   *
   * @returns a signal that is aborted if another process takes the folder over
   * @throws UserError if another process holds it
   */
  async lock(joins?: JoinRequest): Promise<AbortSignal> {
    this.#isNew = !(await exists(this.paths.root))
    this.#sharesEvents = await exists(this.run.events)
    this.#lock = await lockPeer(this.paths.lock, this.peer, joins)
    keepPrivate(this.run.root)
    await moveValidationSet(this.run)
    // A pause ends with its process.
    await rm(this.paths.paused, { force: true })
    // The previous owner may wake up with its journal still open. It then writes to a file that nobody reads.
    const { journal } = this.paths
    if (this.#lock.wasTakenOver && (await exists(journal)))
      await writeFileAtomically(journal, [await readFile(journal)])
    return this.#lock.lost
  }

  async events(onFailure: (error: UserError) => void): Promise<EventLog> {
    this.#events = await EventLog.open(this.run.events, onFailure)
    return this.#events
  }

  /**
   * Opens what a replica stores; any peer may become one.
   *
   * @param self the owner of the log, existing or new
   * @throws StoreError that says where the damage is
   */
  async replica(self: PeerId, warn: (message: string) => void): Promise<ReplicaDisk> {
    const { journal, replica, payloads } = this.paths
    await mkdir(dirname(journal), { recursive: true })
    const { log, held, torn } = await ReplicaLog.open(journal, entryCodec)
    if (torn !== null)
      warn(`The log's last record (${torn.bytes} bytes) was incomplete after a crash and has been dropped.`)
    const isEmpty = (await stat(journal)).size <= emptyJournalBytes
    const mark = () => writeFileAtomically(replica, [new TextEncoder().encode(`${self}\n`)])
    const durable = new DurableLog(log, held, mark)
    this.#logs.push(durable)
    return { log: durable, held, isEmpty, payloads: await PayloadStore.open(payloads, warn) }
  }

  /** The owner of the log in this folder, even if the log has been lost; null if there never was one. */
  async owner(): Promise<PeerId | null> {
    const { replica } = this.paths
    return readFile(replica, 'utf8').then((text) => peerId(text.trim()), ifMissing(replica, null))
  }

  /** Removes the rounds of a worker that starts afresh, since it has nothing to resend. */
  async forgetRounds(): Promise<void> {
    await removeFenced(this.paths.worker)
    await rm(apartPath(this.run.checkpoints, this.peer), { force: true })
  }

  /**
   * Moves everything that belongs to the peer's current identity out of the way, so that it can start with a
   * new one.
   *
   * @returns the folder that now contains it; null if there was nothing to move
   */
  async setAside(): Promise<string | null> {
    await this.#closeLogs()
    const { key, membership, replica, journal, payloads, snapshots, worker } = this.paths
    let folder: string | null = null
    for (const path of [journal, key, membership, payloads, snapshots, worker, replica]) {
      if (!(await exists(path))) continue
      folder ??= await this.#newFolder()
      await moveFile(path, join(folder, basename(path)))
    }
    return folder
  }

  /** Removes what a peer wrote for a run that never started; other files stay. */
  async discard(): Promise<void> {
    const isLost = this.#lock?.lost.aborted
    await this.close()
    if (!this.#isNew || isLost) return
    await rm(this.paths.root, { recursive: true, force: true })
    if (!this.#sharesEvents) await rm(this.run.events, { force: true })
    for (const folder of [dirname(this.paths.root), this.run.root]) {
      try {
        await rmdir(folder)
      } catch {
        // The folder contains something else.
        return
      }
    }
  }

  /** Flushes and closes everything, releasing the lock last. */
  async close(): Promise<void> {
    await this.#closeLogs()
    await this.#events?.close()
    await this.#lock?.release()
    this.#events = null
    this.#lock = null
  }

  async #closeLogs(): Promise<void> {
    for (const log of this.#logs.splice(0)) await log.close()
  }

  async #newFolder(): Promise<string> {
    for (let number = 1; ; number++) {
      const folder = join(this.paths.root, `aside-${number}`)
      try {
        await mkdir(folder)
        return folder
      } catch (error) {
        if (errorCode(error) !== 'EEXIST') throw storeError('create', folder, error)
      }
    }
  }
}

const exists = (path: string): Promise<boolean> => stat(path).then(() => true, ifMissing(path, false))
