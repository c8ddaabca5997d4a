// Tokenizes the passages of a stream: at first in the reader's own thread, and in more for as long as training outruns them.

import { availableParallelism } from 'node:os'
import { setImmediate } from 'node:timers/promises'
import { ServiceThread } from '../../../base/node/thread-calls.js'
import type { TokenArray } from '../../../base/tokens.js'
import type { Passage } from '../../../data/stream/passages.js'
import { tokensOfPieces } from '../../../data/stream/pieces.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import type { TokenizerService } from './tokenizer-worker.js'

/** More would wait for the one thread that parses the documents. */
const mostThreads = 16
/** If every other thread has this many passages, the reader's own takes the next. */
const mostQueued = 3
/** Short-lived strings would otherwise take 50 MB in each thread. */
export const resourceLimits = { maxYoungGenerationSizeMb: 12 }
/** The need is judged over this long, as every run waits for its first blocks. */
const leastPeriod = { ms: 2_000, blocks: 6 }

export class TokenizerThreads {
  readonly #threads: { readonly thread: ServiceThread<TokenizerService>; calls: number }[] = []
  /** Resolves once the latest thread can take passages. */
  loaded = Promise.resolve()
  #isTokenizing = false
  /** Its blocks, those that training has waited for, and the time that their passages have taken. */
  #period

  constructor(
    private readonly data: DataConfig,
    private readonly tokenizer: Tokenizer,
    private readonly isApart: boolean,
    private readonly most = Math.min(mostThreads, availableParallelism()),
    private readonly now = () => performance.now(),
  ) {
    this.#period = { since: now(), blocks: 0, awaited: 0, ms: 0 }
  }

  get count(): number {
    return 1 + this.#threads.length
  }

  readonly tokenize = async (passage: Passage): Promise<TokenArray> => {
    const free = () => this.#threads.find(({ calls }) => calls < mostQueued)
    // Between two passages, the reader's own thread hears which of the others have finished.
    while (this.#isTokenizing && free() === undefined) await setImmediate()
    const other = free()
    if (other === undefined) {
      this.#isTokenizing = true
      await setImmediate()
      this.#isTokenizing = false
    }
    const began = this.now()
    const timed = (tokens: TokenArray) => {
      this.#period.ms += this.now() - began
      return tokens
    }
    if (other === undefined) return timed(tokensOfPieces(passage, this.tokenizer, this.isApart))
    // A message would carry all of the buffer in which a piece lies.
    const copies = passage.map((piece) => ({ ...piece, bytes: new Uint8Array(piece.bytes) }))
    other.calls++
    return timed(await other.thread.call('tokenize', [copies, this.isApart]).finally(() => other.calls--))
  }

  /** Call this for each block. It doubles the threads if training often waits, unless the files are the reason. */
  adapt(wasAwaited: boolean): void {
    const [period, now] = [this.#period, this.now()]
    period.blocks++
    period.awaited += Number(wasAwaited)
    if (now - period.since < leastPeriod.ms || period.blocks < leastPeriod.blocks) return
    this.#period = { since: now, blocks: 0, awaited: 0, ms: 0 }
    const isBusy = period.ms > (this.count * (now - period.since)) / 2
    if (!isBusy || 2 * period.awaited < period.blocks) return
    for (const wanted = Math.min(this.most, 2 * this.count); this.count < wanted;) this.#start()
  }

  /** A thread counts as busy until it has loaded the tokenizer, and for good if it cannot. */
  #start(): void {
    const program = new URL('./tokenizer-worker.js', import.meta.url)
    const thread = new ServiceThread<TokenizerService>(program, { workerData: this.data, resourceLimits })
    const own = { thread, calls: mostQueued }
    this.#threads.push(own)
    this.loaded = thread.call('tokenize', [[], false]).then(
      () => {
        own.calls = 0
      },
      () => {},
    )
  }
}
