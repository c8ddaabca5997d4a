// How `skein up --resume --hosts` reaches the command that is running the run: by a file, as `skein stop` does.

import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { UserError } from '../../base/user-error.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { onRequest } from '../../peer/status/stop-requests.js'
import { lockFolder, lockHolder } from '../../peer/store/folder-lock.js'
import { peerPaths } from '../../peer/store/run-paths.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { peerNames } from '../local-peers.js'
import { withProgress } from '../output/progress.js'
import { type Failure, failedMessage } from '../supervisor/child-channel.js'
import { isHosting } from './host-records.js'

export interface Answer {
  /** The table of the hosts that were checked, and what became of them. */
  readonly text: string
  readonly error: UserError | null
}

const filesIn = (folder: string) => ({
  request: join(folder, 'hosts.request'),
  answer: join(folder, 'hosts.answer'),
  lock: join(folder, 'hosts.request.lock'),
})

const POLL_MS = 200

/** Answers the requests to add hosts. @returns a function to stop watching */
export function onHostsRequest(folder: string, add: (list: string) => Promise<Answer>): () => void {
  const { request, answer } = filesIn(folder)
  return onRequest(request, async () => {
    const { text, error } = await add(readFileSync(request, 'utf8')).catch((error) =>
      error instanceof UserError ? { text: '', error } : Promise.reject(error),
    )
    replaceFile(answer, JSON.stringify({ text, ...(error && failedMessage(error)) }))
  })
}

/**
 * @returns false if the run is not running
 * @throws UserError if a host cannot take part
 */
export async function addToRunningRun(io: Io, folder: string, list: string): Promise<boolean> {
  if (!(await isHosting(folder))) {
    const locks = await Promise.all(peerNames(folder).map((name) => lockHolder(peerPaths(folder, name).lock)))
    if (locks.every((holder) => holder === null)) return false
    throw new UserError(
      'usage',
      `the run in ${folder} is running without --hosts, so none can be added`,
      `stop it with \`${commandLine(['stop', folder])}\`, and run this command again`,
    )
  }
  const { text, error } = await withProgress(io, 'checking the hosts', () => requestHosts(folder, list))
  io.stderr.write(text)
  if (error !== null) throw error
  io.stderr.write(`the run in ${folder} goes on with these hosts too\n`)
  return true
}

/** Waits until the running command has checked the hosts. @throws UserError if it ends first */
async function requestHosts(folder: string, list: string): Promise<Answer> {
  const { request, answer, lock } = filesIn(folder)
  const held = await lockFolder(lock, ({ pid, where }) => ({
    message: `process ${pid}${where} is already adding hosts to the run in ${folder}`,
    remedy: 'run this command again when that has ended',
  }))
  try {
    rmSync(answer, { force: true })
    replaceFile(request, list)
    for (let polls = 1; !existsSync(answer); polls++) {
      if (!(await isHosting(folder)))
        throw new UserError('usage', 'the run has stopped meanwhile', 'run this command again to resume it')
      // A command that was still starting did not see the file appear.
      if (polls % 10 === 0 && existsSync(request)) replaceFile(request, list)
      await setTimeout(POLL_MS)
    }
    const { text, error }: { text: string; error?: Failure } = JSON.parse(readFileSync(answer, 'utf8'))
    return { text, error: error ? new UserError(error.kind, error.message, error.remedy) : null }
  } finally {
    for (const path of [request, answer]) rmSync(path, { force: true })
    await held.release()
  }
}
