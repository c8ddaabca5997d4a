// The files of a worker's rounds: one per round, such as `000012-a345.safetensors`, numbered in the order of
// saving. Once the verdict on a round is known, an empty marker is added beside its file, named after the
// file and the newest round at that time: `000012-a345.000014.apply`. It is a separate file because a round's
// file is several times the size of the model. The newest file stays until a newer one is durable. So does a
// round that was refused or expired, because the newest one built on what its coding had lost.

import { join } from 'node:path'
import type { AssignmentId } from '../../base/ids.js'
import type { Verdict } from '../../protocol/core/ledger/entries.js'
import { isSuperseded, type SavedRound } from '../../protocol/inner/worker-record.js'
import { writeFileAtomically } from './atomic.js'
import { removeFenced } from './fence.js'
import { namesIn } from './versioned-files.js'

export type Outcome = Verdict['kind']

export interface RoundFile extends SavedRound {
  readonly path: string
}

const fileName = /^(\d{6,})-([A-Za-z0-9-]+)\.(?:(safetensors)|(\d{6,})\.(apply|refuse|expire))$/
const validId = /^[A-Za-z0-9-]+$/

/**
 * The rounds that count, oldest first: the newest, and earlier ones without a known verdict.
 *
 * @throws StoreError
 */
export async function roundFiles(folder: string): Promise<RoundFile[]> {
  const all = filesAmong(folder, await namesIn(folder))
  return all.filter((round, i) => !isSuperseded(round, all.slice(i + 1)))
}

/** The path for the folder's next round. @throws StoreError */
export async function nextRoundPath(folder: string, assignment: AssignmentId): Promise<string> {
  if (!validId.test(assignment)) throw new RangeError(`not an assignment id: ${assignment}`)
  const newest = filesAmong(folder, await namesIn(folder)).at(-1)
  return join(folder, `${padded((newest?.sequence ?? 0) + 1)}-${assignment}.safetensors`)
}

/** Durably records that the verdict on a round is known. @throws StoreError */
export async function markSettled({ path }: RoundFile, outcome: Outcome, newest: RoundFile): Promise<void> {
  await writeFileAtomically(path.replace(/safetensors$/, `${padded(newest.sequence)}.${outcome}`), [])
}

/**
 * Removes superseded rounds. Their markers stay until the next call: if a crash undid the removal of a round
 * without a marker, the round would be open again.
 *
 * @throws StoreError
 */
export async function removeSuperseded(folder: string): Promise<void> {
  const names = await namesIn(folder)
  const all = filesAmong(folder, names)
  const stems = new Set(all.map(({ path }) => stemOf(path)))
  const known = names.filter((name) => fileName.test(name)).map((name) => join(folder, name))
  const strayMarkers = known.filter((path) => !stems.has(stemOf(path)))
  const superseded = all.filter((round, i) => isSuperseded(round, all.slice(i + 1)))
  for (const path of [...strayMarkers, ...superseded.map(({ path }) => path)]) await removeFenced(path)
}

const padded = (sequence: number): string => String(sequence).padStart(6, '0')

/** Oldest first. */
function filesAmong(folder: string, names: readonly string[]): RoundFile[] {
  const files: Omit<RoundFile, 'outcome' | 'settledAt'>[] = []
  const verdicts = new Map<string, Pick<RoundFile, 'outcome' | 'settledAt'>>()
  for (const name of names) {
    const [, sequence, assignment, round, settledAt, outcome] = fileName.exec(name) ?? []
    const path = join(folder, name)
    if (round !== undefined) {
      files.push({ sequence: Number(sequence), assignment: assignment as AssignmentId, path })
    } else if (outcome !== undefined)
      verdicts.set(stemOf(path), { outcome: outcome as Outcome, settledAt: Number(settledAt) })
  }
  return files
    .map((file) => ({ ...file, ...(verdicts.get(stemOf(file.path)) ?? { outcome: null, settledAt: null }) }))
    .sort((a, b) => a.sequence - b.sequence)
}

/** The path of a round's files without their extensions. */
const stemOf = (path: string): string => path.replace(/\.[^/\\]*$/, '')
