// The program of the outer state's thread. It runs no native engine, as those flush small numbers to zero.
import { parentPort, workerData } from 'node:worker_threads'
import { serve } from '../../base/node/thread-calls.js'
import { codecsOf } from '../../protocol/vectors/codec.js'
import { VectorFiles } from '../store/vector-files.js'
import type { ThreadSetup } from './outer-calls.js'
import { OuterSteps } from './outer-steps.js'

const { setup, file } = workerData as ThreadSetup
const { compression, ...rules } = setup
// A merge has a codec of its own.
const codecs = codecsOf({ ...compression, codec: 'auto' })
const vectors = file && new VectorFiles(file)
serve(parentPort, new OuterSteps(rules, codecs, vectors), (steps) => steps.prepare())
