// Branded types for the protocol's identifiers, so that one cannot be passed in place of another.

declare const brand: unique symbol
/** A value of a base type with a name attached at compile time. */
export type Brand<Base, Name extends string> = Base & { readonly [brand]: Name }

/**
 * A peer's public key in libp2p's text form. It is always taken from the connection or a signature, never
 * from a message field.
 */
export type PeerId = Brand<string, 'PeerId'>
/** Hash of a run's genesis, in lower-case hex. */
export type RunId = Brand<string, 'RunId'>
/** Permanent name of an assignment: `a` and the ledger index of the entry that made it. */
export type AssignmentId = Brand<string, 'AssignmentId'>
/** SHA-256 hash, in lower-case hex. */
export type Hash = Brand<string, 'Hash'>

/** Computes the SHA-256 of bytes. It is passed in, because the pure layers do not depend on a platform. */
export type Sha256 = (bytes: Uint8Array) => Hash

/** Number of entries that have changed theta. */
export type Version = number
/** Election counter. Messages from leaders of earlier terms are rejected. */
export type Term = number
/** Number of forced recoveries. Everything from an earlier generation is void. */
export type Generation = number
/** Position in the ledger, starting at 1. */
export type Index = number

export const peerId = (text: string): PeerId => text as PeerId
export const runId = (text: string): RunId => text as RunId
export const hash = (hex: string): Hash => hex as Hash
export const assignmentId = (index: Index): AssignmentId => `a${index}` as AssignmentId
/** Ledger index of the entry that made an assignment. */
export const indexOf = (id: AssignmentId): Index => Number(id.slice(1))
