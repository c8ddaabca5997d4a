// Serves the page that trains in a browser tab, as built. It is the same for every run, and public.
import { existsSync, readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { packageRoot } from '../../base/node/package-root.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { refuse } from './access.js'

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.mjs': 'text/javascript; charset=utf-8',
  '.wasm': 'application/wasm',
}

interface Packed {
  readonly bytes: Uint8Array
  readonly tag: string
}

const compress = promisify(gzip)

export class TabFiles {
  static readonly path = '/join/'
  /**
   * Headers from the file `_headers`: nothing is loaded from other sites, and cross-origin isolation allows threads.
   */
  #headers: Readonly<Record<string, string>> | null = null
  /** Files by name, each compressed once. */
  readonly #packed = new Map<string, Promise<Packed>>()

  constructor(private readonly folder = fileURLToPath(new URL('dist/tab', packageRoot))) {}

  /** @throws UserError if the page was not built */
  check(): void {
    if (existsSync(join(this.folder, 'index.html'))) return
    throw new UserError(
      'storage',
      `the page for training in a browser is not built: ${this.folder} is missing`,
      'run npm run build, then start again',
    )
  }

  async answer({ headers: asked }: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    const name = path.slice(TabFiles.path.length) || 'index.html'
    const packed = await this.#take(name)
    if (packed === null)
      return refuse(response, 404, 'this link is for another version of the program; ask for a new one')
    const { bytes, tag } = packed
    this.#headers ??= await headersIn(this.folder)
    const type = types[extname(name)] ?? 'text/plain; charset=utf-8'
    const all = { ...this.#headers, etag: tag, 'content-type': type }
    if (asked['if-none-match'] === tag) {
      response.writeHead(304, all)
      response.end()
      return
    }
    response.writeHead(200, { ...all, 'content-encoding': 'gzip', 'content-length': bytes.byteLength })
    response.end(bytes)
  }

  /** Null if there is no such file. */
  #take(name: string): Promise<Packed | null> {
    const known = this.#packed.get(name)
    if (known !== undefined) return known
    if (!existsSync(this.folder) || !readdirSync(this.folder).includes(name)) return Promise.resolve(null)
    const packed = this.#pack(name)
    this.#packed.set(name, packed)
    // The file may be being rebuilt right now: the next request tries again.
    packed.catch(() => this.#packed.delete(name))
    return packed
  }

  async #pack(name: string): Promise<Packed> {
    const contents = await readFile(join(this.folder, name))
    return { bytes: await compress(contents), tag: `"${sha256(contents).slice(0, 32)}"` }
  }
}

/** Reads the headers from the file that web hosts read too. */
async function headersIn(folder: string): Promise<Readonly<Record<string, string>>> {
  const text = await readFile(join(folder, '_headers'), 'utf8')
  return Object.fromEntries(
    [...text.matchAll(/^ +([\w-]+): (.+)$/gm)].map(([, name, value]) => [name, value]),
  )
}
