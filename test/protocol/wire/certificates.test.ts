// Chains of certificates: what they prove, and that changing any byte invalidates them.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type PeerId, runId } from '../../../src/base/ids.js'
import { type KeyPair, keyPairOfSeed, verifySignature } from '../../../src/network/admission/signatures.js'
import {
  type Certificate,
  type Chain,
  CLOCK_TOLERANCE_MS,
  certify,
  chainSchema,
  isChainError,
  keyOfPeerId,
  limitsOf,
  MAX_CHAIN,
  packChain,
  peerIdOfKey,
  unpackChain,
  type VerificationContext,
  verifyChain,
} from '../../../src/protocol/wire/certificates.js'
import { CONTROL_CAP_BYTES, decode, encode } from '../../../src/protocol/wire/codec.js'

const run = runId('a'.repeat(64))
const EXPIRES = 1_000_000_000

let keys: KeyPair[]
const grounds = (changes: Partial<VerificationContext> = {}): VerificationContext => ({
  run,
  founder: keys[0].id,
  verify: verifySignature,
  isRevoked: () => false,
  now: 0,
  ...changes,
})
const member = (by: KeyPair, holder: PeerId, invitation: PeerId | null = null): Certificate => {
  const through = invitation === null ? null : { invitation, by: keys[7].id }
  return certify(run, by.id, { holder, kind: 'member', expires: null, through }, by.sign)
}
const invitation = (by: KeyPair, holder: PeerId): Certificate =>
  certify(run, by.id, { holder, kind: 'invitation', expires: EXPIRES, through: null }, by.sign)
/** Founder, member, member, invitation. */
const chainOfThree = (): Chain => [
  member(keys[0], keys[1].id, keys[5].id),
  member(keys[1], keys[2].id, keys[6].id),
  invitation(keys[2], keys[3].id),
]

describe('A chain of certificates', () => {
  before(async () => {
    keys = await Promise.all(
      Array.from({ length: MAX_CHAIN + 2 }, (_, i) => keyPairOfSeed(new Uint8Array(32).fill(i + 1))),
    )
  })

  it('proves the statement of its last certificate', () => {
    assert.deepEqual(verifyChain([], grounds()), {
      by: keys[0].id,
      holder: keys[0].id,
      kind: 'member',
      through: null,
    })
    assert.deepEqual(verifyChain(chainOfThree(), grounds()), {
      by: keys[2].id,
      holder: keys[3].id,
      kind: 'invitation',
      through: null,
    })
  })

  it('includes limits in the signature and passes them on to those it admits', () => {
    const limits = { role: 'worker', invites: false, uses: 3 } as const
    const body = { holder: keys[1].id, kind: 'invitation', expires: null, through: null, limits } as const
    const certificate = certify(run, keys[0].id, body, keys[0].sign)
    assert.deepEqual(unpackChain(packChain([certificate])), [certificate])
    const proved = verifyChain([certificate], grounds())
    assert.ok(!isChainError(proved))
    assert.deepEqual(proved.limits, limits)
    for (const other of [undefined, { role: 'worker' }, { ...limits, uses: 4 }] as const)
      assert.deepEqual(verifyChain([{ ...certificate, limits: other }], grounds()), { kind: 'forged' })
  })

  it('restricts anyone admitted by a mere worker to working, whatever their own certificate says', () => {
    const through = { invitation: keys[5].id, by: keys[0].id, limits: { role: 'worker' } } as const
    const body = { holder: keys[1].id, kind: 'member', expires: null, through } as const
    const chain = [certify(run, keys[0].id, body, keys[0].sign), invitation(keys[1], keys[2].id)]
    const proved = verifyChain(chain, grounds())
    assert.ok(!isChainError(proved))
    assert.deepEqual([proved.limits, limitsOf(chain)], [{ role: 'worker' }, { role: 'worker' }])
  })

  it('proves nothing beyond a member that may not invite others', () => {
    const guest = (invites?: false): Chain => {
      const limits = invites === undefined ? {} : { limits: { invites } }
      const through = { invitation: keys[5].id, by: keys[0].id, ...limits }
      const body = { holder: keys[1].id, kind: 'member', expires: null, through } as const
      return [certify(run, keys[0].id, body, keys[0].sign), invitation(keys[1], keys[2].id)]
    }
    assert.ok(!isChainError(verifyChain(guest(), grounds())))
    assert.deepEqual(verifyChain(guest(false), grounds()), { kind: 'forged' })
  })

  it('survives being packed and unpacked', () => {
    const chain = chainOfThree()
    const travelled = decode(encode(packChain(chain)), chainSchema, CONTROL_CAP_BYTES)
    assert.deepEqual(unpackChain(travelled), chain)
    assert.equal(peerIdOfKey(keyOfPeerId(keys[0].id)), keys[0].id)
  })

  it('proves nothing if any byte of any certificate is changed', async () => {
    const packed = packChain(chainOfThree())
    await fc.assert(
      fc.property(
        fc.nat({ max: 2 }),
        fc.constantFrom('holder', 'invitation', 'inviter', 'signature'),
        fc.nat({ max: 63 }),
        fc.integer({ min: 1, max: 255 }),
        (nth, field, at, flip) => {
          const copy = structuredClone(packed)
          const [holder, , , through, signature] = copy[nth]
          const bytes = { holder, invitation: through?.[0], inviter: through?.[1], signature }[field]
          fc.pre(bytes !== undefined && at < bytes.byteLength)
          if (bytes !== undefined) bytes[at] ^= flip
          assert.deepEqual(verifyChain(unpackChain(copy), grounds()), { kind: 'forged' })
        },
      ),
      { numRuns: 60 },
    )
  })

  it('proves nothing with another expiry, kind, order, length, run or founder', () => {
    const chain = chainOfThree()
    const [first, second, third] = chain
    const forged: [string, Chain, Partial<VerificationContext>][] = [
      ['later', [first, second, { ...third, expires: EXPIRES + 1 }], {}],
      ['for ever', [first, second, { ...third, expires: null }], {}],
      ['a member', [first, second, { ...third, kind: 'member' }], {}],
      ['a gap', [first, third], {}],
      ['turned', [second, first, third], {}],
      ['twice', [first, first, second, third], {}],
      ['another run', chain, { run: runId('b'.repeat(64)) }],
      ['another founder', chain, { founder: keys[4].id }],
    ]
    for (const [what, made, changes] of forged)
      assert.deepEqual(verifyChain(made, grounds(changes)), { kind: 'forged' }, what)
  })

  it('cannot be extended by an invitation', () => {
    const chain = [invitation(keys[0], keys[1].id), member(keys[1], keys[2].id)]
    assert.deepEqual(verifyChain(chain, grounds()), { kind: 'forged' })
  })

  it('has a maximum length', () => {
    const chain = Array.from({ length: MAX_CHAIN + 1 }, (_, i) => member(keys[i], keys[i + 1].id))
    assert.deepEqual(verifyChain(chain, grounds()), { kind: 'forged' })
    assert.equal(verifyChain(chain.slice(0, MAX_CHAIN), grounds()).kind, 'member')
  })

  it('expires together with its invitation, with a tolerance for clock differences', () => {
    const chain = chainOfThree()
    const at = (now: number) => verifyChain(chain, grounds({ now })).kind
    assert.equal(at(EXPIRES + CLOCK_TOLERANCE_MS), 'invitation')
    assert.equal(at(EXPIRES + CLOCK_TOLERANCE_MS + 1), 'expired')
  })

  it('is void once a peer or invitation in it is revoked, but strangers are not told', () => {
    const chain = chainOfThree()
    for (const i of [0, 1, 2, 3, 5, 6]) {
      const isRevoked = (who: PeerId) => who === keys[i].id
      assert.deepEqual(verifyChain(chain, grounds({ isRevoked })), { kind: 'revoked', who: keys[i].id })
      const forged = [...chain.slice(0, 2), { ...chain[2], signature: new Uint8Array(64) }]
      assert.deepEqual(verifyChain(forged, grounds({ isRevoked })), { kind: 'forged' })
    }
    assert.equal(verifyChain(chain, grounds({ isRevoked: (who) => who === keys[4].id })).kind, 'invitation')
  })
})
