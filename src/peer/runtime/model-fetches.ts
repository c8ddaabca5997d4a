// Downloads versions of the model, either to start a round from or to keep as the result.
//
// If the request names a broadcast, the worker fetches only the deltas since a broadcast that it holds, or else the
// full broadcast. If that fails, it falls back to the exact parameters, which every replica has. In a crowd or a team,
// a worker asks its neighbours first, and forwards its own downloads to them.

import type { Hash, PeerId, Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Broadcast, Delta } from '../../protocol/core/ledger/broadcast.js'
import type { BulkContent, Fetched, Mesh } from '../../protocol/ports/mesh.js'
import { type CodecName, codecOf } from '../../protocol/vectors/codec.js'
import { applyDeltas, type BroadcastTools } from './broadcasts.js'
import { ContentCache } from './content-cache.js'
import { release } from './contents.js'
import type { Dispatch } from './driver.js'
import { vectorBytes } from './payload-check.js'
import { reasonOf } from './reason.js'
import type { DeltaBase } from './replica-duties.js'

/** The parameter vectors (theta) that a peer holds, with or without the rest of the outer state. */
export interface FetchedThetas {
  holdsTheta(version: Version): boolean
  /**
   * Stores downloaded parameters, replacing any earlier download of the same version. This takes ownership of their
   * file, if they have one, and closes it once it is no longer needed.
   *
   * @param isExact false for a broadcast, which only approximates the version
   */
  takeTheta(version: Version, fetched: Fetched, isExact: boolean): Promise<void>
  /** The vector of the newest version held. */
  newestTheta(): Promise<Uint8Array | undefined>
}

export interface FetchParts extends BroadcastTools {
  readonly mesh: Pick<Mesh, 'fetchLarge'>
  readonly states: FetchedThetas & {
    theta(version: Version): Promise<Vector | undefined>
    thetaBytes(version: Version): Promise<Uint8Array | BulkContent | undefined>
  }
  readonly deltaBase: DeltaBase
  /** The model's parameter count. */
  readonly parameters: number
  /** The number of fragments in which contributions are sent; 1 if everything is sent at once. */
  readonly fragments: number
  readonly dispatch: Dispatch
}

type ThetaRequest = Omit<EffectOf<'fetch-theta'>, 'type'>

/** The number of deltas that a worker caches for its neighbours. A neighbour that is further behind asks the leader. */
const deltasForwarded = 2

export class ModelFetches {
  readonly #deltas = new ContentCache(deltasForwarded)
  /** The downloads that a neighbour's request may wait for, keyed by version or by the hash of a delta or broadcast. */
  readonly #arriving = new Map<Version | Hash, Promise<unknown>>()
  /** The requests in progress, keyed by version and digest. */
  readonly #inFlight = new Map<string, Promise<void>>()
  /** The digest of each recently downloaded version, which is that of either its broadcast or its exact parameters. */
  readonly #digests = new Map<Version, Hash>()

  constructor(private readonly parts: FetchParts) {}

  /** Gets a version, and then dispatches one of these events. */
  fetch(
    request: ThetaRequest,
    ready: 'theta-ready' | 'model-ready',
    failed: 'theta-failed' | 'model-failed',
  ): void {
    const { version } = request
    const { dispatch } = this.parts
    this.#ensureHeld(request).then(
      () => dispatch({ type: ready, version }),
      (error) => dispatch({ type: failed, version, reason: reasonOf(error) }),
    )
  }

  /**
   * Resolves once the download of a version, delta or broadcast for which neighbours may wait has
   * ended, if there is one.
   */
  async waitForArrival(name: Version | Hash): Promise<void> {
    await this.#arriving.get(name)?.catch(() => {})
  }

  /**
   * Opens a delta or a full broadcast to forward it to a neighbour, or returns null if this worker does not have it.
   */
  async openForNeighbour(name: Hash): Promise<Uint8Array | BulkContent | null> {
    const version = this.#versionWith(name)
    if (version === undefined) return this.#deltas.open(name)
    return (await this.parts.states.thetaBytes(version)) ?? null
  }

  clear(): void {
    this.#deltas.clear()
  }

  #versionWith(digest: Hash | null | undefined): Version | undefined {
    return [...this.#digests].findLast(([, one]) => one === digest)?.[0]
  }

  #trackArrival<Result>(name: Version | Hash, arrival: Promise<Result>): Promise<Result> {
    this.#arriving.set(name, arrival)
    return arrival.finally(() => this.#arriving.delete(name))
  }

  /** Makes sure that this peer holds a version. Concurrent requests for the same parameters share one download. */
  #ensureHeld(request: ThetaRequest): Promise<void> {
    const { digest } = request.broadcast ?? request
    const key = `${request.version} ${digest}`
    const inFlight = this.#inFlight.get(key)
    if (inFlight !== undefined) return inFlight
    const held = this.#download(request).finally(() => this.#inFlight.delete(key))
    this.#inFlight.set(key, held)
    return held
  }

  async #download(request: ThetaRequest): Promise<void> {
    const { version, digest, broadcast, neighbours } = request
    if (broadcast !== undefined) {
      if (this.#holds(version, broadcast.digest)) return
      // The leader is the only replica with the broadcast. If this download fails, any replica can
      // supply theta instead.
      const isStored = this.#downloadBroadcast(broadcast, request).then(
        (got) => this.#store(version, broadcast.digest, got, false).then(() => true),
        () => false,
      )
      if (await (neighbours === undefined ? isStored : this.#trackArrival(broadcast.digest, isStored))) return
    }
    if (this.#holds(version, digest)) return
    const stored = this.#downloadTheta(request).then((theta) => this.#store(version, digest, theta, true))
    await (neighbours === undefined ? stored : this.#trackArrival(version, stored))
  }

  /**
   * Whether this peer holds a version with this digest. A version that it computed itself is exact, and
   * always suffices.
   */
  #holds(version: Version, digest: Hash): boolean {
    return this.parts.states.holdsTheta(version) && (this.#digests.get(version) ?? digest) === digest
  }

  async #store(version: Version, digest: Hash, fetched: Fetched, isExact: boolean): Promise<void> {
    const { states } = this.parts
    await states.takeTheta(version, fetched, isExact)
    this.#digests.set(version, digest)
    for (const old of this.#digests.keys()) if (!states.holdsTheta(old)) this.#digests.delete(old)
  }

  async #downloadTheta(request: ThetaRequest): Promise<Fetched> {
    const { version, digest } = request
    const { mesh, states, deltaBase, fragments } = this.parts
    // Each outer step changes only one fragment, so the newest version that is held already has most of the chunks.
    const similar = fragments === 1 ? undefined : await states.newestTheta()
    const name = { kind: 'theta', version } as const
    const hint = similar === undefined ? await deltaBase(name) : { deltaBase: similar }
    return fetchFromNearest(request, (peers) =>
      mesh.fetchLarge(name, peers, digest, { atMost: vectorBytes(this.parts), ...hint }),
    )
  }

  async #downloadBroadcast(
    { digest, since }: Broadcast,
    { donors, neighbours, isFromHead }: ThetaRequest,
  ): Promise<Fetched> {
    const { mesh, states, density, parameters } = this.parts
    const fetch = (hash: Hash, codec: CodecName, first: readonly PeerId[] = []) =>
      fetchFromNearest({ neighbours: first, donors: donors.slice(0, 1), isFromHead }, (peers) =>
        mesh.fetchLarge({ kind: 'payload', hash }, peers, hash, {
          atMost: codecOf(codec, density).encodedBytes(parameters),
        }),
      )
    const fetchDelta = async ({ payload, codec }: Delta): Promise<Uint8Array | BulkContent> => {
      if (neighbours === undefined) return fetch(payload, codec)
      const cached = fetch(payload, codec, neighbours).then((delta) => this.#deltas.add(payload, delta))
      await this.#trackArrival(payload, cached)
      return this.#deltas.open(payload) ?? fetch(payload, codec)
    }
    const held = this.#versionWith(since?.digest)
    const zeros = since?.digest === null ? new Float32Array(parameters) : undefined
    const start = held === undefined ? zeros : await states.theta(held)
    if (since === undefined || start === undefined) return fetch(digest, 'fp32', neighbours)
    const deltas: { content: Uint8Array | BulkContent; codec: CodecName }[] = []
    try {
      return await whileKept(start, async () => {
        for (const delta of since.deltas)
          deltas.push({ content: await fetchDelta(delta), codec: delta.codec })
        return applyDeltas(start, deltas, digest, this.parts)
      })
    } finally {
      for (const { content } of deltas) release(content)
    }
  }
}

/**
 * Downloads from the neighbours first, and then from the donors. A team head is asked alone, because a download moves
 * on to its next source after a second, and a busy team head often takes that long to answer.
 */
function fetchFromNearest(
  { neighbours = [], donors, isFromHead }: Pick<ThetaRequest, 'neighbours' | 'donors' | 'isFromHead'>,
  fetch: (peers: readonly PeerId[]) => Promise<Fetched>,
): Promise<Fetched> {
  return isFromHead && neighbours.length > 0
    ? fetch(neighbours).catch(() => fetch(donors))
    : fetch([...neighbours, ...donors])
}
