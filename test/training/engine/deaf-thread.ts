// A training thread that ignores aborts. It answers each call after a delay, with the current memory content
// of the starting points of all rounds so far.
import { setTimeout as after } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { serve } from '../../../src/base/node/thread-calls.js'

const began: number[] = []
serve(parentPort, {
  info: () => ({ name: 'deaf', reason: 'a test', threads: 1, parameters: 1 }),
  async train({ theta }: { readonly theta: Float32Array }) {
    await after(50)
    began.push(theta[0])
    return { gradient: Float32Array.from(began), inner: { m: null, v: null } }
  },
})
