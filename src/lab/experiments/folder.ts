// The folder of a lab: every run under its key, so that later sweeps can reuse it, and the table of results.
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { closeToOthers, isOpenToOthers } from '../../base/node/owner-only.js'
import { UserError } from '../../base/user-error.js'
import { readRecords } from '../../peer/history/event-file.js'
import { sweepTemporary, writeFileAtomically } from '../../peer/store/atomic.js'
import { type FolderLock, lockFolder } from '../../peer/store/folder-lock.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { errorCode } from '../../peer/store/store-error.js'
import { ensureFolder } from '../../peer/store/versioned-files.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { isComplete, type Measures, measuresOf } from './measures.js'
import type { Row } from './row.js'
import type { Run } from './run.js'
import { markdownTable } from './table.js'

/** Identifies a folder as belonging to a lab. */
const requestFile = 'lab.json'
const lockFile = 'lock'

export class LabFolder {
  readonly #runs: string

  private constructor(
    readonly path: string,
    private readonly lock: FolderLock,
  ) {
    this.#runs = join(path, 'trials')
  }

  /**
   * Opens or creates the folder, and locks it for this process.
   *
   * @param request the parameters of the sweep, saved for reference
   * @throws UserError if it contains something else, or is in use by another lab
   */
  static async open(path: string, request: object): Promise<LabFolder> {
    const found = await readdir(path).catch((error): string[] => {
      if (errorCode(error) === 'ENOENT') return []
      throw error
    })
    const isLab = [requestFile, 'trials'].every((name) => found.includes(name))
    if (!isLab && found.some((name) => !name.startsWith(lockFile)))
      throw new UserError(
        'storage',
        `the folder ${path} contains something other than a lab's runs`,
        'choose another folder with --out',
      )
    const lock = await lockFolder(join(path, lockFile), ({ pid, where }) => ({
      message: `another lab is already running in ${path} (process ${pid}${where})`,
      remedy: 'wait until it has finished, or choose another folder with --out',
    }))
    const folder = new LabFolder(path, lock)
    await ensureFolder(folder.#runs)
    // A lab that was copied can be open to other accounts.
    if (isOpenToOthers(folder.#runs) && resolve(path) !== process.cwd()) closeToOthers(path)
    closeToOthers(folder.#runs)
    await sweepTemporary(path)
    await folder.#write(requestFile, `${JSON.stringify(request, null, 2)}\n`)
    return folder
  }

  /** Unlocks the folder. */
  close(): Promise<void> {
    return this.lock.release()
  }

  /** The folder with the records and checkpoints of a run. */
  runFolder({ key }: Run): string {
    return join(this.#runs, key)
  }

  /** The measures of a run; null unless its records are complete. */
  async measures(run: Run): Promise<Measures | null> {
    const records = (await readRecords(runPaths(this.runFolder(run)).events)) as EventRecord[]
    return isComplete(records) ? measuresOf(records) : null
  }

  /**
   * Deletes the records of a failed run, so that it is repeated next time. They could look like those
   * of a run that diverged.
   */
  forget(run: Run): Promise<void> {
    return rm(runPaths(this.runFolder(run)).events, { force: true })
  }

  /**
   * Creates an empty folder for a run, deleting what an earlier attempt left, and writes the
   * swarm file next to it.
   */
  async prepare(run: Run): Promise<string> {
    const folder = this.runFolder(run)
    await rm(folder, { recursive: true, force: true })
    await mkdir(folder)
    const { startsFrom, written } = run
    const file = startsFrom === null ? written : startingFrom(written, resolve(this.runFolder(startsFrom)))
    const name = join('trials', `${run.key}.json`)
    await this.#write(name, `${JSON.stringify(file, null, 2)}\n`)
    return join(this.path, name)
  }

  /** Saves the results as JSON and as a readable table. */
  async saveRows(rows: readonly Row[]): Promise<void> {
    await this.#write('rows.json', `${JSON.stringify({ rows }, null, 2)}\n`)
    await this.#write('table.md', markdownTable(rows))
  }

  #write(name: string, text: string): Promise<void> {
    return writeFileAtomically(join(this.path, name), [new TextEncoder().encode(text)])
  }
}

const startingFrom = (written: Run['written'], warmStart: string) => ({
  ...written,
  run: { ...(written.run as object | undefined), warmStart },
})
