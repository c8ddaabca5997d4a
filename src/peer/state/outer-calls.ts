// What a peer's main thread and the thread of its outer state exchange. Large arrays are transferred rather
// than shared, because garbage collectors don't account for the size of shared memory, so it would pile up.

import type { CodecName } from '../../base/codec-names.js'
import type { Hash, Version } from '../../base/ids.js'
import type { ApplyEntry } from '../../protocol/core/ledger/entries.js'
import type { Bases } from '../../protocol/outer/delay-compensation.js'
import type { WholeState } from '../../protocol/outer/fragments.js'
import type { OuterRules, StateDigests } from '../../protocol/outer/snapshot.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { OpenVectorFiles } from '../store/vector-files.js'
import type { VectorIndex } from './outer-vectors.js'

/** A vector with its own buffer, which can be transferred between threads. */
export type TransferableVector = Float32Array<ArrayBuffer>

export interface TransferableState extends WholeState {
  readonly theta: TransferableVector
  readonly slots: Readonly<Record<string, TransferableVector>>
}

/** The places of a version's vectors in the files of a large state. */
export interface StateIndexes {
  readonly theta: VectorIndex
  readonly slots: Readonly<Record<string, VectorIndex>>
}

/** A new version: its theta, which is now the caller's, or for a large state the places of its vectors. */
export type NewVersion = StateDigests & { readonly phases: readonly number[] } & (
    | { readonly theta: TransferableVector; readonly places: null }
    | { readonly theta: null; readonly places: StateIndexes }
  )

/** What the main thread still needs of earlier versions. */
export interface InUse {
  /** The digests of the states. */
  readonly states: readonly Hash[]
  /** The places of the vectors in files. */
  readonly places: readonly VectorIndex[]
}

/** An encoded payload. */
export interface CodedPayload {
  readonly codec: CodecName
  readonly bytes: Uint8Array
}

/** The configuration that outer steps depend on, and that of payload compression. */
export type OuterSetup = OuterRules & Pick<RunConfig, 'compression'>

/** What the thread is given at startup. */
export interface ThreadSetup {
  readonly setup: OuterSetup
  /** The files with the vectors of a large state; null if they are in memory. */
  readonly file: OpenVectorFiles | null
}

/** A large state that has been written to its files. */
export interface FileState {
  readonly places: StateIndexes
  readonly phases: readonly number[]
  readonly version: Version
  readonly expected: Hash | null
}

/** The outer step of one contribution. */
export interface StepRequest {
  readonly version: Version
  readonly coded: CodedPayload
  /** The fragment that the payload covers; everything by default. */
  readonly fragment?: number
  readonly weight: number
  /** Overrides the run's learning rate. */
  readonly learningRate?: number
  /** For a user's formulas. */
  readonly contribution?: { readonly staleness: number; readonly steps: number }
  readonly tuned?: ApplyEntry['tuned']
  /** Whether it contributes what its worker trained by itself. */
  readonly isApart?: boolean
  /** Given if delays are compensated. */
  readonly bases?: Bases
  /** An unused buffer for theta. */
  readonly spare: TransferableVector | null
}

export const notHeld = (version: Version): Error => new Error(`this peer does not have version ${version}`)
