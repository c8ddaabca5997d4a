// Decides from its genesis alone whether a machine that stays can take part in a run, before anything is downloaded.

import { gigabytes } from '../../base/gigabytes.js'
import { isHubReference } from '../../data/hub/reference.js'
import type { Role } from '../../protocol/core/ledger/entries.js'
import { roundBytes } from '../../protocol/outer/memory.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { whyNoGroup } from '../../protocol/swarmfile/stages.js'
import { architectureOf } from '../../training/model/kinds.js'
import { storedBy } from '../doctor/disk.js'
import { comparableRun, ownFile } from '../join/founding.js'
import { besideTrainer } from '../setup.js'

/** What a run may use, in bytes. */
export interface Room {
  readonly memory: number
  readonly disk: number
}

/** Why this machine should skip the run; null if the machine can try the run. Its peer then plans the memory in detail. */
export function reasonToSkip(genesis: Genesis, role: Role, room: Room): string | null {
  const obstacle = whyNoGroup(genesis.run)
  if (obstacle !== null) return obstacle
  if (namesLocalFiles(genesis)) return 'it asks for files of this machine'
  const { memory, disk } = needsOf(genesis, role)
  if (memory > room.memory)
    return `it needs more than ${gigabytes(memory)} of memory, and this machine offers ${gigabytes(room.memory)}`
  if (disk > room.disk)
    return `it needs up to ${gigabytes(disk)} of disk space, and this machine offers ${gigabytes(room.disk)}`
  return null
}

/** The run as this machine would train it: in float32 if its owner says so, or if the int8 file does not fit. */
export function asTrainedWithin(
  genesis: Genesis,
  role: Role,
  room: Room,
  int8: 'auto' | 'off' = 'auto',
): Genesis {
  const isUsed = int8 === 'auto' && reasonToSkip(genesis, role, room) === null
  return isUsed ? genesis : { ...genesis, allowsInt8: undefined }
}

/** skein writes no paths into a genesis. A peer would read such files, and might serve them to the members. */
const namesLocalFiles = ({ run, data, warmStartFrom }: Genesis): boolean =>
  comparableRun(run) !== canonicalJson(run) ||
  (run.data.tokenizer === ownFile && data.tokenizer === undefined) ||
  (warmStartFrom !== undefined && !isHubReference(warmStartFrom))

/** The least memory and the most disk space. The genesis does not give the size of a model of transformers. */
export function needsOf({ run, data, frozen, warmStartFrom, allowsInt8 }: Genesis, role: Role): Room {
  const model = architectureOf(run.model, data, run.adapter)
  const { size } = model.layout
  const trains = role !== 'holder'
  const base = trains ? (frozen?.bytes ?? 0) : 0
  const { program = 0, state = 0 } = besideTrainer(model, run, role)
  // A public model is downloaded in up to 32 bits. Any other base is kept both in the cache and with the checkpoints.
  const isPublic = trains && (frozen?.from ?? warmStartFrom) !== undefined
  const original = isPublic ? Float32Array.BYTES_PER_ELEMENT * (model.frozen ?? size) : base
  // One copy for the forward pass, and one for the backward pass.
  const int8 = trains && allowsInt8 ? 2 * (model.frozen ?? 0) : 0
  // Of a dataset in shards, a peer reads only what it trains on.
  const tokens = data.heldOutTokens + (data.stream === undefined ? data.trainTokens : 0)
  const stored = storedBy(run, size).reduce((sum, { bytes }) => sum + bytes, 0)
  return {
    memory: program + state + base + (trains ? roundBytes(size) : 0),
    disk: stored + base + int8 + original + tokens * (data.tokenBytes ?? 2),
  }
}
