// Token ids in memory or in a file.

/**
 * Arrays of tokens. Four-byte tokens may be negative, which marks a token that is read but not predicted (see
 * model/operations/targets.ts).
 */
export type TokenArray = Uint16Array | Int32Array

/** A random-access sequence of token ids. */
export interface Tokens {
  readonly length: number
  readonly BYTES_PER_ELEMENT: number
  subarray(begin: number, end: number): TokenArray
}

/** A range of token ids in a file, counted in tokens. */
export interface TokenFile {
  readonly path: string
  /** Set if this process keeps the file open, so that all its threads can read it even after it is deleted. */
  readonly descriptor?: number
  readonly begin: number
  readonly length: number
  /** True if tokens have four bytes each instead of two. */
  readonly isWide?: boolean
}

/** Above every id. */
const startBit = 2 ** 30

/** The id of a token, whether it is predicted or not. */
export const idOf = (token: number): number => (token < 0 ? (-1 - token) & (startBit - 1) : token)

/** Marks the first token of a conversation, which is never predicted. */
export const asStart = (token: number): number => -1 - (idOf(token) | startBit)
export const isStart = (token: number): boolean => token < -startBit

/** Plain text between conversations has such a mark at least once in this many bytes. */
export const longestPiece = 2 ** 15

const kindOf = (isWide: boolean) => (isWide ? Int32Array : Uint16Array)

export const bytesOfToken = (isWide: boolean): number => kindOf(isWide).BYTES_PER_ELEMENT

export const isArray = (tokens: object): tokens is TokenArray =>
  tokens instanceof Uint16Array || tokens instanceof Int32Array

/** Whether tokens have four bytes each. */
export const hasWideTokens = (tokens: TokenArray | TokenFile): boolean =>
  isArray(tokens) ? tokens instanceof Int32Array : tokens.isWide === true

/** Converts ids to tokens. Without `isWide`, ids must be below 2 ** 16. */
export const tokensFrom = (isWide: boolean, ids: ArrayLike<number>): TokenArray => kindOf(isWide).from(ids)

/** Views bytes as tokens, without copying them. */
export const tokensIn = (isWide: boolean, bytes: ArrayBufferLike): TokenArray =>
  isWide ? new Int32Array(bytes) : new Uint16Array(bytes)

/**
 * Allocates shared memory for tokens, so that threads need no copies. The system only takes up the memory
 * once it is written.
 */
export const allocateTokens = (isWide: boolean, tokens: number): TokenArray =>
  tokensIn(isWide, new SharedArrayBuffer(tokens * bytesOfToken(isWide)))
