// Lets the training thread get the blocks of a streamed dataset from the main thread, which reads them.

import { deserializeError, type SerializedError, serializeError } from '../../../base/serialized-error.js'
import type { TokenArray } from '../../../base/tokens.js'
import type { TokenStream } from '../../../protocol/inner/token-stream.js'
import { RoundAborted } from '../../../protocol/ports/trainer.js'

export interface BlockRequest {
  readonly id: number
  readonly shard: number
  readonly block: number
}

/** The answer to a request, or null if the round is aborted and all requests are given up. */
export type BlockAnswer =
  | ({ readonly id: number } & ({ tokens: TokenArray } | { error: SerializedError }))
  | null

/** The main thread's side. */
export const answerTo = ({ id, shard, block }: BlockRequest, stream: TokenStream): Promise<BlockAnswer> =>
  stream.tokensOf(shard, block).then(
    (tokens) => ({ id, tokens }),
    (error) => ({ id, error: serializeError(error) }),
  )

/** The training thread's side. */
export class BlockRequests {
  readonly #open = new Map<number, (answer: BlockAnswer) => void>()
  #ids = 0

  constructor(private readonly send: (request: BlockRequest) => void) {}

  readonly tokensOf = async (shard: number, block: number): Promise<TokenArray> => {
    const id = this.#ids++
    this.send({ id, shard, block })
    const answer = await new Promise<BlockAnswer>((resolve) => this.#open.set(id, resolve))
    this.#open.delete(id)
    if (answer === null) throw new RoundAborted('aborted while it waited for its data')
    if ('error' in answer) throw deserializeError(answer.error)
    return answer.tokens
  }

  hear(answer: BlockAnswer): void {
    for (const [id, resolve] of this.#open) if (answer === null || answer.id === id) resolve(answer)
  }
}
