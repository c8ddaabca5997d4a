// A dataset as a peer holds it: the tokens that it trains and validates on, and what describes them.

import { openTokens } from '../../base/node/token-file.js'
import type { TokenArray, Tokens } from '../../base/tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import type { FactKind } from '../../protocol/recipe/fitting.js'
import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import type { DatasetStream } from './stream/dataset-stream.js'

export interface Dataset {
  readonly tokens: TokenSplit
  /** The dataset's tokenizer; null if the data is not text. */
  readonly tokenizer: Tokenizer | null
  readonly manifest: DataManifest
  /** The number of rows that hold about `inner.batch` conversations. */
  readonly rowsPerStep?: number
  /** Set if the conversations of a new run ask for each answer in several wordings. */
  readonly facts?: FactKind
  /** Where the data came from, for messages. */
  readonly source: string
  /** Whether only the lengths are known, as on a peer that does not train. */
  readonly isUnread?: boolean
  /** Some of the training tokens of a streamed dataset, on the machine that has surveyed it. */
  readonly sample?: TokenArray
  /** The source of the training tokens, if they are streamed. */
  readonly stream?: DatasetStream
}

/** Where the prompts of samples come from. */
export const tokensToShow = ({ train, heldOut, stream }: TokenSplit): Tokens =>
  openTokens(heldOut.length > 0 || stream !== undefined ? heldOut : train)

/** Stands in for the data of a user's loop, of which skein knows nothing. */
export const unknownData: Dataset = {
  tokens: { train: new Uint16Array(), heldOut: new Uint16Array(), vocabulary: 1 },
  tokenizer: null,
  manifest: { content: '0'.repeat(64), vocabulary: 1, trainTokens: 1, heldOutTokens: 1 },
  source: "the program's own data",
  isUnread: true,
}
