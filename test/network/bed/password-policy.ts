// The simplest possible admission policy: any peer that knows the password is admitted. Certificates are
// tested elsewhere.
import { createHash } from 'node:crypto'
import type { PeerId } from '../../../src/base/ids.js'
import type { AdmissionPolicy } from '../../../src/protocol/ports/admission.js'

export function passwordPolicy(password: string): AdmissionPolicy {
  const sign = (from: PeerId, to: PeerId) =>
    new Uint8Array(createHash('sha256').update(`${password} ${from} ${to}`).digest())
  const credential = { chain: [], bearer: null }
  return {
    isIn: true,
    isVisitor: false,
    sign,
    show: () => credential,
    judge: async () => ({
      admission: { genesis: '{}', leader: null, leaderAddresses: [], credential, membership: null },
    }),
    accept: async () => null,
    confirm: async () => 'confirmed',
    stands: () => true,
    knows: () => true,
    explain: ({ kind }) => kind,
    arrived: () => {},
    left: () => {},
  }
}
