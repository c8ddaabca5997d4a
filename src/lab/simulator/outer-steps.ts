// Computes the outer steps of a swarm. All replicas take the same ones, so each has to be computed only once.
import type { CodecName } from '../../base/codec-names.js'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { ApplyEntry } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { fragmentCount, type WholeState } from '../../protocol/outer/fragments.js'
import { nextSnapshot, type OuterRules, type Snapshot } from '../../protocol/outer/snapshot.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { type Codec, codecNamed, codecsOf } from '../../protocol/vectors/codec.js'
import { fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'

/**
 * A computed step, identified by the state object that it started from. A state with a flipped
 * bit is a different object.
 */
interface ComputedStep {
  readonly from: WholeState
  readonly by: string
  readonly made: Omit<Snapshot, 'ledger'>
}

/** Number of cached steps. Peers that are further behind need them to be computed again. */
const cacheSize = 64

export class OuterSteps {
  /** Oldest first. */
  readonly #computed: ComputedStep[] = []
  /**
   * States that result from a flipped bit, and those in which one flipped, so that their digests are wrong.
   */
  readonly #corrupt = new WeakSet<WholeState>()
  readonly #flipped = new WeakSet<WholeState>()
  /** State digests of the former. */
  readonly #corruptDigests = new Set<Hash>()

  /** Digests by buffer: vectors never change, and many steps leave some of them as they are. */
  readonly #digests = new WeakMap<ArrayBufferLike, Hash>()

  readonly #codecs: ReadonlyMap<CodecName, Codec>

  constructor(private readonly rules: OuterRules & Pick<RunConfig, 'compression'>) {
    // A merge has a codec of its own.
    this.#codecs = codecsOf({ ...rules.compression, codec: 'auto' })
  }

  /**
   * @param ledger the state after the entry
   * @throws VersionBroken if the result contains values that are not finite
   */
  next(before: Snapshot, entry: ApplyEntry, ledger: LedgerState, payload: Uint8Array): Snapshot {
    const numbers = [entry.weight, entry.learningRate, entry.apart?.steps, entry.tuned]
    const by = `${ledger.version} ${entry.payload} ${JSON.stringify(numbers)}`
    const known = this.#computed.findLast((step) => step.from === before.outer && step.by === by)
    if (known !== undefined) return { ...known.made, ledger }
    const fragment = fragmentAt(before.outer.theta.length, fragmentCount(this.rules), entry.fragment ?? 0)
    const g = codecNamed(this.#codecs, entry.codec).decode(payload, lengthOf(fragment))
    const next = nextSnapshot(before, entry, ledger, g, this.rules, this.#sha256)
    const { ledger: _, ...made } = next
    this.#computed.push({ from: before.outer, by, made })
    if (this.#computed.length > cacheSize) this.#computed.shift()
    if (this.isCorrupt(before.outer)) {
      this.#corrupt.add(next.outer)
      this.#corruptDigests.add(next.stateDigest)
    }
    return next
  }

  readonly #sha256 = (bytes: Uint8Array): Hash => {
    if (bytes.byteLength < bytes.buffer.byteLength) return sha256(bytes)
    return this.#digests.getOrInsertComputed(bytes.buffer, () => sha256(bytes))
  }

  /** Flips a bit of the parameters, as rare memory errors do. */
  flipped(before: Snapshot, parameter: number): Snapshot {
    const theta = before.outer.theta.slice()
    const bits = new Uint32Array(theta.buffer)
    // The lowest bit of the exponent, which halves or doubles the value.
    bits[parameter] ^= 1 << 23
    const outer = { ...before.outer, theta }
    this.#corrupt.add(outer)
    this.#flipped.add(outer)
    return { ...before, outer }
  }

  /** Whether a state matches its digests, as a peer that fetches it would verify. */
  isGenuine(outer: WholeState): boolean {
    return !this.#flipped.has(outer)
  }

  /** Whether a flipped bit explains this digest. A peer still names it while it replaces that state. */
  explains(stateDigest: Hash): boolean {
    return this.#corruptDigests.has(stateDigest)
  }

  /** Whether a state has a flipped bit or was computed from one that had. */
  isCorrupt(outer: WholeState): boolean {
    return this.#corrupt.has(outer)
  }
}
