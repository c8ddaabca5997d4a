// Requests to skein's trainer in Python, which python/skein/trainer/server.py answers.

import pLimit from 'p-limit'
import * as z from 'zod'
import { readInto } from '../../../base/node/file-vector.js'
import type { Vector } from '../../../base/vectors.js'
import type { GroupBackend } from '../../../protocol/ports/group.js'
import { RoundAborted } from '../../../protocol/ports/trainer.js'
import type { TrainerProgram } from '../../external/program.js'

export interface TorchDevice {
  /** PyTorch's version. */
  readonly torch: string
  readonly name: string
  readonly isGpu: boolean
  /** How many GPUs of NVIDIA or AMD it sees. */
  readonly gpus: number
  /** Bytes that the trainer can have, on the fullest of its GPUs; null if the device uses main memory. */
  readonly free: number | null
  /** Whether the device is known to multiply faster in bfloat16. */
  readonly hasBf16: boolean
  /** Of torch.distributed; null if it cannot be in a team's group. */
  readonly backend: GroupBackend | null
  /** Whether attention does without keeping its scores for the backward pass. */
  readonly fusesAttention: boolean
}

const replySchema = z.looseObject({ outOfMemory: z.boolean().optional() })

/** Requests are answered in order. They fail with plain errors, after which a trainer tries to recover. */
export class TorchProcess {
  readonly #turns = pLimit(1)

  constructor(readonly program: TrainerProgram) {}

  describe(): Promise<TorchDevice> {
    return this.ask({ do: 'describe' })
  }

  /** @param vector passes in a file, and must not change until the answer */
  ask<Reply = unknown>(request: object, vector?: Vector): Promise<Reply> {
    return this.#turns(async () => {
      if (vector !== undefined) await this.program.store('other', vector)
      return this.#exchange({ ...request, ...(vector && { file: this.program.pathOf('other') }) })
    })
  }

  /** For a request whose answer is a vector, which fills `into`. */
  fetch(request: object, into: Float32Array): Promise<Float32Array> {
    return this.#turns(async () => {
      const file = this.program.pathOf('other')
      await this.program.reserve('other', into.length)
      await this.#exchange({ ...request, file })
      return readInto(into, { file, position: 0 })
    })
  }

  async #exchange<Reply>(request: object): Promise<Reply> {
    const reply = await this.program.exchange(request, replySchema).catch((cause: Error) => {
      throw this.program.isClosed
        ? new RoundAborted('the trainer was closed')
        : new Error(cause.message, { cause })
    })
    if (reply.outOfMemory) throw new Error('out of memory')
    return reply as Reply
  }
}
