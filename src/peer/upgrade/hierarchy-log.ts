// Replays the log that a replica of a stored hierarchy has, for its cluster or for the upper swarm.

import * as z from 'zod'
import type { AssignmentId, Hash, Version } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { wholeOf } from '../../base/vectors.js'
import { applyEntry } from '../../protocol/core/ledger/apply-entry.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import type { WholeState } from '../../protocol/outer/fragments.js'
import { nextSnapshot, type Snapshot } from '../../protocol/outer/snapshot.js'
import type { OuterConfig } from '../../protocol/swarmfile/run-schema.js'
import { type CodecName, codecOf } from '../../protocol/vectors/codec.js'
import { subtract } from '../../protocol/vectors/vector.js'
import { decode, encode } from '../../protocol/wire/codec.js'
import type { StoredReplica } from '../stages/stored-replica.js'
import { PayloadStore } from '../store/payloads.js'
import type { Hierarchy } from './stored-genesis.js'

interface Coded {
  readonly payload: Hash
  readonly codec: CodecName
}

/** A cluster's report, for its round in the upper swarm. */
type Report = Coded & { readonly assignment: AssignmentId }

/** With `merge`, a cluster took in the upper theta. `sent` is its report that had been applied there. */
type HierarchyEntry = Pick<Entry, 'index' | 'term'> &
  (
    | { kind: 'merge'; version: Version; payload: Hash | null; sent: Coded | null; afresh: boolean }
    | { kind: 'report'; manifest: Report }
    | { kind: 'close' }
  )

/** The journal has checksums, so its entries need no schema. */
export const anyEntry = {
  encode,
  decode: (bytes: Uint8Array) => decode(bytes, z.custom<Entry>(), bytes.length),
}

/** A swarm after its last entry. In a cluster, the slot `merged` minus theta is what it has not reported. */
interface Swarm extends Snapshot {
  /** Its report that was on its way. */
  readonly report: { readonly assignment: AssignmentId; readonly values: Float32Array } | null
}

/** Applies a replica's entries to its snapshot, as far as it has their payloads. */
export async function replayed(
  { paths, snapshot, entries }: StoredReplica,
  rules: OuterConfig,
  hierarchy: Hierarchy,
  density: number,
): Promise<Swarm> {
  const payloads = await PayloadStore.open(paths.payloads, () => {})
  const theta = await wholeOf(snapshot.outer.theta)
  const valuesOf = async ({ payload, codec }: Coded) => {
    const bytes = await payloads.get(payload)
    return bytes && codecOf(codec, density).decode(bytes, theta.length)
  }
  const slots: Record<string, Float32Array> = {}
  for (const [name, slot] of Object.entries(snapshot.outer.slots)) slots[name] = await wholeOf(slot)
  let state: Snapshot = { ...snapshot, outer: { ...snapshot.outer, theta, slots } }
  let report = (snapshot.ledger as { parent?: { report: Report | null } }).parent?.report ?? null
  for (const entry of entries as readonly (Entry | HierarchyEntry)[]) {
    const passed = { ...state.ledger, index: entry.index, term: entry.term }
    if (entry.kind === 'merge') {
      const upper = entry.payload && (await valuesOf({ payload: entry.payload, codec: 'fp32' }))
      const sent = entry.sent && (await valuesOf(entry.sent))
      if ((entry.payload && !upper) || (entry.sent && !sent)) break
      const rule = { ...hierarchy, carry: hierarchy.carry && !entry.afresh }
      const outer = upper ? merged(state.outer, upper, sent, rule) : state.outer
      state = { ...state, outer, ledger: { ...passed, version: entry.version } }
      report = null
    } else if (entry.kind === 'report' || entry.kind === 'close') {
      state = { ...state, ledger: passed }
      if (entry.kind === 'report') report = entry.manifest
    } else if (entry.kind === 'apply') {
      const g = await valuesOf(entry)
      if (g === null) break
      state = nextSnapshot(state, entry, applyEntry(state.ledger, entry), g, { outer: rules }, sha256)
    } else state = { ...state, ledger: applyEntry(state.ledger, entry) }
  }
  const values = report && (await valuesOf(report))
  return { ...state, report: report && values && { assignment: report.assignment, values } }
}

/** HALoS (arXiv 2506.04531): theta' = (1 - alpha) theta + alpha Theta. With `carry`, what was not sent stays unreported. */
function merged(
  { theta, slots, phases }: WholeState,
  upper: Float32Array,
  sent: Float32Array | null,
  { alpha, carry }: Hierarchy,
): WholeState {
  const { fround } = Math
  const next = theta.map((own, i) => fround(fround(1 - alpha) * own) + fround(fround(alpha) * upper[i]))
  const reached = sent === null ? slots.merged : subtract(slots.merged, sent)
  return {
    theta: next,
    slots: { ...slots, merged: carry ? subtract(next, subtract(theta, reached)) : next },
    phases,
  }
}
