// Chooses the folder of a run: a fresh one for a new run, the old one for a resumed run, never another run's.
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs'
import { basename, dirname, join, normalize, parse, resolve } from 'node:path'
import { closeToOthers, isOpenToOthers, privateFolder } from '../../base/node/owner-only.js'
import { UserError } from '../../base/user-error.js'
import { groupPaths, OF_WHOLE_RUN, peerPaths, runPaths, textsBeside } from './run-paths.js'
import { errorCode, storeError } from './store-error.js'

export interface RunFolderRequest {
  /** The run's name, from its swarm file. */
  readonly name: string
  /** The value of --out, or null to choose a folder under `runs/`. */
  readonly out: string | null
  readonly resume: boolean
}

export interface RunFolderChoice {
  readonly folder: string
  /** An explanation of a choice that the user might not expect. */
  readonly note: string | null
}

/**
 * Chooses and creates the folder of a run: `--out`, or else `runs/<name>`, `runs/<name>-2` and so on. With
 * `resume`, picks the existing folder: `--out` if given, or else the newest of that name.
 *
 * @param base folder of all runs
 * @throws UserError if the run is new and the `--out` folder is not empty, or if there is nothing to resume
 * @throws StoreError if a folder cannot be read or created
 */
export function chooseRunFolder(request: RunFolderRequest, base = 'runs'): RunFolderChoice {
  const { name, out, resume } = request
  if (resume) return { folder: out === null ? newestRun(base, name) : existing(out), note: null }
  if (out === null) return freshRun(base, name)
  if (contents(out).length > 0) {
    throw new UserError(
      'storage',
      `the folder ${out} is not empty, and a new run would get mixed up with its contents`,
      'add --resume to continue the run in it, or choose another folder with --out',
    )
  }
  create(out, privateFolder)
  return { folder: out, note: null }
}

function existing(out: string): string {
  if (contents(out).length > 0) return out
  throw new UserError(
    'storage',
    `there is no run to resume in ${out}`,
    'check --out, or start a new run without --resume',
  )
}

/** Of `name`, `name-2`, `name-3` and so on, the existing folder with the highest number. */
function newestRun(base: string, name: string): string {
  const numbers = contents(base)
    .map((entry) => runNumber(entry, name))
    .filter((number) => number !== null)
  if (numbers.length === 0) {
    throw new UserError(
      'storage',
      `there is no run ${name} to resume in ${base}/`,
      'choose its folder with --out, or start a new run without --resume',
    )
  }
  return runFolder(base, name, Math.max(...numbers))
}

/** The newest run of the same name beside this folder, if there is a newer one. */
export function laterRun(folder: string): string | null {
  const { dir, base } = parse(normalize(folder))
  const [, name, number = '1'] = /^(.*?)(?:-([1-9]\d*))?$/.exec(base) ?? []
  if (!existsSync(folder) || name === '') return null
  const later = contents(dir === '' ? '.' : dir).flatMap((entry) => runNumber(entry, name) ?? [])
  const newest = Math.max(...later)
  return newest > Number(number) ? runFolder(dir, name, newest) : null
}

function freshRun(base: string, name: string): RunFolderChoice {
  create(base)
  const first = runFolder(base, name, 1)
  for (let number = 1; ; number++) {
    const folder = runFolder(base, name, number)
    // Creating the folder also tests whether it exists, so that two runs started at once get different ones.
    if (!claim(folder)) continue
    const note =
      number === 1
        ? null
        : `${first} contains another run (if it has stopped, --resume continues it); this run is stored in ${folder}`
    return { folder, note }
  }
}

const runFolder = (base: string, name: string, number: number): string =>
  join(base, number === 1 ? name : `${name}-${number}`)

function runNumber(entry: string, name: string): number | null {
  if (entry === name) return 1
  if (!entry.startsWith(`${name}-`)) return null
  const digits = entry.slice(name.length + 1)
  return /^[1-9]\d*$/.test(digits) && digits !== '1' ? Number(digits) : null
}

/** Creates a folder; false if the folder already existed. */
function claim(folder: string): boolean {
  try {
    mkdirSync(folder, privateFolder)
    return true
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false
    throw storeError('create', folder, error)
  }
}

function create(folder: string, mode?: number): void {
  try {
    makeFolder(folder, mode)
  } catch (error) {
    throw storeError('create', folder, error)
  }
}

/** Creates parents one by one: Node's recursive option hides why it fails, and sometimes never returns. */
function makeFolder(folder: string, mode?: number): void {
  try {
    mkdirSync(folder, mode)
  } catch (error) {
    if (errorCode(error) === 'EEXIST' && statSync(folder).isDirectory()) return
    if (errorCode(error) !== 'ENOENT' || dirname(folder) === folder) throw error
    makeFolder(dirname(folder))
    mkdirSync(folder, mode)
  }
}

/** What a run stores in its folder, besides the folders of its peers. */
function ownPathsOf(folder: string): readonly string[] {
  const { root, ...ofRun } = runPaths(folder)
  return [
    ...Object.values(ofRun),
    ...['stages', 'given.yaml', 'hosts.json'].map((name) => join(folder, name)),
  ]
}

/**
 * Closes a run folder that is open to other accounts, as a copy can be. One that the user works in or has other files in
 * keeps its mode, and only the run's own parts are closed.
 */
export function keepPrivate(folder: string): void {
  const peers = contents(join(folder, 'peers')).map((name) => peerPaths(folder, name))
  const open = peers.flatMap(({ root, key }) => (existsSync(key) && isOpenToOthers(root) ? root : []))
  if (open.length === 0) return
  const known = [...ownPathsOf(folder), ...Object.values(groupPaths(folder))].map((path) => basename(path))
  const isOwn = (name: string) => OF_WHOLE_RUN.test(name) || [...known, 'peers', 'hosts.lock'].includes(name)
  if (resolve(folder) !== process.cwd() && contents(folder).every(isOwn)) closeToOthers(folder)
  for (const path of [...ownPathsOf(folder), textsBeside(folder), ...open]) closeToOthers(path)
}

/** Removes what stopped peers left of a run that never started, in a folder that was empty before; other files stay. */
export function discardUnstarted(folder: string): void {
  if (existsSync(runPaths(folder).genesis) || existsSync(join(folder, 'stages'))) return
  for (const path of [join(folder, 'peers'), ...ownPathsOf(folder)])
    rmSync(path, { recursive: true, force: true })
  try {
    rmdirSync(folder)
  } catch {
    // It has other files, or is the working directory, a link or a whole disk.
  }
}

/** The names in a folder; empty if it does not exist. */
function contents(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return []
    throw storeError('read', folder, error)
  }
}
