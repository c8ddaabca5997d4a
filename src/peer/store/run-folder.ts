// Chooses the folder of a run: a fresh one for a new run, the old one for a resumed run, never another run's.
import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { dirname, join, normalize, parse, resolve } from 'node:path'
import { closeToOthers, privateFolder } from '../../base/node/owner-only.js'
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
  create(out)
  keepPrivate(out)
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

function create(folder: string): void {
  try {
    makeFolder(folder)
  } catch (error) {
    throw storeError('create', folder, error)
  }
}

/** Creates parents one by one: Node's recursive option hides why it fails, and sometimes never returns. */
function makeFolder(folder: string): void {
  try {
    mkdirSync(folder)
  } catch (error) {
    if (errorCode(error) === 'EEXIST' && statSync(folder).isDirectory()) return
    if (errorCode(error) !== 'ENOENT' || dirname(folder) === folder) throw error
    makeFolder(dirname(folder))
    mkdirSync(folder)
  }
}

/**
 * Closes a run to other accounts, also one of an earlier release. A folder that the user works in or has other files in
 * keeps its mode, and only the run's own parts are closed.
 */
export function keepPrivate(folder: string): void {
  const { root, ...ofRun } = runPaths(folder)
  const parts = ['peers', 'stages', 'given.yaml', 'hosts.json'].map((name) => join(folder, name))
  parts.push(...Object.values(ofRun), textsBeside(folder))
  const known = [...parts, ...Object.values(groupPaths(folder))]
  const isOwn = contents(folder).every(
    (name) => OF_WHOLE_RUN.test(name) || known.includes(join(folder, name)),
  )
  if (isOwn && resolve(folder) !== process.cwd()) closeToOthers(folder)
  parts.forEach(closeToOthers)
}

/** Removes what stopped peers left of a run that never started; other files stay. */
export function discardUnstarted(folder: string): void {
  const { events, genesis, page } = runPaths(folder)
  if (existsSync(genesis) || existsSync(join(folder, 'stages'))) return
  rmSync(dirname(peerPaths(folder, 'any').root), { recursive: true, force: true })
  for (const path of [events, page]) rmSync(path, { force: true })
  if (contents(folder).length === 0) rmSync(folder, { recursive: true, force: true })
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
