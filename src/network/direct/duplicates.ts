// Finds two processes that run as the same peer, as happens when a machine or its run folder is cloned. They cannot
// dial each other, so a member that is connected to both passes a proof from the earlier one to the later one.
// The proof takes the peer's private key, so no member can stop another by merely claiming that it has a duplicate.
import type { Connection } from '@libp2p/interface'
import * as z from 'zod'
import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { messageOf } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { ipOf, isDirect } from '../reach/paths.js'
import { type Respond, readFrame, request } from './request-response.js'

export const DUPLICATES_PROTOCOL = '/skein/duplicates/1'
/**
 * Most second connections are closed within this time. Also, a suspended peer that was replaced on a shared disk
 * notices that within two seconds of waking up, and must not stop its successor meanwhile.
 */
const SETTLE_MS = 5_000

/** Identifies a process: when it started, and a random number that breaks ties. */
const instanceSchema = z.tuple([z.number(), z.number()])
type Instance = z.infer<typeof instanceSchema>
const proofSchema = z.string().length(64)
const ipSchema = z.union([z.ipv4(), z.ipv6()])

const questionSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('identify') }),
  z.strictObject({ kind: z.literal('prove-earlier'), than: instanceSchema }),
  z.strictObject({ kind: z.literal('give-way'), proof: proofSchema, ip: ipSchema.nullable() }),
])
type Question = z.infer<typeof questionSchema>

const isEarlier = (one: Instance, other: Instance): boolean => (one[0] - other[0] || one[1] - other[1]) < 0

export interface DuplicatesOptions {
  readonly privateKey: Uint8Array
  readonly meter: Meter
  /** The open connections to a peer; none unless it is admitted. */
  readonly connectionsTo: (peer: PeerId) => readonly Connection[]
  readonly alreadyRunning: (ip: string | null) => void
  readonly log: (message: string) => void
}

export class Duplicates {
  readonly #instance: Instance = [Date.now(), Math.random()]
  readonly #timers = new Map<PeerId, NodeJS.Timeout>()

  constructor(private readonly options: DuplicatesOptions) {}

  /** Called when a peer that is already connected opens another connection. */
  suspect(peer: PeerId): void {
    const check = () => {
      this.#timers.delete(peer)
      const all = this.options.connectionsTo(peer)
      if (all.length < 2) return
      this.#compare(all).catch((error) =>
        this.options.log(`cannot compare the connections to ${peer}: ${messageOf(error)}`),
      )
    }
    clearTimeout(this.#timers.get(peer))
    this.#timers.set(peer, setTimeout(check, SETTLE_MS))
  }

  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer)
  }

  readonly respond: Respond = async (stream) => this.answer(await readFrame(stream, questionSchema))

  answer(question: Question): Instance | string | null {
    switch (question.kind) {
      case 'identify':
        return this.#instance
      case 'prove-earlier':
        return isEarlier(this.#instance, question.than) ? this.#proofFor(question.than) : null
      case 'give-way':
        if (question.proof === this.#proofFor(this.#instance)) this.options.alreadyRunning(question.ip)
        return null
    }
  }

  #proofFor(later: Instance): string {
    return sha256(
      new TextEncoder().encode(`${DUPLICATES_PROTOCOL} ${later} ${this.options.privateKey.join()}`),
    )
  }

  async #compare(connections: readonly Connection[]): Promise<void> {
    const ask = <Answer>(connection: Connection, question: Question, schema: z.ZodType<Answer>) =>
      request(connection, DUPLICATES_PROTOCOL, question, schema, this.options.meter)
    const answers = await Promise.allSettled(
      connections.map((connection) => ask(connection, { kind: 'identify' }, instanceSchema)),
    )
    const [first, ...others] = answers
      .flatMap((one, i) =>
        one.status === 'fulfilled' ? { connection: connections[i], instance: one.value } : [],
      )
      .sort((a, b) => (isEarlier(a.instance, b.instance) ? -1 : 1))
    const later = others.filter(({ instance }) => isEarlier(first.instance, instance))
    await Promise.all(
      later.map(async ({ connection, instance }) => {
        const proof = await ask(first.connection, { kind: 'prove-earlier', than: instance }, proofSchema)
        const { remoteAddr } = first.connection
        const ip = isDirect(remoteAddr) ? ipOf(remoteAddr) : null
        await ask(connection, { kind: 'give-way', proof, ip }, z.null())
      }),
    )
  }
}
