// A thread that tokenizes passages for the reader of a streamed dataset.
import { parentPort, workerData } from 'node:worker_threads'
import { serve } from '../../../base/node/thread-calls.js'
import type { TokenArray } from '../../../base/tokens.js'
import type { Passage } from '../../../data/stream/passages.js'
import { tokensOfPieces } from '../../../data/stream/pieces.js'
import { openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'

export interface TokenizerService {
  tokenize(passage: Passage, isApart: boolean): TokenArray
}

serve<TokenizerService>(
  parentPort,
  openRunTokenizer(workerData).then((tokenizer) => ({
    tokenize: (passage, isApart) => tokensOfPieces(passage, tokenizer, isApart),
  })),
)
