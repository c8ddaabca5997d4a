// The file with the frozen weights under a run's adapters. A machine keeps it once, in its cache, named by its content.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ContentHasher } from '../../base/node/content-name.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { writeAside } from '../../base/node/write-aside.js'
import type { BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import type { FrozenBase } from '../../protocol/swarmfile/base-model.js'
import type { LazyTensor } from '../../protocol/vectors/layout.js'
import { elements } from '../../protocol/vectors/layout.js'
import { bytesUnder } from '../../protocol/vectors/vector.js'
import {
  type BaseTensor,
  BLOCK,
  baseBytes,
  baseLayout,
  valueBytes,
} from '../../training/model/adapters/base-layout.js'
import { dequantize, quantize } from '../../training/model/adapters/quantize.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import { fullName, namesOf, slicesOf } from '../../training/model/pretrained/tensors.js'
import { sweepTemporary, writeFileAtomically } from '../store/atomic.js'
import { readRange } from '../store/safetensors-file.js'
import { ensureFolder } from '../store/versioned-files.js'
import { isIntact, markIntact } from './intact-base.js'

export const basesFolder = (): string => skeinCache(process.env, 'bases')

export const cachedBase = ({ content }: FrozenBase): string => join(basesFolder(), `${content}.bin`)

/** The first of the cache and these other places that has the base intact; null if none has. */
export async function findBase(frozen: FrozenBase, ...others: readonly string[]): Promise<string | null> {
  for (const path of [cachedBase(frozen), ...others]) if (await isIntact(path, frozen)) return path
  return null
}

/**
 * Rounds a model's tensors, one slice at a time, and stores them in the cache.
 *
 * @param tensors all that the decoder has, with their full names
 * @param onShare receives the progress, from 0 to 1
 * @throws StoreError
 */
export async function writeBase(
  tensors: readonly LazyTensor[],
  decoder: Decoder,
  bits: BaseBits,
  onShare: (done: number) => void = () => {},
): Promise<FrozenBase> {
  const layout = baseLayout(decoder, bits)
  const bytes = baseBytes(layout)
  const [names, sources] = [namesOf(decoder), new Map(tensors.map((tensor) => [tensor.name, tensor]))]
  const hasher = new ContentHasher(bytes)
  async function* pieces(): AsyncGenerator<Uint8Array> {
    let at = 0
    for (const tensor of layout)
      for await (const piece of encoded(sources.get(fullName(tensor, names))!, tensor, tensor.offset - at)) {
        hasher.update(piece)
        at += piece.length
        onShare(at / bytes)
        yield piece
      }
  }
  await ensureFolder(basesFolder())
  await sweepTemporary(basesFolder())
  return writeAside(join(basesFolder(), 'base'), async (unnamed, publish) => {
    await writeFileAtomically(unnamed, pieces())
    const frozen = { content: hasher.name(), bytes }
    const path = cachedBase(frozen)
    // Other peers may have the old file in memory, where a new one would be a second copy.
    if (existsSync(path) && (await findBase(frozen)) !== null) return frozen
    await publish(path)
    await markIntact(path, frozen)
    return frozen
  })
}

async function* encoded(
  source: LazyTensor,
  { shape, bits }: BaseTensor,
  padding: number,
): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(padding)
  // The scales follow all values.
  if (bits < 16) yield quantize(await source.read(0, elements(shape)), bits)
  else
    for (const [begin, end] of slicesOf(source))
      yield bits === 16 && source.readHalves !== undefined
        ? bytesUnder(await source.readHalves(begin, end))
        : quantize(await source.read(begin, end), bits)
}

/** The tensors of a base as engines compute with them. */
export function baseTensors(path: string, decoder: Decoder, baseBits: BaseBits): readonly LazyTensor[] {
  const names = namesOf(decoder)
  return baseLayout(decoder, baseBits).map((tensor) => ({
    name: fullName(tensor, names),
    shape: tensor.shape,
    read: (begin, end) => readValues(path, tensor, begin, end),
  }))
}

async function readValues(
  path: string,
  tensor: BaseTensor,
  begin: number,
  end: number,
): Promise<Float32Array> {
  const { bits, offset } = tensor
  const values = (from: number, to: number) =>
    readRange(path, offset + (from * bits) / 8, ((to - from) * bits) / 8)
  if (bits >= 16) return dequantize(await values(begin, end), end - begin, bits)
  const [first, last] = [Math.floor(begin / BLOCK), Math.ceil(end / BLOCK)]
  const levels = await values(first * BLOCK, last * BLOCK)
  const scales = await readRange(path, offset + valueBytes(tensor) + 2 * first, 2 * (last - first))
  const blocks = dequantize(Buffer.concat([levels, scales]), (last - first) * BLOCK, bits)
  return blocks.subarray(begin - first * BLOCK, end - first * BLOCK)
}
