// A checksum that shows whether two long vectors differ by accident, at a small fraction of the cost of a hash. It does
// not withstand a forger.
//
// As in XXH3, it has the sum of the words, which any single change alters, and the sum of products of words that are
// mixed with a key. The key follows the position, so values that have changed places are noticed too.
import { func, loop, repeat, set } from '../../base/assembler.js'
import { type Hash, hash } from '../../base/ids.js'
import { byteTile, inTiles, kernels, staged } from './workspace.js'

const state = ['sum', 'products', 'key']
const swapped = '(i8x16.shuffle 8 9 10 11 12 13 14 15 0 1 2 3 4 5 6 7 %mixed %mixed)'
const absorb = `
  ${set('key', '(i32x4.add %key (v128.const i32x4 0x9e3779b1 0x85ebca77 0xc2b2ae3d 0x27d4eb2f))')}
  ${set('sum', '(i64x2.add %sum (v128.load %values))')} ${set('mixed', '(v128.xor %key (v128.load %values))')}
  ${set('products', `(i64x2.add %products (i64x2.extmul_low_i32x4_u %mixed ${swapped}))`)}`

const compiled = kernels<{ add(values: number, end: number, state: number): void }>(
  func(
    'add',
    { i32: 'values end state' },
    { v128: `mixed ${state.join(' ')}` },
    `${repeat(3, (i) => set(state[i], `(v128.load offset=${16 * i} %state)`))} ${loop('values', '%end', 16, absorb)}
    ${repeat(3, (i) => `(v128.store offset=${16 * i} %state %${state[i]})`)}`,
  ),
)

export class Checksum {
  readonly #state = new Uint8Array(16 * state.length)

  /** All pieces but the last have to be of whole SIMD vectors. */
  add(values: Float32Array): this {
    const own = byteTile(1, this.#state.length)
    own.set(this.#state)
    inTiles(values.length, (from, to) => {
      const { byteOffset, byteLength } = staged(values.subarray(from, to), 0)
      compiled().add(byteOffset, byteOffset + byteLength, own.byteOffset)
    })
    this.#state.set(own)
    return this
  }

  get value(): Hash {
    return hash(
      Array.from(this.#state.subarray(0, 32), (byte) => byte.toString(16).padStart(2, '0')).join(''),
    )
  }
}
