// The findings of an examination, as measured. What they mean is explained elsewhere.

import type { ForwardingRouter } from '../../network/reach/router-probe.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { PathKind } from '../../protocol/ports/paths.js'
import type { AddressProbe, DialBackResult, Echo, ObservedAddresses } from '../../protocol/ports/probe.js'
import type { IdleGpu, MemoryReport } from '../../protocol/ports/trainer.js'
import type { EngineTrial } from '../../training/engine/checks/gpu-check.js'

/** A problem found by the code that would use the thing being checked. */
export interface Problem {
  readonly what: string
  readonly remedy: string
}

export type Fact =
  | { readonly about: 'node'; readonly version: string; readonly least: string }
  /** `reason` is null if it works, here and below. */
  | { readonly about: 'webrtc'; readonly reason: string | null }
  | { readonly about: 'clock'; readonly nowMs: number }
  | { readonly about: 'listen'; readonly address: string; readonly reason: string | null }
  | { readonly about: 'datagrams'; readonly reason: string | null }
  | {
      readonly about: 'mdns'
      readonly heard: { readonly ms: number } | { readonly reason: string }
      /** Whether the test stayed on this machine. */
      readonly staysHere: boolean
    }
  | { readonly about: 'upnp'; readonly found: ForwardingRouter; readonly isPrivate: boolean }
  /** The given swarm file, ticket or address cannot be read. */
  | {
      readonly about: 'unreadable'
      readonly name: 'file' | 'ticket' | 'address' | 'model'
      readonly problem: Problem
    }
  | {
      readonly about: 'file'
      readonly path: string
      readonly run: string
      readonly peers: number
      readonly clusters: number
    }
  | {
      readonly about: 'ticket'
      readonly run: string | null
      readonly addresses: number
      /** ms since 1970; null if the ticket never expires or contains no invitation. */
      readonly expires: number | null
      readonly nowMs: number
    }
  | {
      readonly about: 'relay'
      readonly call: AddressProbe
      /** Whether it holds a reservation for this peer, through which others can reach it. */
      readonly hasPlace: boolean
    }
  /** Another peer has dialled this one at its listen addresses. */
  | { readonly about: 'called-back'; readonly by: 'member' | 'relay'; readonly calledBack: DialBackResult }
  | {
      readonly about: 'calls'
      readonly calls: readonly AddressProbe[]
      readonly withKey: boolean
      /** Why the addresses themselves are to blame if nobody answered; otherwise null. */
      readonly home: Problem | null
    }
  | {
      readonly about: 'admission'
      readonly answer:
        | { readonly kind: 'accepted'; readonly run: string; readonly name: string }
        | { readonly kind: 'refused'; readonly by: string; readonly reason: string; readonly later: boolean }
        | { readonly kind: 'silent'; readonly by: string; readonly reason: string }
      readonly hasTicket: boolean
    }
  | { readonly about: 'version'; readonly own: number; readonly theirs: number | null }
  | {
      readonly about: 'path'
      readonly kind: PathKind
      readonly address: string
      /** Why a relayed path did not become a direct one; null if it did not need to or this was not tried. */
      readonly stays: string | null
    }
  | {
      readonly about: 'leader'
      readonly way: /** The member that admitted this peer knows of no leader, or is the leader. */
        | { readonly kind: 'unknown' | 'member' }
        | { readonly kind: 'reached'; readonly path: PathKind | 'detour'; readonly echo: Echo }
        | { readonly kind: 'unreachable'; readonly reason: string }
        | { readonly kind: 'refused'; readonly reason: string }
    }
  | { readonly about: 'speed'; readonly echo: Echo | Problem }
  /** How far the other clock is ahead; accurate to half the round trip. */
  | { readonly about: 'clocks'; readonly aheadMs: number; readonly roundTripMs: number }
  | { readonly about: 'nat'; readonly sightings: ObservedAddresses; readonly seenAs: string | null }
  /** The file of the run's own model; `problem` is null if it can be used. */
  | { readonly about: 'model'; readonly path: string; readonly problem: Problem | null }
  | {
      readonly about: 'corpus'
      readonly state:
        | {
            readonly kind: 'read'
            readonly source: string
            readonly trainTokens: number
            readonly heldOutTokens: number
            /** A summary of the dataset; null for the built-in text, and if the text is too large to read as a whole. */
            readonly look: CorpusSummary | null
          }
        | { readonly kind: 'from-members'; readonly tokens: number }
        | { readonly kind: 'wrong'; readonly problem: Problem }
    }
  | {
      readonly about: 'engine'
      readonly engine:
        | {
            readonly name: string
            readonly reason: string
            readonly threads: number
            readonly parameters: number
            /** Warnings about engines that failed before this one. */
            readonly warnings: readonly string[]
            readonly idleGpu?: IdleGpu
          }
        | Problem
    }
  | {
      readonly about: 'trained-model'
      readonly place: string
      readonly parameters: number
      readonly baseBits: number
    }
  | {
      readonly about: 'gpu-machine'
      readonly system: string
      readonly hasGpu: boolean
      readonly nvidia: string | null
    }
  | { readonly about: 'gpu-engine'; readonly engine: string; readonly trial: EngineTrial | Problem }
  | { readonly about: 'memory'; readonly plan: MemoryReport }
  | {
      readonly about: 'step'
      readonly stepsPerSecond: number | Problem
      readonly batch: number
      /** The number of tokens in a step of a language model. */
      readonly tokens?: number
    }
  | {
      readonly about: 'disk'
      readonly folder: string
      readonly space:
        | { readonly freeBytes: number; readonly neededBytes: number; readonly keeps: string }
        | Problem
    }
  /** Checks that do not apply. */
  | { readonly about: 'skipped'; readonly names: readonly string[]; readonly why: string }

/** The facts of one kind. */
export type FactAbout<Kind extends Fact['about']> = Extract<Fact, { about: Kind }>

export const skipped = (names: readonly string[], why: string): Fact => ({ about: 'skipped', names, why })

/** Receives each fact as soon as it is known. */
export type OnFact = (fact: Fact) => void

/** Shows a waiting user what is currently being checked. */
export type WithProgress = <Result>(doing: string, task: () => Promise<Result>) => Promise<Result>

/** Turns an error into a problem with a remedy. */
export function problemOf(error: unknown, remedy: string): Problem {
  const { message, remedy: own } = error as Error & { readonly remedy?: string }
  return { what: message, remedy: own ?? remedy }
}

export const isProblem = <T extends object | number>(value: T | Problem): value is Problem =>
  typeof value === 'object' && 'remedy' in value
