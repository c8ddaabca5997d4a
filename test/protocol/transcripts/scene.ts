// A scene runs described commands on a simulated swarm, and records a transcript of the commands that it shows.
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import { transcript } from '../../../src/lab/simulator/storms/transcript.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { simulate } from '../swarm/swarms.js'

/** Resolves once the command has been carried out. */
type Command = (swarm: SimulatedSwarm) => unknown

export class Scene {
  readonly swarm: SimulatedSwarm
  readonly #commands: string[] = []
  readonly #shown: string[] = []
  #lines: TraceLine[] = []

  constructor(
    readonly about: string,
    options: Parameters<typeof simulate>[0] = {},
  ) {
    this.swarm = simulate({ ...options, trace: (line) => this.#lines.push(line) })
  }

  /** Prepares the situation to be shown. */
  async before(words: string, command: Command): Promise<void> {
    await this.#run(words, command)
  }

  /** Shows the effects of a command, for all peers or only for those named. */
  async show(words: string, command: Command, of?: readonly string[]): Promise<void> {
    await this.#run(words, command)
    const lines = this.#lines.filter(({ peer }) => of === undefined || of.includes(peer))
    const names = of === undefined ? '' : ` (as ${of.join(' and ')} ${of.length === 1 ? 'sees' : 'see'} it)`
    const text = lines.length === 0 ? '' : transcript(lines, { nameOf: (id) => this.#nameOf(id) })
    this.#shown.push(`\n# ${words}${names}\n${text.trim() === '' ? '' : text}`)
  }

  text(): string {
    const commands = this.#commands.map((words, i) => `# ${i + 1}. ${words}`)
    return `# ${this.about}\n${commands.join('\n')}\n${this.#shown.join('')}`
  }

  async #run(words: string, command: Command): Promise<void> {
    this.#lines = []
    this.#commands.push(words)
    await command(this.swarm)
  }

  #nameOf(id: string): string {
    const peers = [...this.swarm.peers.values()]
    const known = peers.find((peer) => peer.id === id)
    // A peer that lost its disk had a different id before.
    return known?.name ?? `the old ${id.replace(/^id-|'+$/g, '')}`
  }
}

/** Lets this much time pass. */
export const pass =
  (ms: number) =>
  async (swarm: SimulatedSwarm): Promise<void> => {
    await swarm.run(swarm.clock.now + ms)
  }

/** Starts all peers, and waits until there are this many voters. */
export const untilVoters =
  (count: number) =>
  async (swarm: SimulatedSwarm): Promise<void> => {
    await swarm.startAll().runUntil(() => {
      const name = swarm.leader()
      const configuration = name === null ? undefined : swarm.state(name).replica?.ledger.configuration
      return configuration?.next === null && configuration.voters.length === count
    })
    // The messages and writes that follow the change of voters need a moment to finish.
    await pass(100)(swarm)
  }

export const versionOf = (swarm: SimulatedSwarm, name: string) =>
  swarm.state(name).replica?.ledger.version ?? 0

/** The tests run compiled, from the repository's root, but the transcripts stay next to the source. */
const folder = join('test', 'protocol', 'transcripts')

export function assertGolden(name: string, scene: Scene): void {
  const path = join(folder, `${name}.txt`)
  const text = scene.text()
  if (process.env.SKEIN_UPDATE_TRANSCRIPTS === '1') writeFileSync(path, text)
  assert.ok(existsSync(path), `${path} is missing: write it with SKEIN_UPDATE_TRANSCRIPTS=1`)
  assert.equal(text, readFileSync(path, 'utf8'))
}
