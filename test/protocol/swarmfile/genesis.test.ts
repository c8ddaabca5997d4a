// The genesis of a run: its canonical text, its id, and descriptions of differences.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { peerId } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { canonicalJson } from '../../../src/protocol/swarmfile/canonical-json.js'
import { genesisDifference } from '../../../src/protocol/swarmfile/difference.js'
import { type Genesis, genesisText, parseGenesis, runIdOf } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const genesis: Genesis = {
  format: 1,
  name: 'trio',
  run: runSchema.parse({}),
  data: { content: 'a'.repeat(64), vocabulary: 256, trainTokens: 1000, heldOutTokens: 50 },
  clusters: [{ name: 'north' }],
  founder: peerId('12D3Koo'),
  nonce: '00ff',
}

/** The same value with the keys of every object in another order. */
function shuffled(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shuffled)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .map(([key, member]): [string, unknown] => [key, shuffled(member)])
      .reverse(),
  )
}

describe('Canonical JSON', () => {
  it('does not depend on the order of keys', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => canonicalJson(value) === canonicalJson(shuffled(value))),
    )
  })

  it('preserves any JSON value', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) =>
        assert.deepEqual(JSON.parse(canonicalJson(value)), JSON.parse(JSON.stringify(value))),
      ),
    )
  })

  it('sorts keys, contains no spaces and omits undefined members', () => {
    assert.equal(canonicalJson({ b: [1, { d: null, c: 'x' }], a: undefined }), '{"b":[1,{"c":"x","d":null}]}')
  })

  // Run ids depend on this, and canonicalize refuses half a surrogate pair from its version 4 on.
  it('sorts keys by code units, and writes negative zero and half a surrogate pair as JSON does', () => {
    assert.equal(
      canonicalJson({ '\uff41': 1e21, '😀': '\ud83d', 9: -0, 10: 1e-7 }),
      '{"10":1e-7,"9":0,"😀":"\\ud83d","\uff41":1e+21}',
    )
  })

  it('rejects numbers that JSON would silently change', () => {
    assert.throws(() => canonicalJson({ a: Number.NaN }), /NaN/)
    assert.throws(() => canonicalJson([Number.POSITIVE_INFINITY]), /Infinity/)
  })
})

describe('A genesis', () => {
  it('has the same id whatever the order of its keys', () => {
    assert.equal(runIdOf(shuffled(genesis) as Genesis, sha256), runIdOf(genesis, sha256))
  })

  it('has a different id if the founder, nonce, corpus or a setting differs', () => {
    const others: Genesis[] = [
      { ...genesis, founder: peerId('other') },
      { ...genesis, nonce: '00fe' },
      { ...genesis, data: { ...genesis.data, content: 'b'.repeat(64) } },
      { ...genesis, run: runSchema.parse({ localSteps: 31 }) },
    ]
    assert.equal(new Set([genesis, ...others].map((each) => runIdOf(each, sha256))).size, 5)
  })

  it('survives a round trip through its text', () => {
    assert.deepEqual(parseGenesis(genesisText(genesis)), genesis)
  })

  it('is refused if it is not JSON, has another format, or is incomplete', () => {
    assert.throws(() => parseGenesis('{'), { name: 'UserError', kind: 'refused' })
    assert.throws(() => parseGenesis(genesisText({ ...genesis, format: 2 as 1 })), /format/)
    assert.throws(() => parseGenesis(canonicalJson({ ...genesis, nonce: undefined })), /nonce/)
  })
})

describe('The difference between two configurations', () => {
  const text = (config: unknown) => canonicalJson(runSchema.parse(config))

  it('is empty when they agree', () => {
    assert.equal(genesisDifference(text({}), text({ localSteps: 30 })), '')
    assert.equal(genesisDifference('{"a":1,"b":2}', '{"b":2,"a":1}'), '')
  })

  it('names each key with both values', () => {
    assert.equal(
      genesisDifference(
        text({ localSteps: 50 }),
        text({ outer: { learningRate: 0.5 }, warmStart: 'runs/x' }),
      ),
      'localSteps is 50 here and 30 there; outer.learningRate is 0.7 here and 0.5 there; warmStart is not set here and "runs/x" there',
    )
  })

  it('says so if one of them is not JSON', () => {
    assert.equal(genesisDifference('{}', 'nonsense'), 'the received configuration is not valid JSON')
  })
})
