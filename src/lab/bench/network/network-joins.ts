// Measures the time from the command that joins a run to the
// first training step, with complete peers on this machine.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { median } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import type { EventRecord } from '../../../protocol/core/reports.js'
import { type RecordOf, recordsOf } from '../../../protocol/records.js'
import { type NetworkRow, networkRow } from './network-row.js'

/** Target time, not including the transfer. */
const targetSeconds = 5
/** A join that takes longer counts as failed. */
const timeoutMs = 120_000
const textBytes = 1_000_000

/**
 * The founder sleeps most of the time and leaves the CPU to the joining peer. The run never ends by itself.
 */
const swarm = {
  name: 'joins',
  run: {
    model: { preset: 'nano' },
    recipe: 'off',
    inner: { batch: 2 },
    localSteps: 20,
    stop: { versions: 1_000_000 },
  },
  clusters: [{ name: 'one' }],
  peers: [{ name: 'founder', cluster: 'one', slowdown: 20 }],
}

interface JoinsOptions {
  readonly joins: number
  readonly script: string
  readonly say: (what: string) => void
}

export async function measuredJoins(
  parent: string,
  { joins, script, say }: JoinsOptions,
): Promise<NetworkRow[]> {
  await using temporary = await mkdtempDisposable(join(parent, 'joins-'))
  const folder = temporary.path
  const [file, text] = [join(folder, 'joins.yaml'), join(folder, 'own.txt')]
  // JSON is YAML.
  await writeFile(file, JSON.stringify(swarm))
  await writeFile(text, wordsOf(textBytes))
  await using founder = new Peer(script, folder, ['peer', file, '--name', 'founder', '--corpus', text])
  const { ticket } = await founder.first('listening')
  if (ticket === null) throw new Error('the founder of the bench printed no ticket')
  await founder.first('step-loss')
  const seconds: number[] = []
  for (let time = 1; time <= joins; time++) {
    say(`join ${time} of ${joins}, from the command to the first step`)
    seconds.push(await joinSeconds(script, folder, ticket, `guest-${time}`))
  }
  const what = `join without an own text, ${joins} times: to the first step`
  return [
    networkRow(`${what}, median`, median(seconds), 's', targetSeconds),
    networkRow(`${what}, worst`, Math.max(...seconds), 's', targetSeconds),
  ]
}

async function joinSeconds(script: string, folder: string, ticket: string, name: string): Promise<number> {
  await writeFile(join(folder, 'ticket'), ticket)
  const began = performance.now()
  await using guest = new Peer(script, folder, ['join', '@ticket', '--name', name, '--role', 'worker'])
  await guest.first('step-loss')
  return (performance.now() - began) / 1000
}

/** A `skein` command in a separate process, with the events it reports. */
class Peer implements AsyncDisposable {
  readonly #process: ChildProcess
  readonly #records: EventRecord[] = []
  readonly #ended: Promise<void>
  #look: () => void = () => {}
  #words = ''

  constructor(script: string, folder: string, args: readonly string[]) {
    const name = args[args.indexOf('--name') + 1]
    const common = ['--out', join(folder, name), '--json']
    this.#process = spawn(process.execPath, [script, ...args, ...common], {
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#process.stderr?.on('data', (text) => {
      this.#words += text
    })
    createInterface({ input: this.#process.stdout as NodeJS.ReadableStream }).on('line', (line) => {
      // A killed process may leave an incomplete line.
      if (line.endsWith('}')) this.#records.push(JSON.parse(line) as EventRecord)
      this.#look()
    })
    this.#ended = new Promise((resolve) => this.#process.once('close', () => resolve()))
  }

  /**
   * Resolves with the first event of this type.
   * @throws UserError if the peer ends first, or after a timeout
   */
  first<Type extends EventRecord['type']>(type: Type): Promise<RecordOf<Type>> {
    const { promise, resolve, reject } = Promise.withResolvers<RecordOf<Type>>()
    this.#look = () => {
      const [record] = recordsOf(this.#records, type)
      if (record !== undefined) resolve(record)
    }
    this.#look()
    const fail = (why: string) =>
      reject(
        new UserError(
          'training',
          `a peer of the bench ${why} before it reported ${type}: ${this.#words.trim() || 'no output'}`,
          'try again on a less busy machine; if that does not help, please report it',
        ),
      )
    const late = setTimeout(() => fail(`took ${timeoutMs / 1000} s`), timeoutMs)
    void this.#ended.then(() => fail('ended'))
    return promise.finally(() => clearTimeout(late))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.#ended
  }
}

/** A generated text that no other peer has. */
function wordsOf(bytes: number): string {
  const words = 'the lead changes nobody waits and all of them fly on over sea and land by night'.split(' ')
  let [text, state] = ['', 1]
  while (text.length < bytes) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    text += `${words[(state >>> 16) % words.length]}${state % 11 === 0 ? '.\n' : ' '}`
  }
  return text
}
