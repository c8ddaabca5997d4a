// The protocol versions that other peers announce through libp2p's identify, which works between all releases.
import type { Connection } from '@libp2p/interface'

/** Identify takes two round trips. If it takes longer than this, a mismatch is reported when it arrives. */
const WAIT_MS = 2_000

class PendingVersion {
  resolve: (version: number | null) => void = () => {}
  readonly promise = new Promise<number | null>((resolve) => {
    this.resolve = resolve
  })
}

/** By connection, because a peer keeps its id when it is upgraded. */
export class PeerVersions {
  readonly #versions = new WeakMap<Connection, PendingVersion>()

  announced(connection: Connection, version: number | null): void {
    this.#entry(connection).resolve(version)
  }

  /** Null if the peer does not announce a version in time. */
  waitFor(connection: Connection): Promise<number | null> {
    const { promise, resolve } = this.#entry(connection)
    const timer = setTimeout(() => resolve(null), WAIT_MS)
    return promise.finally(() => clearTimeout(timer))
  }

  #entry(connection: Connection): PendingVersion {
    const entry = this.#versions.get(connection) ?? new PendingVersion()
    this.#versions.set(connection, entry)
    return entry
  }
}
