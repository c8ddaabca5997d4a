// Placement: a joining peer asks which cluster it belongs to.

import type { Connection } from '@libp2p/interface'
import * as z from 'zod'
import {
  maxCandidates,
  maxSubnets,
  maxTried,
  type Newcomer,
  type Placement,
  type PlacementSource,
  type Referral,
} from '../../protocol/ports/placement.js'
import { name as nameSchema } from '../../protocol/swarmfile/values.js'
import { addressesSchema, hashSchema, name, peerIdSchema } from '../../protocol/wire/fields.js'
import type { Meter } from '../flow/meter.js'
import type { CurrentRun } from '../joined-run.js'
import { type Respond, readFrame, request } from './request-response.js'

export const PLACEMENT_PROTOCOL = '/skein/placement/1'

const requestSchema = z.strictObject({
  name,
  cluster: nameSchema.nullable(),
  addresses: addressesSchema,
  subnets: z.array(z.union([z.cidrv4(), z.cidrv6()])).max(maxSubnets),
  machine: hashSchema,
  tried: z.array(peerIdSchema).max(maxTried),
})

const candidateSchema = z.strictObject({
  id: peerIdSchema,
  name,
  cluster: nameSchema,
  addresses: addressesSchema,
})

const answerSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('candidates'),
    peers: z.array(candidateSchema).min(1).max(maxCandidates),
  }),
  z.strictObject({ kind: z.literal('granted'), cluster: nameSchema }),
  z.strictObject({ kind: z.literal('taken') }),
  z.strictObject({
    kind: z.literal('referral'),
    leader: peerIdSchema.nullable(),
    leaderAddresses: addressesSchema,
  }),
])

export class PlacementProtocol {
  source: PlacementSource = () => ({ kind: 'referral', leader: null, leaderAddresses: [] })

  constructor(
    private readonly meter: Meter,
    private readonly run: CurrentRun,
  ) {}

  /** Rejects if the answer is missing or malformed. */
  request(connection: Connection, asked: Newcomer): Promise<Placement | Referral> {
    return request(connection, PLACEMENT_PROTOCOL, [this.run.entered(), asked], answerSchema, this.meter)
  }

  readonly respond: Respond = async (stream, from) => {
    // Peers of different open runs may be connected.
    const [, asked] = await readFrame(stream, z.tuple([z.literal(this.run.entered()), requestSchema]))
    return this.source(from, asked)
  }
}
