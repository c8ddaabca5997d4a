// Connects to hosts and starts this version of skein there, after copying it if necessary.

import { createReadStream, readFileSync, statSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import pLimit, { type LimitFunction } from 'p-limit'
import { packageRoot } from '../../base/node/package-root.js'
import { packageVersion } from '../../base/node/program-version.js'
import { UserError } from '../../base/user-error.js'
import type { FilePiece } from './bootstrap.js'
import { type Host, labelOf } from './host-list.js'
import { ownSystem, packageFiles } from './package-files.js'
import { SshConnection } from './ssh.js'

export interface Agent {
  readonly ssh: SshConnection
  readonly system: string
  readonly source: 'installed' | 'cached' | 'copied'
  /** How far the host's clock is ahead; 0 if that is too little to measure. */
  readonly clockMs: number
}

/** By default, sshd refuses more than ten logins at once, and all may pass through one jump host. */
const PARALLEL_LOGINS = 8
const BATCH_BYTES = 2 ** 21

export class Connector {
  readonly #digest = readFileSync(new URL('dist/bin/digest', packageRoot), 'utf8')
  readonly #open = new Set<SshConnection>()
  readonly #logins = pLimit(PARALLEL_LOGINS)
  readonly #caches = new Map<string, LimitFunction>()
  #isClosed = false

  /** @param copying called when the package begins to be copied to a host */
  constructor(private readonly copying: (label: string) => void = () => {}) {}

  /** @throws UserError that says what is wrong with the host */
  async connect(host: Host): Promise<Agent> {
    const ssh = await this.#logins(async () => {
      if (this.#isClosed) throw new UserError('network', 'the command is ending', 'run it again')
      for (const one of this.#open) if (!one.isOpen) this.#open.delete(one)
      const opened = new SshConnection(host)
      this.#open.add(opened)
      await opened.ready
      return opened
    })
    try {
      return { ssh, ...(await this.#load(ssh, host)), clockMs: await clockOffset(ssh) }
    } catch (error) {
      ssh.close()
      throw error
    }
  }

  close(): void {
    this.#isClosed = true
    for (const ssh of this.#open) ssh.close()
  }

  async #load(ssh: SshConnection, host: Host): Promise<Omit<Agent, 'ssh' | 'clockMs'>> {
    const { system, cacheId } = await ssh.call('facts')
    // A copy from another kind of system lacks WebRTC.
    const copy = `${packageVersion()}-${this.#digest.slice(0, 8)}-${system}${system === ownSystem ? '' : '-portable'}`
    const find = () => ssh.call('find', this.#digest, copy)
    // Hosts with a shared home take turns, so only the first of them gets a copy.
    const inTurn = this.#caches.getOrInsert(cacheId, pLimit(1))
    const isCopied = await inTurn(async () => {
      if ((await find()) !== null) return false
      this.copying(labelOf(host))
      await sendPackage(ssh, system)
      await ssh.call('commit', copy)
      return true
    })
    const found = await find()
    const damaged = (why: string) =>
      new UserError(
        'storage',
        `its copy of skein is damaged: ${why}`,
        `remove ${found?.root ?? `~/.cache/skein/packages/${copy}`} there, and it is copied again`,
      )
    if (found === null) throw damaged('files are missing')
    await ssh
      .call('load', found.root)
      .catch((error) => Promise.reject(ssh.isOpen ? damaged(error.message) : error))
    const source = isCopied ? 'copied' : found.isCopy ? 'cached' : 'installed'
    return { system, source }
  }
}

async function sendPackage(ssh: SshConnection, system: string): Promise<void> {
  const batch: FilePiece[] = []
  let bytes = 0
  for (const [path, source] of packageFiles(fileURLToPath(packageRoot), system)) {
    const { mode, size } = statSync(source)
    const chunks =
      size < BATCH_BYTES ? [readFileSync(source)] : createReadStream(source, { highWaterMark: BATCH_BYTES })
    for await (const chunk of chunks) {
      const packed = await promisify(gzip)(chunk, { level: 1 })
      batch.push({ path, mode: mode & 0o777, data: packed.toString('base64') })
      bytes += packed.length
      if (bytes < BATCH_BYTES) continue
      await ssh.call('receive', batch.splice(0))
      bytes = 0
    }
  }
  await ssh.call('receive', batch)
}

async function clockOffset(ssh: SshConnection): Promise<number> {
  const before = Date.now()
  const there = await ssh.call('now')
  const after = Date.now()
  return before <= there && there <= after ? 0 : Math.round(there - (before + after) / 2)
}
