// The entry point of a thread that reads the run's initial model. Decoding it takes seconds, which would
// block the network on the main thread.

import { parentPort } from 'node:worker_threads'
import { serve } from '../../base/node/thread-calls.js'
import { loadCustomModel } from '../../training/model/custom/load.js'
import { architectureOf } from '../../training/model/kinds.js'
import { initialParameters } from './warm-start.js'
import type { WarmStartRequest } from './warm-start-checks.js'

/** The location of the initial model, and the architecture that its parameters must fit. */
export type InitialModelRequest = Omit<WarmStartRequest, 'tokenizer'>

export type InitialModelReader = { read: typeof read }

const noTrainer = {
  initial: () => Promise.reject(new Error('random parameters have to come from the trainer')),
}

async function read({ from, model, data }: InitialModelRequest): Promise<Float32Array> {
  await loadCustomModel(model)
  return initialParameters(from, architectureOf(model, data), noTrainer)
}

serve(parentPort, { read })
