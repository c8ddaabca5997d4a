// A ticket: one line of text that lets a peer join a run from elsewhere.

import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js'
import * as z from 'zod'
import { crc32 } from '../../base/crc.js'
import type { RunId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { fromBase58, toBase58 } from './base58.js'
import { bytesOf, chainSchema, type Invitation, packChain, seedSchema, unpackChain } from './certificates.js'
import { decode, encode, MalformedMessage } from './codec.js'

export interface Ticket {
  readonly run: RunId
  /** Name of the run, to show to the user. */
  readonly name: string
  /**
   * Multiaddrs of peers to dial, including relayed ones; empty if the bearer already knows where to connect.
   */
  readonly addresses: readonly string[]
  /** Admits the bearer; null if the run is open to everyone. */
  readonly invitation: Invitation | null
}

const PREFIX = 'skein1'
/** First byte of the content, which identifies the layout of the rest. */
const LAYOUT = 2
const CHECKSUM_BYTES = 4
/** Enough for 32 long addresses, but small enough to reject longer text immediately. */
const CAP_BYTES = 16 * 1024

/** Separates an address from the peer id at its end, which makes up about half of it. */
const PEER_PART = /^(.*)\/p2p\/([1-9A-HJ-NP-Za-km-z]{46,64})$/

const packedSchema = z.tuple([
  bytesOf(32),
  z.string().min(1).max(64),
  // The peer that the following addresses belong to; null if the addresses include peer
  // ids themselves, or need none.
  z.instanceof(Uint8Array).nullable(),
  z.array(z.string().startsWith('/').max(512)).max(32),
  z.tuple([seedSchema, chainSchema, seedSchema.optional()]).nullable(),
])

const IGNORED = /[\s>"'`<\u00ad\u200b-\u200f\u2060\ufeff]+/gu

/** Whether text claims to be a ticket (rather than an address). */
export const isTicket = (text: string): boolean => text.replace(IGNORED, '').startsWith(PREFIX)

/** Writes `skein1`, followed in base 58 by the layout, the ticket as msgpack, and a CRC-32 of both. */
export function writeTicket({ run, name, addresses, invitation }: Ticket): string {
  const host = commonHost(addresses)
  const packed = packedSchema.parse([
    hexToBytes(run),
    name,
    host === null ? null : fromBase58(host),
    host === null ? addresses : addresses.map((address) => address.replace(PEER_PART, '$1')),
    invitation === null
      ? null
      : [invitation.seed, packChain(invitation.chain), ...(invitation.siteKey ? [invitation.siteKey] : [])],
  ])
  const body = encode(packed)
  const bytes = new Uint8Array(1 + body.byteLength + CHECKSUM_BYTES)
  bytes[0] = LAYOUT
  bytes.set(body, 1)
  const content = bytes.subarray(0, 1 + body.byteLength)
  new DataView(bytes.buffer).setUint32(content.byteLength, crc32(content))
  return PREFIX + toBase58(bytes)
}

/**
 * Reads a ticket from a line of text. Characters that mail programs and terminals may add are ignored: white
 * space, quote marks (`>`), quotation marks and invisible characters.
 * @throws UserError if the text is not a ticket, is damaged, or has a layout that
 * this version does not support
 */
export function readTicket(text: string): Ticket {
  const line = text.replace(IGNORED, '')
  if (!line.startsWith(PREFIX)) throw damaged(`it does not start with "${PREFIX}"`)
  const encoded = line.slice(PREFIX.length)
  if (encoded.length > CAP_BYTES) throw damaged(`it has ${line.length} characters, more than any ticket`)
  const bytes = fromBase58(encoded)
  if (bytes === null) {
    const invalid = [...encoded].find((character) => fromBase58(character) === null)
    throw damaged(`it contains "${invalid}", which never occurs in a ticket`)
  }
  if (bytes.byteLength <= 1 + CHECKSUM_BYTES) throw damaged('it is incomplete')
  const content = bytes.subarray(0, bytes.byteLength - CHECKSUM_BYTES)
  const checksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(content.byteLength)
  if (checksum !== crc32(content))
    throw damaged('its checksum is wrong: a character is missing, doubled or changed')
  if (content[0] !== LAYOUT) {
    throw new UserError(
      'usage',
      `the ticket has layout ${content[0]}, but this version of skein reads layout ${LAYOUT}`,
      'use the same version of skein on both machines',
    )
  }
  try {
    return unpacked(decode(content.subarray(1), packedSchema, CAP_BYTES))
  } catch (error) {
    if (error instanceof MalformedMessage) throw damaged(error.reason)
    throw error
  }
}

function unpacked([run, name, host, addresses, invitation]: z.infer<typeof packedSchema>): Ticket {
  return {
    run: bytesToHex(run) as RunId,
    name,
    addresses: host === null ? addresses : addresses.map((address) => `${address}/p2p/${toBase58(host)}`),
    invitation:
      invitation === null
        ? null
        : {
            seed: new Uint8Array(invitation[0]),
            chain: unpackChain(invitation[1]),
            ...(invitation[2] && { siteKey: new Uint8Array(invitation[2]) }),
          },
  }
}

/** The peer id that all addresses end with; null if they do not all end with the same one. */
function commonHost(addresses: readonly string[]): string | null {
  const hosts = new Set(addresses.map((address) => PEER_PART.exec(address)?.[2] ?? null))
  const [host] = hosts
  // A peer id that changes when decoded and encoded again could not be restored.
  const same = hosts.size === 1 && host !== null && toBase58(fromBase58(host) ?? new Uint8Array()) === host
  return same ? host : null
}

const damaged = (how: string): UserError =>
  new UserError(
    'usage',
    `the ticket cannot be read: ${how}`,
    'copy the whole ticket again, starting with skein1; put it in quotes if it spans several lines',
  )
