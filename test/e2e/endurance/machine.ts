// One machine of the soak test: it runs the installed command, keeps what that prints, and can be slowed down,
// suspended or switched off.

import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { sum } from '../../../src/base/statistics.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import type { Bed, Host } from '../../network/bed/bed.js'
import { attempt } from '../../network/bed/tools.js'

export class Machine {
  readonly lines: string[] = []
  /** Samples of resident memory in bytes, with one list for each start of the peer. */
  readonly memory: number[][] = []
  /** Resolves with the peer's exit code. */
  ended: Promise<number | null> = Promise.resolve(null)

  constructor(
    private readonly bed: Bed,
    private readonly host: Host,
    private readonly skein: string,
    readonly folder: string,
  ) {}

  get name(): string {
    return this.host.name
  }

  /** Starts the peer, with `up` or `join`. It gets one thread, as all machines share the same cores. */
  start(...args: string[]): void {
    this.memory.push([])
    this.ended = this.run(...args, '--out', this.folder, '--threads', '1')
  }

  run(...args: string[]): Promise<number | null> {
    // Linux shares the processor among sessions. The founder's peer has its own, and would starve joiners that shared one.
    const child = this.bed.start(this.host, 'setsid', [this.skein, ...args])
    for (const input of [child.stdout, child.stderr])
      createInterface({ input: input ?? assert.fail() }).on('line', (line) => this.lines.push(line))
    return new Promise((resolve) => child.once('close', resolve))
  }

  records(): EventRecord[] {
    const path = join(this.folder, 'events.jsonl')
    const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []
    // The last line may still be being written.
    return lines.slice(0, -1).map((line) => JSON.parse(line))
  }

  /** Lets the machine run for only a thirtieth of the time, as during a backup. */
  async slowDown(forMs: number): Promise<void> {
    const pids = this.#pids()
    for (const end = Date.now() + forMs; Date.now() < end; await setTimeout(10)) await this.suspend(290, pids)
  }

  async suspend(forMs: number, pids = this.#pids()): Promise<void> {
    attempt('kill', ['-STOP', ...pids])
    await setTimeout(forMs)
    attempt('kill', ['-CONT', ...pids])
  }

  async powerOff(): Promise<void> {
    this.bed.powerOff(this.host)
    await this.ended
  }

  sampleMemory(): void {
    const pids = this.#pids()
    if (pids.length === 0) return
    const kilobytes = attempt('ps', ['-o', 'rss=', '-p', pids.join()]).match(/\d+/g) ?? []
    this.memory.at(-1)?.push(1024 * sum(kilobytes.map(Number)))
  }

  #pids(): string[] {
    return attempt('ip', ['netns', 'pids', this.host.space]).match(/\d+/g) ?? []
  }
}
