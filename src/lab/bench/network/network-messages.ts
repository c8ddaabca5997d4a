// Messages between `skein bench network` and its processes.
import type { Hash, PeerId } from '../../../base/ids.js'
import type { LinkConfig } from '../../../protocol/swarmfile/schema.js'
import type { DialingPeer } from './unretried-dials.js'

/** The parameters of each request. */
export interface Requests {
  start: {
    readonly listen: string
    readonly links: readonly LinkConfig[]
    readonly cluster: string
    /** Key of a private network; null for none. */
    readonly psk: string | null
    /** Addresses to dial until they answer. */
    readonly bootstrap: readonly string[]
    /** Bytes per second; null for no cap. */
    readonly upload: number | null
    readonly download: number | null
  }
  dial: { readonly address: string }
  /** Starts `count` more peers at once, which all dial the same address. */
  crowd: { readonly count: number; readonly bootstrap: string }
  /** Asks for the number of peers connected to the started peer. */
  peers: Record<string, never>
  calls: Record<string, never>
  /** Serves this number of different versions of theta, numbered from 0. */
  serve: { readonly bytes: number; readonly variants: number }
  fetch: {
    readonly version: number
    readonly donors: readonly PeerId[]
    readonly content: Hash | null
    readonly path: string
  }
  /** Fetches repeatedly for a given time. */
  fetchFor: { readonly ms: number; readonly donors: readonly PeerId[] }
  beat: { readonly to: PeerId; readonly everyMs: number; readonly times: number }
  beats: Record<string, never>
  plainGive: { readonly listen: string; readonly bytes: number }
  plainTake: { readonly listen: string; readonly address: string }
  hash: { readonly bytes: number }
  memory: Record<string, never>
}

/** The result of each request. */
export interface Answers {
  start: { readonly id: PeerId; readonly addresses: readonly string[] }
  dial: null
  crowd: null
  peers: { readonly count: number }
  /** The dials of all peers in the process. */
  calls: { readonly callers: readonly DialingPeer[] }
  serve: { readonly content: Hash }
  fetch: { readonly ms: number; readonly received: number }
  fetchFor: { readonly bytes: number; readonly ms: number }
  beat: { readonly sent: readonly number[] }
  beats: { readonly beats: readonly { readonly number: number; readonly ms: number }[] }
  plainGive: { readonly addresses: readonly string[] }
  plainTake: { readonly ms: number; readonly bytes: number }
  hash: { readonly ms: number }
  /** Current memory in bytes, and the peak since the last request. */
  memory: { readonly rss: number; readonly most: number }
}

export type ParametersOf<Name extends keyof Requests> = Requests[Name]
export type Request = {
  [Name in keyof Requests]: { readonly id: number; readonly name: Name; readonly parameters: Requests[Name] }
}[keyof Requests]
export type Reply =
  { readonly id: number; readonly result: unknown } | { readonly id: number; readonly error: string }
