// The browser replacements of Node modules behave like the originals.
import assert from 'node:assert/strict'
import * as crypto from 'node:crypto'
import * as net from 'node:net'
import * as fc from 'fast-check'
import * as tabCrypto from '../../../src/peer/tab/stand-ins/crypto.js'
import * as tabNet from '../../../src/peer/tab/stand-ins/net.js'

describe('In a browser, as in Node,', () => {
  it('hashes of bytes and text are the same, at once or piece by piece', async () => {
    const pieces = fc.array(fc.oneof(fc.string(), fc.uint8Array({ maxLength: 200 })))
    await fc.assert(
      fc.property(pieces, (all) => {
        const [own, other] = [crypto, tabCrypto].map(({ createHash }) => {
          const hasher = createHash('sha256')
          for (const piece of all) hasher.update(piece)
          return hasher.digest('hex')
        })
        assert.equal(other, own)
        for (const piece of all)
          assert.equal(tabCrypto.hash('sha256', piece, 'hex'), crypto.hash('sha256', piece, 'hex'))
      }),
      { numRuns: 30 },
    )
  })

  it('addresses are recognised as IPv4, IPv6 or neither', async () => {
    const made = [
      '01.2.3.4',
      '1.2.3',
      '256.1.1.1',
      '',
      '::',
      '::1',
      '1::2::3',
      ':::',
      'fe80::1.2.3.4',
      'a',
      '1:2',
    ]
    await fc.assert(
      fc.property(fc.oneof(fc.ipV4(), fc.ipV6(), fc.string(), fc.constantFrom(...made)), (text) =>
        assert.equal(tabNet.isIP(text), net.isIP(text), text),
      ),
      { numRuns: 300 },
    )
  })

  it('addresses are matched against networks', async () => {
    const kinds = [
      { family: 'ipv4', bits: 32, addresses: fc.ipV4() },
      { family: 'ipv6', bits: 128, addresses: fc.ipV6() },
    ] as const
    for (const { family, bits, addresses } of kinds)
      await fc.assert(
        fc.property(addresses, addresses, fc.integer({ min: 0, max: bits }), (network, other, prefix) => {
          const [own, tab] = [new net.BlockList(), new tabNet.BlockList()]
          for (const list of [own, tab]) list.addSubnet(network, prefix, family)
          for (const asked of [network, other])
            assert.equal(tab.check(asked, family), own.check(asked, family), `${asked}, ${network}/${prefix}`)
        }),
        { numRuns: 150 },
      )
  })
})
