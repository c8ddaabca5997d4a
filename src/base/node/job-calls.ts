// Runs jobs on vectors in another thread. Vectors are not copied for that: the thread opens their files, or holds them.
import { setImmediate } from 'node:timers/promises'
import { type FilePlace, type JobThread, keep, type Vector, type VectorHandle } from '../vectors.js'
import { ContentHasher } from './content-name.js'
import { copiedBytes } from './copying.js'
import { contentIn, vectorIn } from './file-vector.js'

/** What stands for a vector, or for the content of a file, in a message. */
type Reference = { held: string } | { place: FilePlace } | { descriptor: number; bytes: number }
type Leaf = Partial<VectorHandle> & { readonly descriptor?: number; readonly bytes?: number }

const isLeaf = (value: object): boolean =>
  ArrayBuffer.isView(value) || 'reference' in value || 'read' in value || 'write' in value

/** A copy of a job's arguments, in which arrays, vectors and contents are replaced. */
function mapped(value: unknown, replace: (leaf: Leaf) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (isLeaf(value)) return replace(value)
  if (Array.isArray(value)) return value.map((item) => mapped(item, replace))
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapped(item, replace)]))
}

function referenceTo({ holder, place, descriptor, bytes = 0 }: Leaf): Reference | undefined {
  if (holder !== undefined) return { held: holder.name }
  return place ? { place } : descriptor === undefined ? undefined : { descriptor, bytes }
}

/**
 * Runs a job in the thread that holds one of its vectors, or else in the given one. Returns null if there is no such
 * thread, or if it cannot reach all the vectors. Bytes are copied, and must not change meanwhile.
 */
export function sendJob(name: string, args: unknown, otherwise?: JobThread): Promise<unknown> | null {
  const leaves: Leaf[] = []
  mapped(args, (leaf) => leaves.push(leaf))
  const thread = leaves.find(({ holder }) => holder)?.holder?.thread ?? otherwise
  const vectors = leaves.filter((leaf) => !(leaf instanceof Uint8Array))
  if (thread === undefined || !vectors.every(referenceTo)) return null
  const releases: (() => void)[] = []
  const send = async () => {
    for (const vector of vectors) releases.push(keep(vector as Vector))
    const copies = new Map<unknown, Uint8Array<ArrayBuffer>>()
    for (const leaf of leaves) if (leaf instanceof Uint8Array) copies.set(leaf, await copiedBytes(leaf))
    const message = mapped(args, (leaf) => copies.get(leaf) ?? { reference: referenceTo(leaf) })
    return thread(
      name,
      message,
      Array.from(copies.values(), ({ buffer }) => buffer),
    )
  }
  return send().finally(() => {
    for (const release of releases) release()
  })
}

export const hasher = (bytes: number): ContentHasher => new ContentHasher(bytes)
const host = { yieldToEventLoop: () => setImmediate(), hasher }

/** The thread's side. @param held returns a vector that the thread holds */
export const answeringJobs =
  (
    jobs: Readonly<Record<string, (args: never, given: typeof host) => unknown>>,
    held?: (name: string) => Vector,
  ) =>
  (name: string, message: unknown): unknown => {
    const open = (leaf: object) => {
      if (!('reference' in leaf)) return leaf
      const at = leaf.reference as Reference
      return 'held' in at
        ? held?.(at.held)
        : 'place' in at
          ? vectorIn(at.place)
          : contentIn(at.descriptor, at.bytes)
    }
    return jobs[name](mapped(message, open) as never, host)
  }
