// Downloads the text that a tab trains on: each shard when a round first needs it, or everything at once.
import { setTimeout } from 'node:timers/promises'
import { hash, type PeerId } from '../../../base/ids.js'
import { allocateTokens, bytesOfToken, longestPiece, tokensFrom, tokensIn } from '../../../base/tokens.js'
import { shardAt } from '../../../protocol/inner/batches.js'
import { MemberBlocks } from '../../../protocol/inner/member-blocks.js'
import { oncePerShard } from '../../../protocol/inner/once-per-shard.js'
import { keptInMemory, TokenFeed } from '../../../protocol/inner/token-feed.js'
import type { Mesh } from '../../../protocol/ports/mesh.js'
import type { TokenSplit } from '../../../protocol/ports/trainer.js'
import type { Genesis } from '../../../protocol/swarmfile/genesis.js'

/** Where to download the text, and its description. */
export interface Source {
  readonly mesh: Pick<Mesh, 'fetch'>
  /** The member that described the run. */
  readonly member: PeerId
  readonly genesis: Genesis
}

export interface TabText {
  readonly tokens: TokenSplit
  /** Resolves once the tokens of a shard have arrived. */
  readonly ensureShard: (shard: number, replicas: readonly PeerId[]) => Promise<void>
  /** The source of tokens, if the dataset is streamed. */
  readonly stream?: { readonly feed: TokenFeed; readonly blocks: MemberBlocks }
}

const lengthsOf = ({ data }: Genesis) => {
  const isWide = data.tokenBytes !== undefined
  return { isWide, each: bytesOfToken(isWide), all: data.trainTokens + data.heldOutTokens }
}

/** Labelled samples are needed in full, because each round draws from all of them. */
const isByShards = ({ data }: Genesis, isShared: boolean): boolean => isShared && data.sample === undefined

/**
 * Bytes to download before the first round.
 *
 * @param isShared whether the page's threads share memory. If not, later shards could not reach the training thread.
 */
export function initialBytes(genesis: Genesis, isShared: boolean): number {
  const { each, all } = lengthsOf(genesis)
  if (genesis.data.stream !== undefined) return each * genesis.data.stream.blockTokens
  return isByShards(genesis, isShared)
    ? Math.ceil((each * genesis.data.trainTokens) / genesis.run.data.shards)
    : each * all
}

export async function textFor(source: Source, isShared: boolean): Promise<TabText> {
  const { genesis } = source
  if (genesis.data.stream !== undefined) return streamedText(source, genesis.data.stream.blockTokens)
  if (isByShards(genesis, isShared)) {
    const text = textByShards(source)
    // The speed is measured on the first shard. Zeros can stand in for plain text, but not for conversations.
    if (genesis.data.packing !== undefined) await text.ensureShard(0, [])
    return text
  }
  return { tokens: await wholeText(source), ensureShard: async () => {} }
}

/** A tab keeps only this many blocks, in memory, and reads half as many ahead. */
const keptBlocks = 32

function streamedText({ mesh, genesis }: Source, blockTokens: number): TabText {
  const { trainTokens: length, vocabulary, packing } = genesis.data
  const { isWide } = lengthsOf(genesis)
  const blocks = new MemberBlocks(mesh, { blockTokens, isWide, packing }, setTimeout)
  const feed = new TokenFeed({
    read: keptInMemory(blocks.read, keptBlocks),
    blockTokens,
    maxAheadTokens: (keptBlocks / 2) * blockTokens,
    now: () => performance.now(),
  })
  const tokens = {
    train: { path: '', begin: 0, length, isWide },
    heldOut: tokensFrom(isWide, []),
    vocabulary,
    packing,
    stream: feed,
  }
  return { tokens, ensureShard: async () => {}, stream: { feed, blocks } }
}

async function wholeText({ mesh, member, genesis }: Source): Promise<TokenSplit> {
  const { trainTokens, vocabulary, content, sample, packing } = genesis.data
  const { isWide, each, all } = lengthsOf(genesis)
  const bytes = await mesh.fetch({ kind: 'corpus' }, [member], hash(content), { atMost: all * each })
  const end = trainTokens * each
  const part = (from: number, to: number) => tokensIn(isWide, bytes.slice(from, to).buffer)
  return {
    train: part(0, end),
    heldOut: part(end, all * each),
    vocabulary,
    packing,
    ...(sample && { sample }),
  }
}

function textByShards({ mesh, member, genesis }: Source): TabText {
  const { trainTokens, vocabulary, content, packing } = genesis.data
  const { shards } = genesis.run.data
  const { isWide, each, all } = lengthsOf(genesis)
  const train = allocateTokens(isWide, trainTokens)
  const ensureShard = async (shard: number, replicas: readonly PeerId[]) => {
    const { start, length } = shardAt(trainTokens, shard, shards)
    const [from, to] = [start * each, (start + length) * each]
    const donors = replicas.length > 0 ? replicas : [member]
    // The last conversation that begins in a shard ends in the next one.
    const beyond = packing === undefined ? 0 : (packing.context + longestPiece) * each
    const only = { from, to: Math.min(trainTokens * each, to + beyond) }
    const bytes = await mesh.fetch({ kind: 'corpus' }, donors, hash(content), { atMost: all * each, only })
    train.set(tokensIn(isWide, bytes.slice(from, only.to).buffer), start)
  }
  // A tab never validates, so it needs no validation set.
  const heldOut = tokensFrom(isWide, [])
  return { tokens: { train, heldOut, vocabulary, packing }, ensureShard: oncePerShard(ensureShard) }
}
