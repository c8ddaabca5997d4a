// `skein bench codec`: measures how fast pseudo-gradients are
// encoded and decoded, their size, and the loss of precision.
import { median } from '../../base/statistics.js'
import { compressionSchema } from '../../protocol/swarmfile/run-schema.js'
import { type Codec, codecsOf } from '../../protocol/vectors/codec.js'
import { norm } from '../../protocol/vectors/vector.js'
import { type CodecRow, codecRow } from './codec-row.js'
import { type BenchResult, thisMachine } from './result.js'

const rounds = 7
/** The first rounds compile the code and allocate memory. */
const warmUpRounds = 2
/** Target speed of a thread, in GB of fp32 per second. */
const targetSpeed = 1
/**
 * Number of consecutive values with the same scale, because
 * scales are similar within a tensor but differ between tensors.
 */
const valuesPerScale = 10_000

/** @param say called with the name of each codec before it is measured */
export function benchCodec(parameters: number, say: (what: string) => void): BenchResult<CodecRow> {
  const values = madeGradient(parameters)
  const { density } = compressionSchema.parse({})
  const rows = [...codecsOf({ codec: 'auto', density }).values()].flatMap((codec) => {
    say(codec.name)
    return measured(codec, values)
  })
  return { bench: 'codec', machine: thisMachine({ onnxruntime: null, torch: null }), rows }
}

function measured(codec: Codec, values: Float32Array): CodecRow[] {
  const { name } = codec
  let payload = new Uint8Array()
  let decoded = new Float32Array()
  const encodeMs: number[] = []
  const decodeMs: number[] = []
  for (let round = 0; round < warmUpRounds + rounds; round++) {
    const start = performance.now()
    payload = codec.encode(values) as typeof payload
    const between = performance.now()
    decoded = codec.decode(payload, values.length) as typeof decoded
    const end = performance.now()
    if (round < warmUpRounds) continue
    encodeMs.push(between - start)
    decodeMs.push(end - between)
  }
  const speed = (ms: readonly number[]) => values.byteLength / 1e6 / median(ms)
  for (let i = 0; i < values.length; i++) decoded[i] -= values[i]
  return [
    codecRow(`${name} encode`, speed(encodeMs), 'GB/s', targetSpeed),
    codecRow(`${name} decode`, speed(decodeMs), 'GB/s', targetSpeed),
    codecRow(`${name} size`, payload.length / values.length, 'bytes/parameter', idealBytes[name]),
    codecRow(`${name} error`, norm(decoded) / norm(values), 'of the norm'),
  ]
}

const idealBytes: Readonly<Record<Codec['name'], number | null>> = {
  fp32: 4,
  bf16: 2,
  int8: 1,
  int4: 0.5,
  int2: 0.25,
  topk: null,
}

/** Always the same values, with a bell-shaped distribution like that of pseudo-gradients. */
function madeGradient(length: number): Float32Array {
  const values = new Float32Array(length)
  let state = 1
  const draw = () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return state / 2 ** 32 - 0.5
  }
  let scale = 1
  for (let i = 0; i < length; i++) {
    if (i % valuesPerScale === 0) scale = 1e-3 * 2 ** (4 * draw())
    values[i] = scale * (draw() + draw() + draw() + draw())
  }
  return values
}
