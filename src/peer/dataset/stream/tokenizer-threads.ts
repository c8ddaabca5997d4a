// Tokenizes the passages of a stream: at first in the reader's own thread, and in more for as long as training outruns them.

import { availableParallelism } from 'node:os'
import { ServiceThread } from '../../../base/node/thread-calls.js'
import type { TokenArray } from '../../../base/tokens.js'
import type { Passage } from '../../../data/stream/passages.js'
import { tokensOfPieces } from '../../../data/stream/pieces.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import type { TokenizerService } from './tokenizer-worker.js'

/** One thread parses documents about this many times as fast as it tokenizes them. */
const maxThreads = Math.min(16, availableParallelism())
/** The need is judged over this long, as every run waits for its first blocks. */
const leastPeriod = { ms: 2_000, blocks: 6 }

export class TokenizerThreads {
  readonly #threads: { readonly thread: ServiceThread<TokenizerService>; calls: number }[] = []
  /** Its blocks, those that training has waited for, and the time that their passages have taken. */
  #period = { since: performance.now(), blocks: 0, awaited: 0, ms: 0 }

  constructor(
    private readonly data: DataConfig,
    private readonly tokenizer: Tokenizer,
    private readonly isApart: boolean,
  ) {}

  get count(): number {
    return Math.max(1, this.#threads.length)
  }

  readonly tokenize = async (passage: Passage): Promise<TokenArray> => {
    const [freest] = this.#threads.toSorted((a, b) => a.calls - b.calls)
    const began = performance.now()
    const timed = (tokens: TokenArray) => {
      this.#period.ms += performance.now() - began
      return tokens
    }
    if (freest === undefined) return timed(tokensOfPieces(passage, this.tokenizer, this.isApart))
    // A message would carry all of the buffer in which a piece lies.
    const copies = passage.map((piece) => ({ ...piece, bytes: new Uint8Array(piece.bytes) }))
    freest.calls++
    return timed(await freest.thread.call('tokenize', [copies, this.isApart]).finally(() => freest.calls--))
  }

  /** Call this for each block. It doubles the threads if training often waits, unless the files are the reason. */
  adapt(wasAwaited: boolean, now = performance.now()): void {
    const period = this.#period
    period.blocks++
    period.awaited += Number(wasAwaited)
    if (now - period.since < leastPeriod.ms || period.blocks < leastPeriod.blocks) return
    this.#period = { since: now, blocks: 0, awaited: 0, ms: 0 }
    const isBusy = period.ms > (this.count * (now - period.since)) / 2
    if (!isBusy || 2 * period.awaited < period.blocks || maxThreads === 1) return
    const program = new URL('./tokenizer-worker.js', import.meta.url)
    for (const wanted = Math.min(maxThreads, 2 * this.count); this.#threads.length < wanted; )
      this.#threads.push({ thread: new ServiceThread(program, { workerData: this.data }), calls: 0 })
  }
}
