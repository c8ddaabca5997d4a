// Proves membership of a run offline, by a chain of signed certificates from the founder's key to
// a peer or an invitation.
import * as z from 'zod'
import type { PeerId, RunId } from '../../base/ids.js'
import type { InvitationUsed, Limits } from '../core/ledger/entries.js'
import { fromBase58, toBase58 } from './base58.js'
import { encode } from './codec.js'
import { limitsSchema } from './fields.js'

/**
 * States that a key belongs to a member or an invitation; signed by the holder of the previous certificate.
 */
export interface Certificate {
  /** The owner of the key: a peer, or an invitation, whose private key is in a ticket. */
  readonly holder: PeerId
  /** A member may invite others and vouch for them; an invitation only lets its bearer in. */
  readonly kind: 'member' | 'invitation'
  /** Expiry time in ms since 1970; null for never. */
  readonly expires: number | null
  /** How a member was admitted; null for an invitation. */
  readonly through: InvitationUsed | null
  /** Limits of an invitation, if any. Members inherit those of the invitation that admitted them. */
  readonly limits?: Limits
  readonly scope?: Scope
  readonly signature: Uint8Array
}

/**
 * Which of the founder's runs a certificate opens, each with all its stages: `GROUP` for all of them, the id of an
 * offer for that run alone, and undefined for the first run alone.
 */
export type Scope = string | undefined
export const GROUP = 'group'

/** The founder, whose chain is empty, belongs to all its runs. */
export const scopeOf = (chain: Chain): Scope => (chain.length === 0 ? GROUP : chain.at(-1)?.scope)

/** Whether a chain opens every run that a scope does. */
export const covers = (chain: Chain, scope: Scope): boolean => [GROUP, scope].includes(scopeOf(chain))

/**
 * The first is signed by the founder, each later one by the holder of the one before;
 * empty for the founder itself.
 */
export type Chain = readonly Certificate[]

/** Lets a member invite others: the private key of an invitation, and the chain that ends with it. */
export interface Invitation {
  /** The 32 bytes from which the invitation's key pair is derived. */
  readonly seed: Uint8Array
  readonly chain: Chain
  /** In a ticket for a site: the key with which its machines hash their dataset. No other member sees it. */
  readonly siteKey?: Uint8Array
}

export type Sign = (bytes: Uint8Array) => Uint8Array
/** Whether these bytes were signed with the key of a peer id. */
export type Verify = (by: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean

/**
 * Maximum length of a chain: one certificate for each member that vouched for the next. A ticket with such a
 * chain has 1,500 characters.
 */
export const MAX_CHAIN = 8
/** Clocks that are synchronized over the network differ by less than this. */
export const CLOCK_TOLERANCE_MS = 5 * 60_000

/** Why a chain is invalid. */
export type ChainError =
  | { readonly kind: 'forged' }
  | { readonly kind: 'expired'; readonly at: number }
  | { readonly kind: 'revoked'; readonly who: PeerId }

export interface VerifiedChain {
  /** The signer of the last certificate; the founder for an empty chain. */
  readonly by: PeerId
  readonly holder: PeerId
  readonly kind: Certificate['kind']
  readonly through: InvitationUsed | null
  readonly limits?: Limits
}

export interface VerificationContext {
  readonly run: RunId
  readonly founder: PeerId
  readonly verify: Verify
  /** Whether a peer or an invitation has been revoked. */
  readonly isRevoked: (who: PeerId) => boolean
  /** This machine's clock, ms since 1970. */
  readonly now: number
}

/** Signs a certificate, which is valid only in this run and for this signer. */
export function certify(
  run: RunId,
  by: PeerId,
  body: Omit<Certificate, 'signature'>,
  sign: Sign,
): Certificate {
  const { scope, ...rest } = body
  return { ...rest, ...(scope && { scope }), signature: sign(statement(run, by, body)) }
}

/**
 * Verifies a chain. Forgery is checked before expiry and revocation, so that only those who were once
 * invited learn about these. Everything signed by a revoked peer is void, and so is the membership of anyone
 * admitted by a revoked invitation.
 */
export function verifyChain(chain: Chain, context: VerificationContext): VerifiedChain | ChainError {
  const { run, founder, verify, isRevoked, now } = context
  if (chain.length > MAX_CHAIN) return { kind: 'forged' }
  let proved: VerifiedChain = { by: founder, holder: founder, kind: 'member', through: null }
  for (const [at, certificate] of chain.entries()) {
    if (proved.kind !== 'member' || proved.limits?.invites === false) return { kind: 'forged' }
    const { holder, kind, through, scope, signature } = certificate
    // Nobody passes on more than they have, and only the founder invites to the group.
    if (!covers(chain.slice(0, at), scope) || (scope === GROUP && kind === 'invitation' && at > 0))
      return { kind: 'forged' }
    if (!verify(proved.holder, statement(run, proved.holder, certificate), signature))
      return { kind: 'forged' }
    const limits = inherited(proved.limits, ownLimits(certificate))
    // Any member can vouch for any other, but only a site's own machines can add one to it.
    if (limits?.site !== undefined && limits.site !== (proved.limits?.site ?? proved.holder))
      return { kind: 'forged' }
    proved = { by: proved.holder, holder, kind, through, ...(limits && { limits }) }
  }
  for (const { holder, through } of [{ holder: founder, through: null }, ...chain]) {
    if (isRevoked(holder)) return { kind: 'revoked', who: holder }
    if (through !== null && isRevoked(through.invitation)) return { kind: 'revoked', who: through.invitation }
  }
  for (const { expires } of chain)
    if (expires !== null && now > expires + CLOCK_TOLERANCE_MS) return { kind: 'expired', at: expires }
  return proved
}

/** The restrictions that apply to the holder of a chain. */
export const limitsOf = (chain: Chain): Limits | undefined =>
  chain.reduce<Limits | undefined>((before, next) => inherited(before, ownLimits(next)), undefined)

export const siteInChain = (chain: Chain, holder: PeerId): PeerId => limitsOf(chain)?.site ?? holder

/** Anyone admitted by a peer that may only work may also only work. */
const inherited = (before: Limits | undefined, own: Limits | undefined): Limits | undefined =>
  before?.role === undefined ? own : { ...own, role: before.role }

const ownLimits = ({ through, limits }: Pick<Certificate, 'through' | 'limits'>): Limits | undefined =>
  through === null ? limits : through.limits

export const isChainError = (result: VerifiedChain | ChainError): result is ChainError =>
  result.kind === 'forged' || result.kind === 'expired' || result.kind === 'revoked'

/** The bytes before the key in an Ed25519 peer id: an identity hash of a protobuf with type and length. */
const PEER_ID_PREFIX = Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20)
const KEY_BYTES = 32
const SIGNATURE_BYTES = 64

/** The peer id of an Ed25519 public key. */
export const peerIdOfKey = (key: Uint8Array): PeerId =>
  toBase58(Uint8Array.of(...PEER_ID_PREFIX, ...key)) as PeerId

/** The Ed25519 public key in a peer id. @throws RangeError if it contains another kind of key */
export function keyOfPeerId(peer: PeerId): Uint8Array {
  const bytes = fromBase58(peer)
  if (
    bytes === null ||
    bytes.byteLength !== PEER_ID_PREFIX.byteLength + KEY_BYTES ||
    PEER_ID_PREFIX.some((byte, i) => bytes[i] !== byte)
  )
    throw new RangeError(`${peer} does not contain an Ed25519 key`)
  return bytes.slice(PEER_ID_PREFIX.byteLength)
}

/** Byte arrays of a given length. */
export const bytesOf = (length: number) =>
  z.custom<Uint8Array>(
    (value) => value instanceof Uint8Array && value.byteLength === length,
    `not ${length} bytes`,
  )
const keySchema = bytesOf(KEY_BYTES)

export const seedSchema = bytesOf(KEY_BYTES)
export const signatureSchema = bytesOf(SIGNATURE_BYTES)

/** Uses keys instead of peer ids and omits field names, which reduces the size to a third. */
const packedSchema = z.tuple([
  keySchema,
  z.enum(['member', 'invitation']),
  z.int().nonnegative().nullable(),
  z.tuple([keySchema, keySchema]).nullable(),
  signatureSchema,
  // Without limits, this is absent, or null if a scope follows.
  limitsSchema.nullable().optional(),
  z.string().min(1).max(32).optional(),
])

/** A chain as sent over the network. */
export const chainSchema = z.array(packedSchema).max(MAX_CHAIN)
export type PackedChain = z.infer<typeof chainSchema>

export const packChain = (chain: Chain): PackedChain =>
  chain.map((certificate) => {
    const { holder, kind, expires, through, scope, signature } = certificate
    const limits = ownLimits(certificate)
    const limited = limits === undefined ? ([] as const) : ([limits] as const)
    return [
      keyOfPeerId(holder),
      kind,
      expires,
      through === null ? null : [keyOfPeerId(through.invitation), keyOfPeerId(through.by)],
      signature,
      ...(scope === undefined ? limited : ([limits ?? null, scope] as const)),
    ]
  })

export const unpackChain = (packed: PackedChain): Chain =>
  packed.map(([holder, kind, expires, through, signature, limits, scope]) => {
    const granted = limits == null ? {} : { limits }
    return {
      holder: peerIdOfKey(holder),
      kind,
      expires,
      through:
        through === null
          ? null
          : { invitation: peerIdOfKey(through[0]), by: peerIdOfKey(through[1]), ...granted },
      ...(through === null && granted),
      ...(scope && { scope }),
      signature: new Uint8Array(signature),
    }
  })

/**
 * The statement that the bearer of an invitation signs; valid only in this run and between these two peers.
 */
export const bearerStatement = (run: RunId, bearer: PeerId, to: PeerId): Uint8Array =>
  encode(['skein: I bear this invitation', run, bearer, to])

const statement = (run: RunId, by: PeerId, body: Omit<Certificate, 'signature'>): Uint8Array =>
  encode([
    'skein: certificate',
    run,
    by,
    body.holder,
    body.kind,
    body.expires,
    body.through?.invitation ?? null,
    body.through?.by ?? null,
    ...signedLimits(ownLimits(body)),
    ...(body.scope === undefined ? [] : [body.scope]),
  ])

/** Limits in a fixed order, whatever the order of their keys; nothing if there are none. */
const signedLimits = (limits: Limits | undefined): readonly unknown[] =>
  limits === undefined
    ? []
    : [
        [
          limits.role ?? null,
          limits.invites ?? null,
          limits.uses ?? null,
          ...(limits.site ? [limits.site] : []),
        ],
      ]
