// The leader's broadcast and a worker's copy of it, in memory and in files.
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Hash } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { normal } from '../../../src/base/random.js'
import { sliceValues } from '../../../src/base/slices.js'
import { wholeOf } from '../../../src/base/vectors.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { applyDeltas, Broadcasts } from '../../../src/peer/runtime/broadcasts.js'
import {
  type AllocateContent,
  allocateInMemory,
  decodeLazily,
  release,
} from '../../../src/peer/runtime/contents.js'
import { temporaryFile } from '../../../src/peer/store/temporary-file.js'
import type { NewEvent } from '../../../src/protocol/core/events.js'
import type { CodecName } from '../../../src/protocol/vectors/codec.js'
import { digestVector } from '../../../src/protocol/vectors/digest.js'
import { norm } from '../../../src/protocol/vectors/vector.js'

function leaderWith(newRoom: AllocateContent) {
  const tools = { density: 0.25, newRoom, world: realWorld }
  let theta: Float32Array
  let tell: (event: NewEvent) => void
  const broadcasts = new Broadcasts({ ...tools, theta: async () => theta, dispatch: (event) => tell(event) })
  const attempt = async (values: Float32Array, from: Hash | null, codec: CodecName, digest?: Hash) => {
    theta = values
    const told = new Promise<NewEvent>((resolve) => {
      tell = resolve
    })
    const effect = { term: 1, version: 1, digest: digest ?? digestVector(values, sha256), from, codec }
    broadcasts.make({ type: 'make-broadcast', ...effect })
    const event = await told
    return event.type === 'broadcast-made' ? event.made : assert.fail(event.type)
  }
  const make = async (...request: Parameters<typeof attempt>) => {
    const made = await attempt(...request)
    return 'problem' in made ? assert.fail(made.problem) : made
  }
  const bytesOf = async (name: Hash) => {
    const content = broadcasts.open(name) ?? assert.fail('it is not served')
    if (content instanceof Uint8Array) return content
    return Promise.resolve(content.read(0, content.bytes)).finally(() => release(content))
  }
  return { tools, broadcasts, attempt, make, bytesOf }
}

const moved = (theta: Float32Array, round: number) =>
  theta.map((value, i) => value + normal(3, round, i % 9973))

describe('The broadcast', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-broadcast-'))
  })
  afterEach(() => rmSync(folder, { recursive: true, force: true }))
  const inFile: AllocateContent = (bytes) => temporaryFile(join(folder, 'room'), bytes)

  for (const [where, newRoom] of Object.entries({ memory: allocateInMemory, files: inFile }))
    it(`gives a worker the leader's bits from deltas of any codecs, in ${where}`, async () => {
      const { tools, broadcasts, make, bytesOf } = leaderWith(newRoom)
      const start = moved(new Float32Array(sliceValues + 131), 0)
      let [theta, { digest }] = [start, await make(start, null, 'int4')]
      assert.equal(digest, digestVector(start, sha256))
      const deltas = []
      for (const [round, codec] of (['int4', 'topk', 'bf16', 'int8'] as const).entries()) {
        theta = moved(theta, round + 1)
        const made = await make(theta, digest, codec)
        digest = made.digest
        deltas.push({ codec, content: await bytesOf(made.delta?.payload ?? assert.fail('no delta')) })
      }
      const content = await applyDeltas(start, deltas, digest, tools)
      assert.equal(digestVector(await wholeOf(decodeLazily(content, start.length)), sha256), digest)
      await assert.rejects(
        applyDeltas(start, deltas.slice(1), digest, tools),
        /do not lead to the assigned digest/,
      )
      release(content)
      broadcasts.clear()
      assert.deepEqual(readdirSync(folder), [])
    })

  it('stays as close to theta after 100 deltas as after one', async () => {
    const { make, bytesOf } = leaderWith(allocateInMemory)
    let theta = new Float32Array(1024)
    let { digest } = await make(theta, null, 'int4')
    const errors: number[] = []
    for (let round = 0; round < 100; round++) {
      theta = moved(theta, round)
      ;({ digest } = await make(theta, digest, 'int4'))
      const values = await wholeOf(decodeLazily(await bytesOf(digest), theta.length))
      errors.push(norm(values.map((value, i) => value - theta[i])))
    }
    assert.ok(Math.max(...errors) < 1.3 * errors[0], `${errors[0]} grew to ${Math.max(...errors)}`)
  })

  it('is not made from a theta in which a bit has flipped', async () => {
    const { attempt } = leaderWith(allocateInMemory)
    const made = await attempt(
      Float32Array.of(1, 3),
      null,
      'int4',
      digestVector(Float32Array.of(1, 2), sha256),
    )
    assert.deepEqual(made, { problem: 'it no longer matches its digest' })
  })

  it('stays readable for a transfer that has begun, after newer ones have replaced it', async () => {
    const { broadcasts, make } = leaderWith(inFile)
    const first = await make(Float32Array.of(1, 2), null, 'int8')
    const content = broadcasts.open(first.digest) ?? assert.fail('it is not served')
    let { digest } = first
    for (const value of [3, 4, 5, 6]) ({ digest } = await make(Float32Array.of(value, 2), digest, 'int8'))
    assert.equal(broadcasts.open(first.digest), null)
    assert.deepEqual(await wholeOf(decodeLazily(content, 2)), Float32Array.of(1, 2))
    release(content)
    broadcasts.clear()
  })
})
