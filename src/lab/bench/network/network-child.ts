// The bench's side of a process in `skein bench network`: requests, answers and termination.
import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Reply, Requests } from './network-process.js'

const program = fileURLToPath(new URL('./network-process.js', import.meta.url))

type Answer<Name extends keyof Requests> = Awaited<ReturnType<Requests[Name]>>

export class NetworkChild implements Disposable {
  readonly #process: ChildProcess
  readonly #waiting = new Map<number, (reply: Reply) => void>()
  #lastId = 0
  #end: string | null = null

  /** @param namespace network namespace of the process; by default the current one */
  constructor(namespace?: string) {
    const node = [process.execPath, program]
    const [command, ...args] = namespace === undefined ? node : ['ip', 'netns', 'exec', namespace, ...node]
    this.#process = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
    this.#process.on('message', (reply: Reply) => {
      this.#waiting.get(reply.id)?.(reply)
      this.#waiting.delete(reply.id)
    })
    this.#process.on('error', (error) => this.#ended(error.message))
    this.#process.on('exit', (code, signal) => this.#ended(signal ?? `exit code ${code}`))
  }

  async ask<Name extends keyof Requests>(
    name: Name,
    ...args: Parameters<Requests[Name]>
  ): Promise<Answer<Name>> {
    if (this.#end !== null) throw new Error(`a process of the bench has ended: ${this.#end}`)
    const id = ++this.#lastId
    const answer = new Promise<Reply>((resolve) => this.#waiting.set(id, resolve))
    this.#process.send({ id, name, args })
    const reply = await answer
    if (reply.error !== undefined) throw new Error(`${name} failed: ${reply.error}`)
    return reply.result as Answer<Name>
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL')
  }

  #ended(why: string): void {
    this.#end ??= why
    for (const [id, answer] of this.#waiting) answer({ id, error: why })
    this.#waiting.clear()
  }
}
