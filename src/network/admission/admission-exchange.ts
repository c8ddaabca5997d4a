// The messages of one request for admission. Both peers prove that they know the run, and only then does the
// one that asks show its credential.

import type { Stream } from '@libp2p/interface'
import * as lengthPrefixed from 'it-length-prefixed'
import type * as z from 'zod'
import type { PeerId } from '../../base/ids.js'
import type { AdmissionDecision, AdmissionPolicy, ConnectedMembers } from '../../protocol/ports/admission.js'
import {
  admissionAnswerSchema,
  admissionHelloAnswerSchema,
  admissionHelloSchema,
  credentialSchema,
  packAdmission,
  packCredential,
} from '../../protocol/wire/admission-handshake.js'
import { CONTROL_CAP_BYTES, decode } from '../../protocol/wire/codec.js'
import { writeFrame } from '../direct/request-response.js'
import { source } from '../flow/streams.js'

/** The refusal for peers of other runs. It is not reported, as there may be many on one network. */
export const OTHER_RUN: AdmissionDecision = { refusal: { kind: 'refused' } }

export class AdmissionExchange {
  readonly #frames: AsyncGenerator<{ subarray(): Uint8Array }>

  constructor(
    private readonly stream: Stream,
    private readonly policy: AdmissionPolicy,
    private readonly members: ConnectedMembers,
    private readonly self: PeerId,
    private readonly other: PeerId,
  ) {
    this.#frames = lengthPrefixed.decode(source(stream), { maxDataLength: CONTROL_CAP_BYTES })
  }

  /** The side that asks. An admission that this peer cannot accept counts as a refusal. */
  async request(): Promise<AdmissionDecision> {
    const { policy, self, other } = this
    await writeFrame(this.stream, { sign: policy.sign(self, other) })
    const first = await this.#read(admissionHelloAnswerSchema)
    if ('refusal' in first) return first
    const theirs = policy.sign(other, self)
    const credential = policy.show(other)
    if (theirs === null || credential === null || !sameBytes(first.sign, theirs))
      return { refusal: { kind: 'refused' } }
    await writeFrame(this.stream, packCredential(credential))
    const answer = await this.#read(admissionAnswerSchema)
    const refusal = 'refusal' in answer ? null : await policy.accept(other, answer.admission, this.members)
    return refusal === null ? answer : { refusal }
  }

  /** The side that is asked, up to its last message, which `answer` sends. */
  async decide(isVisit: boolean): Promise<AdmissionDecision> {
    const { policy, self, other } = this
    const { sign } = await this.#read(admissionHelloSchema)
    const expected = policy.sign(other, self)
    const own = policy.sign(self, other)
    if (expected === null || own === null) return { refusal: { kind: 'later' } }
    if (sign === null) return { refusal: { kind: 'refused' } }
    if (!sameBytes(sign, expected)) return OTHER_RUN
    if (!policy.isIn) return { refusal: { kind: 'later' } }
    await writeFrame(this.stream, { sign: own })
    return policy.judge(other, await this.#read(credentialSchema), this.members, isVisit)
  }

  answer(decision: AdmissionDecision): Promise<void> {
    return writeFrame(this.stream, 'admission' in decision ? packAdmission(decision.admission) : decision)
  }

  async #read<T>(schema: z.ZodType<T>): Promise<T> {
    const { done, value } = await this.#frames.next()
    if (done === true) throw new Error('the stream ended before an answer arrived')
    return decode(value.subarray(), schema, CONTROL_CAP_BYTES)
  }
}

const sameBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.byteLength === b.byteLength && a.every((byte, i) => byte === b[i])
