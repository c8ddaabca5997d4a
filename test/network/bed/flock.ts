// Runs `skein` commands as separate processes on the test bed, and collects everything they report in order.
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { RunId } from '../../../src/base/ids.js'
import { judge } from '../../../src/lab/faults/verdict.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import type { RecordOf, RunRecord } from '../../../src/protocol/records.js'
import { realMain } from '../../cli/processes.js'
import type { Bed, Host } from './bed.js'

type Kind = RunRecord['type']

/** The result of a command. */
export interface End {
  readonly code: number | null
  readonly stderr: string
}

/** A running `skein` command. */
export interface Command {
  readonly name: string
  readonly process: ChildProcess
  readonly ended: Promise<End>
}

/**
 * Peers pause for most of the time, because they all share the cores of one machine, and because rounds of a few
 * milliseconds would produce little but messages. Those that join without a file are slowed to about the same pace.
 */
const paced = { secondsPerStep: [0.1] }
const SLOWDOWN = 64

/** Options for a peer that shares this machine with others. */
const sharing = ['--threads', '1', '--engine', 'onnx-cpu']

export class Flock {
  /** The records of all peers in order of arrival, including the faults injected by the test. */
  readonly records: RunRecord[] = []
  readonly #folder = mkdtempSync(join(tmpdir(), 'skein-bed-'))
  readonly #watchers = new Set<() => void>()
  readonly #peers = new Map<string, Command>()
  /** The output of commands that failed. */
  readonly #lastWords: string[] = []

  constructor(private readonly bed: Bed) {}

  /** A peer's folder. Peers share nothing, as if each were on its own machine. */
  folder(name: string): string {
    return join(this.#folder, name)
  }

  /** Writes a short text, which spares each peer making up the built-in stories. Returns its path. */
  text(): string {
    const path = join(this.#folder, 'text.txt')
    if (!existsSync(path)) writeFileSync(path, 'one goose follows another. '.repeat(2_000))
    return path
  }

  /**
   * Writes a swarm file with one cluster and a tiny model. Its peers can be dialed from other hosts.
   *
   * @param devices slow the peers down, to leave the cores to others
   */
  swarm(name: string, peers: readonly string[], run: object, devices: object = paced): string {
    const model = { preset: 'nano', layers: 1, context: 8 }
    const tiny = { model, recipe: 'off', data: { corpus: this.text() }, inner: { batch: 2 }, localSteps: 5 }
    const place = { cluster: 'one', listen: ['/ip4/0.0.0.0/tcp/4001'] }
    const listed = peers.map((peer) => ({ name: peer, ...place }))
    const swarm = { name, run: { ...tiny, ...run }, clusters: [{ name: 'one' }], devices, peers: listed }
    const path = join(this.#folder, `${name}.yaml`)
    // JSON is valid YAML.
    writeFileSync(path, JSON.stringify(swarm))
    return path
  }

  /** Starts a command that takes part in a run, and collects its records. */
  start(host: Host, name: string, args: readonly string[], slowdown = SLOWDOWN): Command {
    const common = ['--name', name, '--out', this.folder(name), '--json', ...sharing]
    const pace = args[0] === 'join' ? ['--set', `slowdown=${slowdown}`] : []
    return this.follow(host, name, [...args, ...common, ...pace])
  }

  /** Starts a command and collects its records. The arguments must include `--json`. */
  follow(host: Host, name: string, args: readonly string[]): Command {
    const command = this.run(host, name, args, (text) => this.#hear(text))
    this.#peers.set(name, command)
    return command
  }

  /** Starts any command. */
  run(host: Host, name: string, args: readonly string[], line: (text: string) => void = () => {}): Command {
    const child = host.skein
      ? this.bed.start(host, host.skein[0], [host.skein[1], ...args])
      : this.bed.node(host, realMain, args)
    let stderr = ''
    child.stderr?.on('data', (text) => {
      stderr += text
    })
    createInterface({ input: child.stdout as NodeJS.ReadableStream }).on('line', line)
    const ended = new Promise<End>((resolve) =>
      child.once('close', (code, signal) => {
        if (code !== 0 && signal !== 'SIGKILL')
          this.#lastWords.push(`      ${name} ended with ${signal ?? code}: ${stderr}`)
        resolve({ code, stderr })
      }),
    )
    return { name, process: child, ended }
  }

  /** Kills a peer with SIGKILL, and resolves once it is gone. */
  async kill(name: string): Promise<void> {
    const command = this.#peers.get(name) ?? assert.fail(`${name} does not run`)
    const time = new Date().toISOString()
    command.process.kill('SIGKILL')
    this.#add({ time, peer: name, type: 'fault', what: 'kill', peers: [name], forSeconds: 0 })
    await command.ended
  }

  /** Unplugs the cable of a peer's host for a while. */
  async cutOff(host: Host, forSeconds: number): Promise<void> {
    const { name } = host
    const time = new Date().toISOString()
    this.#add({ time, peer: name, type: 'fault', what: 'isolate', peers: [name], forSeconds })
    this.bed.cut(host)
    await new Promise((resolve) => setTimeout(resolve, 1000 * forSeconds))
    this.bed.heal(host)
  }

  of<Type extends Kind>(type: Type): RecordOf<Type>[] {
    return this.records.filter((record): record is RecordOf<Type> => record.type === type)
  }

  /**
   * Resolves with the first matching record from an index in `records` on, whether it exists already or not.
   */
  next<Type extends Kind>(
    type: Type,
    fits: (record: RecordOf<Type>) => boolean = () => true,
    since = 0,
  ): Promise<RecordOf<Type>> {
    let seen = since
    return new Promise((resolve) => {
      const look = () => {
        for (; seen < this.records.length; seen++) {
          const record = this.records[seen]
          if (record.type !== type || !fits(record as RecordOf<Type>)) continue
          this.#watchers.delete(look)
          return resolve(record as RecordOf<Type>)
        }
      }
      this.#watchers.add(look)
      look()
    })
  }

  /** The id of the run that a peer is in. */
  async runOf(name: string): Promise<RunId> {
    return (await this.next('run-started', ({ peer }) => peer === name)).run
  }

  /** The ticket that a peer prints. */
  async ticketOf(name: string): Promise<string> {
    const { ticket } = await this.next('listening', ({ peer }) => peer === name)
    return ticket ?? assert.fail(`${name} prints no ticket`)
  }

  /** Checks every promise of the protocol that the records cover. */
  assertKept(): void {
    const broken = judge(this.records).checked.flatMap(({ promise, broken }) =>
      broken.map((what) => `${promise}: ${what}`),
    )
    assert.deepEqual(broken, [])
  }

  /** The latest records, to explain why a test failed. */
  story(): string {
    const telling = this.records.filter(({ type }) => !['status', 'step-loss'].includes(type))
    const lines = telling.slice(-150).map((record) => `      ${JSON.stringify(record).slice(0, 240)}`)
    return [...lines, ...this.#lastWords].join('\n')
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #hear(text: string): void {
    // The last line of a killed process may be incomplete.
    if (!text.endsWith('}')) return
    this.#add(JSON.parse(text) as EventRecord)
  }

  #add(record: RunRecord): void {
    this.records.push(record)
    for (const look of [...this.#watchers]) look()
  }
}
