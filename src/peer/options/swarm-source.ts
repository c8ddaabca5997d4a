// Reads a swarm file from disk, with errors that say what to do.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { packageRoot } from '../../base/node/package-root.js'
import { decodeText } from '../../base/node/text-encoding.js'
import { UserError } from '../../base/user-error.js'
import { isHubReference } from '../../data/hub/reference.js'
import { isFineTune } from '../../protocol/recipe/choices.js'
import { assignment, sets } from '../../protocol/swarmfile/assignments.js'
import { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { type Checks, validated } from '../../protocol/swarmfile/parse.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'

/** Reads and checks the swarm file at `path`, and applies `assignments`. */
export const readSwarmFile = (path: string, assignments: readonly string[]): SwarmFile =>
  swarmIn(openSwarmFile(path), assignments)

/** Reads and parses the swarm file at `path`, without checking its values. @throws UserError */
export function openSwarmFile(path: string): SwarmDocument {
  const text = readSwarmText(path)
  return asSwarmFile(path, text, () => new SwarmDocument(text, path))
}

/** The configuration that an opened file describes with these assignments. @throws UserError */
export const swarmIn = (document: SwarmDocument, assignments: readonly string[], more?: Checks): SwarmFile =>
  asSwarmFile(document.source, document.text, () => {
    const changes = [...shippedModule(document), ...assignments]
    const swarm = validated(document.with(changes), more)
    // The stop rule of a ready-made file only stands in for the user's, in a short run from scratch.
    const isReplaced =
      (isFineTune(swarm.run) || assignments.some(sets('run.stop'))) && hasReadyMadeEnd(document)
    return isReplaced ? validated(document.with([assignment('run.stop', null), ...changes]), more) : swarm
  })

/** Replaces the errors about a file that was not meant as a swarm file. */
function asSwarmFile<Result>(path: string, text: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    if (looksLikeSwarmFile(path, text)) throw error
    throw noSwarmFile(path, 'is not a swarm file', error)
  }
}

/** A ready-made file names its model's file by the path in the package, which need not be the current folder. */
function shippedModule({ source, written }: SwarmDocument): readonly string[] {
  if (isFile(source)) return []
  const { module } = group(group(written.run).model)
  if (typeof module !== 'string' || isFile(module)) return []
  return [assignment('run.model.module', fileURLToPath(new URL(module, packageRoot)))]
}

/**
 * Whether a file has the stop rule of a ready-made one. That includes a copy, unless its name or its stop rule was
 * changed. An experiment keeps its own end.
 */
const hasReadyMadeEnd = ({ written: { name, run, sweep } }: SwarmDocument): boolean =>
  typeof name === 'string' && sweep === undefined && isReadyMadeEnd(name, group(run).stop)

/** Whether there is a ready-made file with this name and this stop rule. */
export function isReadyMadeEnd(name: string, stop: unknown): boolean {
  const original = readyMadePath(name)
  if (original === null) return false
  const { written } = new SwarmDocument(readFileSync(original, 'utf8'), original)
  return isDeepStrictEqual(stop, group(written.run).stop)
}

/** Tells a faulty swarm file from a dataset, for which YAML errors would be no help. */
const looksLikeSwarmFile = (path: string, text: string): boolean =>
  /\.(?:ya?ml|json)$/i.test(path) || /^[{\s]*"?(?:run|clusters|peers|sweep)"?\s*:/m.test(text)

/** Matches `trio`, `trio.yaml` and `peers/trio.yaml`. */
const readyMade = /^(?:peers[\\/])?([\w-]+)(?:\.yaml)?$/

/** The path of the user's own file or, if there is none, of the ready-made file with this name. */
const placeOf = (path: string): string => (isFile(path) ? path : (readyMadePath(path) ?? path))

/** The path of the ready-made file with this name; null if there is none. */
export function readyMadePath(path: string): string | null {
  const name = readyMade.exec(path)?.[1]
  const own = fileURLToPath(new URL(`peers/${name}.yaml`, packageRoot))
  return name !== undefined && isFile(own) ? own : null
}

/** A path that is valid in any folder; for a ready-made file its name, so that the program may be moved. */
export const lastingPath = (path: string): string => (isFile(path) ? resolve(path) : path)

export const isSwarmFileHere = (path: string): boolean => existsSync(placeOf(path))

const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true

/** The text of a swarm file. @throws UserError if it cannot be read */
export function readSwarmText(path: string): string {
  try {
    return decodeText(readFileSync(placeOf(path)))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (isHubReference(path))
      throw noSwarmFile(path, 'refers to something on Hugging Face, not to a swarm file', error)
    if (code === 'EISDIR') throw noSwarmFile(`the swarm file ${path}`, 'is a folder', error, path)
    const why = code === 'ENOENT' ? 'does not exist' : `cannot be read (${message})`
    throw new UserError('config', `the swarm file ${path} ${why}`, usual, { cause: error })
  }
}

const usual = 'give the path of a YAML file or the name of a ready-made one, for example: skein up trio'

/** The user probably wants to train on what was given instead of a swarm file, or to start from it. */
function noSwarmFile(subject: string, why: string, cause: unknown, path = subject): UserError {
  const given = /\s/.test(path) ? `"${path}"` : path
  const toLearn = `to train on it: skein up solo --corpus ${given}`
  const toBegin = `to continue training this model: skein up finetune --from ${given}`
  const isModel = existsSync(join(path, 'config.json'))
  const remedy = isHubReference(path) ? `${toLearn}; ${toBegin}` : isModel ? toBegin : toLearn
  return new UserError('config', `${subject} ${why}`, remedy, { cause })
}
