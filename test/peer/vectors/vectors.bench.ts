// Measures the way of a vector, in ns per parameter: each phase by itself, and the whole way between two real peers.
// With SKEIN_AGAINST, the folder of another built checkout, the real peers of both take turns.
import { join } from 'node:path'
import { median } from '../../../src/base/statistics.js'
import { copyInto } from '../../../src/base/vectors.js'
import { noise } from '../../../src/lab/experiments/virtual/noise.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import { digestOf } from '../../../src/peer/runtime/contents.js'
import { computeAll, runJob } from '../../../src/peer/runtime/jobs.js'
import { OuterSteps } from '../../../src/peer/state/outer-steps.js'
import { writeFileAtomically } from '../../../src/peer/store/atomic.js'
import { VectorFiles } from '../../../src/peer/store/vector-files.js'
import { codecsOf } from '../../../src/protocol/vectors/codec.js'
import { averagePiece, encodePiece, takeMean } from '../../../src/protocol/vectors/jobs/averaging.js'
import { maxPieceValues } from '../../../src/protocol/wire/shared-steps.js'
import { outerOptions } from '../../protocol/paper/made.js'
import { withFolder } from '../store/folders.js'
import { contributionNs, stepNs } from './two-peers.js'

const say = (what: string, ...ns: number[]) =>
  console.log(`      ${what.padEnd(64)}${ns.map((one) => one.toFixed(2).padStart(8)).join('')}`)

async function phases(length: number, folder: string): Promise<void> {
  const measure = async (what: string, work: () => unknown) => {
    const times: number[] = []
    while (times.length < 5) {
      const before = process.cpuUsage()
      await work()
      const { user, system } = process.cpuUsage(before)
      times.push((1e3 * (user + system)) / length)
    }
    say(what, median(times))
  }
  const [gradient, engine, pattern] = [
    new Float32Array(length),
    new Float32Array(length),
    noise(1, 1_000_003),
  ]
  for (let at = 0; at < length; at += pattern.length) gradient.set(pattern.subarray(0, length - at), at)
  const files = await VectorFiles.create(join(folder, 'worker'), length)
  const [theta, residual, into] = [0, 1, 2].map((place) => files.vector(place))
  await copyInto(theta, gradient)
  const density = 0.03
  const codecs = codecsOf({ codec: 'auto', density })

  await measure('a plain copy', () => engine.set(gradient))
  await measure('load theta into the engine', () => copyInto(engine, theta))
  await measure('subtract, for the pseudo-gradient', () =>
    computeAll(realWorld, 'engine = theta - engine', { theta, engine }, { engine }),
  )
  for (const codec of codecs.keys())
    await measure(`encode ${codec} with error feedback, and hash it`, () =>
      encodeGradient({ gradient, residual, into, codec, density }, realWorld),
    )
  const { payload, norm } = await encodeGradient(
    { gradient, residual, into, codec: 'int2', density },
    realWorld,
  )
  const format = { codec: 'int2', density } as const
  await measure('check int2, with a sketch', () =>
    runJob(realWorld, 'checkPayload', { ...format, payload, length, norm, sketched: length }),
  )
  await measure('store int2 durably', () => writeFileAtomically(join(folder, 'payload'), [payload]))

  const state = await VectorFiles.create(join(folder, 'state'), length)
  const steps = new OuterSteps({ outer: outerOptions({ bufferSize: 2 }) }, codecs, state)
  let { stateDigest } = steps.adopt({
    places: { theta: 1, slots: {} },
    phases: [0],
    version: 0,
    expected: null,
  })
  let version = 0
  await measure('decode int2, take the outer step, and digest the state', () => {
    steps.spare({ states: [stateDigest], places: [] })
    const coded = { codec: format.codec, bytes: payload }
    ;({ stateDigest } = steps.apply({ version: ++version, coded, weight: 1, spare: null }))
  })
  await measure('  of which reading and hashing theta', () => digestOf(theta, realWorld))
  const delta = { write: (bytes: Uint8Array, at: number) => payload.set(bytes, at) }
  await measure('make a broadcast and its delta in int2', () =>
    runJob(realWorld, 'nextBroadcast', { ...format, theta, before: residual, next: into, delta }),
  )
  await measure('add that delta, and verify the result', () =>
    runJob(realWorld, 'addDeltas', {
      start: residual,
      deltas: [{ ...format, content: payload }],
      density,
      end: into,
    }),
  )
  await measure('add the steps ahead to a new theta', () =>
    computeAll(realWorld, 'position = theta - moved', { theta, moved: residual }, { position: into }),
  )
  await measure("a member's arithmetic in a shared step of two", () => {
    for (let start = 0; start + 2 * maxPieceValues <= length; start += 2 * maxPieceValues) {
      const [theirs, own] = [start, start + maxPieceValues].map((at) => ({
        gradient,
        start: at,
        end: at + maxPieceValues,
      }))
      const members = [null, encodePiece(theirs)].map((bytes) => ({ bytes, norm: 1e9, targets: 1 }))
      const { bytes } = averagePiece({ ...own, members, plausible: [0, 1], measuresAgreement: start === 0 })
      takeMean({ ...theirs, bytes, limit: 1e9 })
    }
  })
  for (const one of [files, state]) one.close()
}

describe('The way of a vector, in ns per parameter', function () {
  this.timeout(0)

  for (const millions of [26, 135])
    it(`by phase, in processor time, at ${millions}M parameters`, () =>
      withFolder((folder) => phases(millions * 1e6, folder)))

  const checkouts = [process.cwd(), ...(process.env.SKEIN_AGAINST ? [process.env.SKEIN_AGAINST] : [])]
  const inTurns = async (what: string, measure: (checkout: string) => Promise<number>) => {
    const times = checkouts.map((): number[] => [])
    while (times[0].length < 3)
      for (const [i, checkout] of checkouts.entries()) times[i].push(await measure(checkout))
    say(what, ...times.map(median))
  }
  for (const [size, width] of [
    ['0.4M', 128],
    ['6.6M', 512],
    ['26M', 1_024],
  ] as const)
    it(`between two real peers, at ${size} parameters`, async () => {
      await inTurns('a contribution in 2 bits, in processor time', (checkout) =>
        contributionNs(checkout, width, 2),
      )
      await inTurns(
        'a shared step, in elapsed time beyond a bare step',
        async (checkout) =>
          (await stepNs(checkout, width, 2, true)) - (await stepNs(checkout, width, 2, false)),
      )
    })
})
