// Writes what a command makes for the user, such as an export or a report. A hidden file lists what was written, so
// that the command can later replace its own unchanged files, and no others.

import { existsSync } from 'node:fs'
import { chmod, lstat, mkdir, readdir, readFile, rm, rmdir, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import * as z from 'zod'
import { nameOfFile } from '../../base/node/content-name.js'
import { retryIfLocked } from '../../base/node/retry-if-locked.js'
import { moveFile, temporaryPath } from '../../base/node/write-aside.js'
import { UserError } from '../../base/user-error.js'
import { sweepTemporary, usualMode, writeFileAtomically } from './atomic.js'
import { failedTo } from './store-error.js'
import { namesIn } from './versioned-files.js'

export interface Output {
  readonly folder: string
  /** Tells the outputs in one folder apart. */
  readonly name: string
  /** The option that chooses another place. */
  readonly option: string
  /** If given, earlier files of this version stay, and nothing that may be of another one stays in the folder. */
  readonly version?: string
}

/** The hashes of files, by their paths in the folder. */
type Hashes = Readonly<Record<string, string | null>>

const listSchema = z.object({
  version: z.string().optional(),
  files: z.record(
    z.string().refine((file) => !file.split(/[\\/]/).includes('..')),
    z.string(),
  ),
})

const listPath = ({ folder, name }: Output): string => join(folder, `.skein-${name}`)

/** Undefined if nothing has that path, and null if it is no regular file. */
const hashOf = (path: string) =>
  lstat(path).then(
    (found) => (found.isFile() ? nameOfFile(path) : null),
    () => undefined,
  )

/**
 * Decides which earlier files stay, and which make way for the new ones. Call it before slow work too, to fail early.
 *
 * @throws UserError if files of the user are in the way
 */
export async function checkOutput(output: Output, made: Hashes = {}) {
  const { folder, option, version } = output
  const list = await readFile(listPath(output), 'utf8')
    .then((text) => listSchema.parse(JSON.parse(text)))
    .catch(() => null)
  const earlier: Hashes = list?.files ?? {}
  const isSame = version !== undefined && version === list?.version
  const beside = version === undefined || isSame ? [] : await visibleNamesIn(folder)
  const needed = new Set([...Object.keys(made), ...beside])
  const [outdated, foreign]: string[][] = [[], []]
  for (const file of new Set([...(isSame ? [] : Object.keys(earlier).reverse()), ...needed])) {
    const found = await hashOf(join(folder, file))
    if (found && [earlier[file], made[file]].includes(found)) outdated.push(join(folder, file))
    else if (found !== undefined && needed.has(file)) foreign.push(join(folder, file))
  }
  if (foreign.length === 0) return { kept: isSame ? earlier : {}, outdated }
  const [are, they] = foreign.length === 1 ? [`${foreign[0]} is`, 'it'] : [`files in ${folder} are`, 'them']
  throw new UserError(
    'storage',
    `${are} in the way, and may be your work: skein has no record of writing ${they} with this content`,
    `choose a new place with ${option}, or move ${foreign.join(', ')} elsewhere`,
  )
}

export const visibleNamesIn = async (folder: string): Promise<string[]> =>
  (await namesIn(folder)).filter((name) => !name.startsWith('.'))

/**
 * Has the files written to a hidden folder, and then moves them into place in the order of their writing. Outdated files
 * are removed in between, so even a killed command leaves no mixture.
 *
 * @throws UserError if files of the user are in the way; nothing has changed then
 */
export async function writeOutput<Result>(
  output: Output,
  write: (draft: string) => Promise<Result>,
): Promise<Result> {
  const { folder, version } = output
  const draft = temporaryPath(listPath(output))
  const isNew = !existsSync(folder)
  if (!isNew) await sweepTemporary(folder, basename(listPath(output)))
  await mkdir(draft, { recursive: true }).catch(failedTo('write to', folder))
  try {
    // A new folder shows what the umask allows.
    const mode = (await stat(draft)).mode & usualMode
    const result = await write(draft)
    const made = await filesIn(draft)
    const { kept, outdated } = await checkOutput(output, made)
    for (const path of outdated) await retryIfLocked(() => rm(path))
    const list = JSON.stringify({ version, files: { ...kept, ...made } })
    await writeFileAtomically(listPath(output), [Buffer.from(list)], usualMode)
    for (const file of Object.keys(made)) {
      await mkdir(dirname(join(folder, file)), { recursive: true })
      // Some file systems have no modes.
      await chmod(join(draft, file), mode).catch(() => {})
      await moveFile(join(draft, file), join(folder, file))
    }
    return result
  } finally {
    await rm(draft, { recursive: true, force: true })
    // This succeeds only if the folder has stayed empty.
    if (isNew) await rmdir(folder).catch(() => {})
  }
}

/** The oldest first. */
async function filesIn(folder: string): Promise<Hashes> {
  const files: [string, string, number][] = []
  for (const file of await readdir(folder, { recursive: true })) {
    const hash = await hashOf(join(folder, file))
    if (hash) files.push([file, hash, (await stat(join(folder, file))).mtimeMs])
  }
  return Object.fromEntries(files.sort((a, b) => a[2] - b[2]))
}

const singleFile = (path: string, option: string) => ({ folder: dirname(path), name: basename(path), option })

/** `checkOutput` for a single file. */
export const checkOutputFile = async (path: string, option: string): Promise<void> =>
  void (await checkOutput(singleFile(path, option), { [basename(path)]: null }))

/** `writeOutput` for a single file. */
export const writeOutputFile = (path: string, option: string, content: string | Uint8Array): Promise<void> =>
  writeOutput(singleFile(path, option), (draft) =>
    writeFileAtomically(join(draft, basename(path)), [Buffer.from(content)]),
  )
