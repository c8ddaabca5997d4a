// Ollama and llama.cpp as conda-forge builds them. They are installed once, and serve on loopback.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'

/** Each has a folder of its own: beside llama.cpp, Ollama loads the wrong library. */
const packages = {
  ollama: { variable: 'SKEIN_OLLAMA', wanted: 'ollama=0.24=cpu*', program: 'ollama' },
  'llama.cpp': { variable: 'SKEIN_LLAMA_CPP', wanted: 'llama.cpp=9222=cpu*', program: 'llama-server' },
} as const

export type Package = keyof typeof packages

const folderOf = (name: Package): string =>
  process.env[packages[name].variable] ?? fileURLToPath(new URL(`.programs/${name}`, packageRoot))

export const programOf = (name: Package, program: string = packages[name].program): string =>
  join(folderOf(name), 'bin', program)

/** Why it is missing; null if it is ready. @throws Error if its variable names a folder without it */
export function whyNoProgram(name: Package): string | null {
  const { variable, wanted } = packages[name]
  if (existsSync(programOf(name))) return null
  if (variable in process.env) throw new Error(`${variable} is set, but there is no ${programOf(name)}`)
  const args = ['create', '-q', '-y', '-p', folderOf(name), '-c', 'conda-forge', wanted]
  const { status, error, stderr } = spawnSync('micromamba', args, { encoding: 'utf8' })
  if (status === 0) return null
  return error === undefined
    ? `micromamba: ${stderr.trim()}`
    : `there is no micromamba, and ${variable} is not set`
}

export class Server {
  private constructor(
    private readonly child: ChildProcess,
    readonly address: string,
  ) {}

  /** Starts a program on a free port, and waits until it says which. */
  static start(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Server> {
    const child = spawn(program, args, {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    let log = ''
    return new Promise((resolve, reject) => {
      child.stderr.on('data', (chunk) => {
        log += chunk
        const [, address] = /listening on (?:http:\/\/)?(127\.0\.0\.1:\d+)\s/i.exec(log) ?? []
        if (address !== undefined) resolve(new Server(child, address))
      })
      child.on('error', reject).on('exit', () => reject(new Error(`${program} ended:\n${log}`)))
    })
  }

  /** @throws Error with the answer if the request fails */
  async post<Answer>(path: string, body: object): Promise<Answer> {
    const response = await fetch(`http://${this.address}${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`)
    return JSON.parse(text)
  }

  async stop(): Promise<void> {
    // llama.cpp's handler for SIGTERM takes a lock that the interrupted thread may hold. Ollama has children to end.
    const signal = this.child.spawnfile === programOf('llama.cpp') ? 'SIGKILL' : 'SIGTERM'
    if (this.child.kill(signal)) await once(this.child, 'exit')
  }
}

export const serveGguf = (file: string, ...options: readonly string[]): Promise<Server> =>
  Server.start(programOf('llama.cpp'), [
    '-m',
    file,
    '--host',
    '127.0.0.1',
    '--port',
    '0',
    '-t',
    '1',
    '-np',
    '1',
    ...options,
  ])

interface Completion {
  readonly completion_probabilities: readonly {
    readonly top_logprobs: readonly { readonly id: number; readonly logprob: number }[]
  }[]
}

/** Of every token, by id, in llama.cpp's server. */
export async function logProbabilitiesAfter(
  server: Server,
  prompt: string | readonly number[],
  vocabulary: number,
): Promise<number[]> {
  const asked = { prompt, n_predict: 1, n_probs: vocabulary, grammar: 'root ::= "a"', cache_prompt: false }
  const [{ top_logprobs: all }] = (await server.post<Completion>('/completion', asked))
    .completion_probabilities
  assert.equal(all.length, vocabulary)
  return all.toSorted((a, b) => a.id - b.id).map(({ logprob }) => logprob)
}

/** Keeps Ollama's keys and models in `home`, and keeps it off the internet. */
export const ollamaIn = (home: string, address = '127.0.0.1:0'): NodeJS.ProcessEnv => ({
  HOME: home,
  OLLAMA_MODELS: join(home, 'models'),
  OLLAMA_HOST: address,
  OLLAMA_NO_CLOUD: '1',
})
