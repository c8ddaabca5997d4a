// Holds the model copies that the peers of a branch exchange while they have no leader, and averages pairs of them.
import type { Hash, PeerId } from '../../../base/ids.js'
import type { Mix } from '../../../protocol/core/apart/state.js'
import { mixChoice } from '../../../protocol/outer/apart.js'
import type { Mesh } from '../../../protocol/ports/mesh.js'
import { fp32 } from '../../../protocol/vectors/fp32.js'
import type { Positions } from '../positions.js'

export class ModelCopies {
  /** Copies of this peer's own model, which other peers may download. */
  readonly #own = new Map<Hash, Uint8Array>()
  /** The copy that was last requested from another peer. Its `values` are null until it has arrived. */
  #theirs: { readonly hash: Hash; values: Float32Array | null } | null = null

  constructor(
    private readonly mesh: Pick<Mesh, 'fetch'>,
    private readonly positions: Positions,
    private readonly parameters: number,
  ) {}

  add(hash: Hash, bytes: Uint8Array): void {
    this.#own.set(hash, bytes)
  }

  held(hash: Hash): Uint8Array | null {
    return this.#own.get(hash) ?? null
  }

  /**
   * Frees this peer's copies except for `hashes`. If none is left to average with, the downloaded copy is freed too.
   */
  keep(hashes: readonly Hash[]): void {
    for (const hash of this.#own.keys()) if (!hashes.includes(hash)) this.#own.delete(hash)
    if (hashes.length === 0) this.#theirs = null
  }

  /** Downloads another peer's copy. Returns false if the request was superseded or dropped in the meantime. */
  async fetch(hash: Hash, from: PeerId): Promise<boolean> {
    this.#theirs = { hash, values: null }
    const theirs = this.#theirs
    const atMost = fp32.encodedBytes(this.parameters)
    theirs.values = this.#valuesOf(await this.mesh.fetch({ kind: 'payload', hash }, [from], hash, { atMost }))
    return this.#theirs === theirs
  }

  /**
   * Returns the parameters to continue from after comparing the two copies with their average. Training has moved on
   * since this peer made its copy, so the average is applied as an offset to `position`. If the average is clearly
   * worse than one of the copies, the result is `position` unchanged or the other peer's model.
   */
  async mixed(
    position: Float32Array,
    mix: Mix,
    lossOf: (theta: Float32Array) => Promise<number>,
  ): Promise<Float32Array> {
    const bytes = this.held(mix.own)
    const theirs = this.#theirs?.hash === mix.theirs ? this.#theirs.values : null
    if (bytes === null || theirs === null) throw new Error('the models to be averaged are no longer held')
    this.#theirs = null
    const own = this.#valuesOf(bytes)
    const { weight } = mix
    const choice = mixChoice({
      own: await lossOf(own),
      theirs: await lossOf(theirs),
      average: await lossOf(await this.positions.addScaledDifference(own, weight, own, theirs)),
    })
    if (choice === 'average') return this.positions.addScaledDifference(position, weight, own, theirs)
    return choice === 'own' ? position : theirs
  }

  /** Interprets bytes as fp32 parameters. A whole model is large, so they are copied only if a view is impossible. */
  #valuesOf(bytes: Uint8Array): Float32Array {
    const { parameters } = this
    const fits =
      bytes.byteOffset % Float32Array.BYTES_PER_ELEMENT === 0 &&
      bytes.length === fp32.encodedBytes(parameters)
    return fits
      ? new Float32Array(bytes.buffer, bytes.byteOffset, parameters)
      : fp32.decode(bytes, parameters)
  }
}
