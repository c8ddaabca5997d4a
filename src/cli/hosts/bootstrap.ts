// The first code that runs on a host, where skein may not be installed: it finds Node, receives the package and loads it.

import { quoted } from '../../base/node/shell.js'
import { oldestNode } from '../node-version.js'
import { loginEnvironment } from './login-environment.js'

/** Precedes every answer, because the start-up files of a shell may print anything. */
export const MARK = '@skein@'

/** The only command that the login shell sees. It means the same in sh, csh and fish; all else arrives on stdin. */
export const remoteCommand = `sh -c 'read -r skein; eval "$skein"'`

export interface HostFacts {
  /** Such as linux-x64. */
  readonly system: string
  /** The same for hosts that share their cache. */
  readonly cacheId: string
}

export interface FilePiece {
  readonly path: string
  readonly mode: number
  /** Gzipped, in base64. */
  readonly data: string
}

export interface Bootstrap {
  facts(): HostFacts
  /** The folder of this build, whether the user installed it or it is a copy in the cache; null if there is none. */
  find(digest: string, copy: string): { readonly root: string; readonly isCopy: boolean } | null
  receive(pieces: readonly FilePiece[]): void
  /** Moves what was received into the cache. */
  commit(copy: string): void
  /** Adds the functions of host-agent.ts to those that can be called. */
  load(root: string): Promise<void>
}

/** Answers calls from stdin until that ends. It is sent as source text, so it must use nothing else from this file. */
async function serve(mark: string): Promise<void> {
  const fs = await import('node:fs')
  const os = await import('node:os')
  const paths = await import('node:path')
  const zlib = await import('node:zlib')
  const url = await import('node:url')
  const readline = await import('node:readline')
  process.title = 'skein agent'
  // Node would open its debugger.
  process.on('SIGUSR1', () => process.kill(process.pid, 'SIGTERM'))
  const cache = paths.join(
    process.env.XDG_CACHE_HOME || paths.join(os.homedir(), '.cache'),
    'skein',
    'packages',
  )
  const id = crypto.randomUUID()
  const partial = paths.join(cache, `partial-${id}`)
  process.on('exit', () => fs.existsSync(partial) && fs.rmSync(partial, { recursive: true }))
  const functions: Bootstrap = {
    facts() {
      fs.mkdirSync(cache, { recursive: true, mode: 0o700 })
      // Another host may have created the file, but not written it yet. Then both append, and the first id counts.
      const file = paths.join(cache, 'id')
      if (!fs.statSync(file, { throwIfNoEntry: false })?.size) fs.appendFileSync(file, id)
      const cacheId = fs.readFileSync(file, 'utf8').slice(0, id.length)
      return { system: `${process.platform}-${process.arch}`, cacheId }
    },
    find(digest, copy) {
      const installed = (process.env.PATH ?? '')
        .split(':')
        .map((folder) => paths.join(folder, 'skein'))
        .filter((command) => fs.existsSync(command))
        .map((command) => paths.join(fs.realpathSync(command), '../../..'))
      const root = [...installed, paths.join(cache, copy)].find((folder) => {
        const file = paths.join(folder, 'dist/bin/digest')
        return fs.existsSync(file) && fs.readFileSync(file, 'utf8') === digest
      })
      return root === undefined ? null : { root, isCopy: !installed.includes(root) }
    },
    receive(pieces) {
      for (const { path, mode, data } of pieces) {
        const file = paths.join(partial, path)
        fs.mkdirSync(paths.dirname(file), { recursive: true })
        fs.appendFileSync(file, zlib.gunzipSync(Buffer.from(data, 'base64')), { mode: mode | 0o600 })
      }
    },
    commit(copy) {
      try {
        fs.renameSync(partial, paths.join(cache, copy))
      } catch (error) {
        // Another host with the same home may get there first.
        if (!fs.existsSync(paths.join(cache, copy))) throw error
      }
    },
    async load(root) {
      Object.assign(
        functions,
        await import(url.pathToFileURL(paths.join(root, 'dist/bin/host-agent.js')).href),
      )
    },
  }
  const answer = (message: object) => process.stdout.write(`${mark}${JSON.stringify(message)}\n`)
  readline
    .createInterface({ input: process.stdin })
    .on('close', () => process.exit())
    .on('line', async (line) => {
      const { call, name, args } = JSON.parse(line)
      try {
        answer({ call, value: await Reflect.get(functions, name)(...args) })
      } catch (error) {
        answer({ call, error: (error as Error).message })
      }
    })
  answer({ call: 0 })
}

/** One line for `sh`. It answers call 0, with an error that has Node's version and path if none fits. */
export function startScript(): string {
  const check = `process.exit(parseInt(process.versions.node)<${oldestNode}?1:0)`
  const source = `eval(${JSON.stringify(`(${serve})(${JSON.stringify(MARK)})`)})`
  return [
    `fits() { node -e '${check}' </dev/null >/dev/null 2>&1; }`,
    'plain=$PATH',
    ...loginEnvironment,
    `fits || { adopt "$SHELL" -i; fits; } || { PATH=$plain:$PATH; fits; } || { adopt "$SHELL" -l; fits; } || {` +
      ` printf '${MARK}{"call":0,"error":"%s %s"}\\n' "$(node -v 2>/dev/null)" "$(command -v node | tr -d '"\\\\')"; exit; }`,
    `exec node -e ${quoted(source, 'linux')}`,
  ].join('; ')
}
