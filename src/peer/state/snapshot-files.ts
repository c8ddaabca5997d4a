// A replica's snapshots on disk, written one at a time.

import pLimit from 'p-limit'
import type { Version } from '../../base/ids.js'
import type { BulkContent } from '../../protocol/ports/mesh.js'
import type { DurableSnapshots } from '../runtime/replica-duties.js'
import { openSnapshot, type StorableSnapshot, saveSnapshot } from '../store/snapshot.js'
import { keepVersions } from '../store/versioned-files.js'

export class SnapshotFiles implements DurableSnapshots<StorableSnapshot> {
  readonly #turns = pLimit(1)

  constructor(private readonly folder: string) {}

  /** Resolves once the snapshot is durable. @throws StoreError */
  save(snapshot: StorableSnapshot): Promise<void> {
    return this.#turns(() => saveSnapshot(this.folder, snapshot))
  }

  /**
   * Opens a snapshot for reading, for as long as the reader needs; null if there is none.
   *
   * @throws StoreError
   */
  open(version: Version): Promise<BulkContent | null> {
    return this.#turns(() => openSnapshot(this.folder, version))
  }

  /**
   * Like `save`, for a snapshot that replaces the current state: later versions become useless and are
   * removed.
   *
   * @throws StoreError
   */
  replaceBy(snapshot: StorableSnapshot): Promise<void> {
    return this.#turns(async () => {
      await keepVersions(this.folder, (all) => all.filter((version) => version <= snapshot.ledger.version))
      await saveSnapshot(this.folder, snapshot)
    })
  }

  /** Removes all snapshots. @throws StoreError */
  clear(): Promise<void> {
    return this.#turns(() => keepVersions(this.folder, () => []))
  }

  /** Resolves once nothing is being written. */
  settled(): Promise<void> {
    return this.#turns(() => {})
  }
}
