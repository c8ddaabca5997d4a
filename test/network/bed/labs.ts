// Labs that fine-tune a tiny model together. Each has its own network, with a slow link to a common router.

import { sum } from '../../../src/base/statistics.js'
import { chatml } from '../../../src/data/chat/chatml.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import type { RecordOf } from '../../../src/protocol/records.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { wholeModel } from '../../peer/pretrained/model-folder.js'
import type { Bed, Host } from './bed.js'
import type { Command, Flock } from './flock.js'

const LINK_MBIT = 5
const labs = ['north', 'south', 'east']
/** All peers share the cores of one machine. */
const SLOWDOWN = 8

/** The peer of peers/finetune.yaml. The others are named like south-1. */
export const founder = 'wren'
export const labOf = (name: string): string => (name === founder ? 'north' : name.split('-')[0])

export class Labs {
  readonly #routerPorts: readonly Host[]
  readonly #hosts = new Map<string, Host>()

  constructor(
    private readonly bed: Bed,
    private readonly flock: Flock,
    linkMbit = LINK_MBIT,
  ) {
    for (const [i, lab] of labs.entries()) bed.network(lab, `10.0.${i + 1}`)
    this.#routerPorts = bed.router('router', labs)
    for (const port of this.#routerPorts) bed.rate(port, linkMbit)
  }

  /** Bytes that the router has forwarded, with packet headers. */
  get crossed(): number {
    return sum(this.#routerPorts.map((port) => this.bed.sent(port)))
  }

  /** Starts a run that does not end by itself. */
  async found(corpus: string, ...settings: string[]): Promise<Command> {
    const from = this.flock.folder('model')
    const model = modelSchema.parse({ kind: 'llama', preset: 'nano', layers: 1, context: 96 })
    const { vocabulary } = byteTokenizer
    const theta = architectureOf(model, { vocabulary }).initial(1)
    await writePretrained(from, wholeModel(model, vocabulary, theta), {
      tokenizer: byteTokenizer,
      template: chatml,
    })
    const set = [
      `peers.0.slowdown=${SLOWDOWN}`,
      'run.stop.versions=100000',
      'run.validation.batches=1',
      // A model with random weights has nothing to forget.
      'run.inner.replay=0',
      ...settings,
    ]
    return this.up('--from', from, '--corpus', corpus, ...set.flatMap((text) => ['--set', text]))
  }

  up(...args: string[]): Command {
    return this.#start(founder, ['up', 'finetune', '--listen', '0.0.0.0', ...args])
  }

  async join(names: readonly string[], ...args: string[]): Promise<Command[]> {
    const ticket = await this.flock.ticketOf(founder)
    return names.map((name) =>
      this.#start(name, ['join', ticket, '--name', name, '--set', `slowdown=${SLOWDOWN}`, ...args]),
    )
  }

  /** Kills a whole machine. If only `skein up` were killed, its peer would hand over its duties. */
  kill(name: string): Promise<void> {
    this.bed.powerOff(this.#hosts.get(name) as Host)
    return this.flock.kill(name)
  }

  /** Resolves once the voters are in these labs, and none of them is among the lost peers. */
  async voteIn(wanted: RegExp, lost: readonly string[] = []): Promise<void> {
    const latest = this.flock.records.findLastIndex(({ type }) => type === 'voters')
    await this.flock.next(
      'voters',
      ({ voters, next }) =>
        next === null &&
        wanted.test(voters.map(labOf).sort().join(' ')) &&
        !lost.some((name) => voters.includes(name)),
      Math.max(0, latest),
    )
  }

  /** The next version with steps from this lab. */
  versionBy(lab: string): Promise<RecordOf<'applied'>> {
    return this.flock.next('applied', ({ worker }) => labOf(worker) === lab, this.flock.records.length)
  }

  #start(name: string, args: readonly string[]): Command {
    const host = this.#hosts.get(name) ?? this.bed.host(name, labOf(name), 10 + this.#hosts.size)
    this.#hosts.set(name, host)
    const local = ['--out', this.flock.folder(name), '--json', '--threads', '1', '--engine', 'onnx-cpu']
    // The founder's peer has a session of its own. Without theirs, the others would starve beside it on a busy machine.
    return this.flock.follow({ ...host, detached: true }, name, [...args, '--cluster', labOf(name), ...local])
  }
}
