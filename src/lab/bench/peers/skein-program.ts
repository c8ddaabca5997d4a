// skein as a contestant: a `skein peer` for each machine, followed through the events it prints.
import { writeFileSync } from 'node:fs'
import type { EventRecord } from '../../../protocol/core/reports.js'
import type { Command } from '../engine/contestant.js'
import type { Message } from './machine.js'
import type { News, Program } from './machines.js'
import type { Place } from './network.js'

export interface SkeinSwarm {
  /** Path of the skein command. */
  readonly script: string
  /** Path or name of the swarm file. */
  readonly file: string
  /** Names of the peers to start. */
  readonly peers: readonly string[]
  /** Settings that override the file, as KEY=VALUE. */
  readonly set: readonly string[]
}

export class SkeinProgram implements Program {
  readonly machines: number
  readonly rejoining = ['--resume']
  coordinator = 0
  #hasBegun = false

  constructor(private readonly swarm: SkeinSwarm) {
    this.machines = swarm.peers.length
  }

  command(machine: number, { address }: Place, folder: string, ticket: string | null): Command {
    const { script, file, peers, set } = this.swarm
    if (ticket !== null) writeFileSync(`${folder}/ticket-${machine}`, ticket)
    return {
      label: 'skein peer',
      file: process.execPath,
      arguments: [
        ...[script, 'peer', file, '--name', peers[machine], '--json', '--out', `${folder}/${machine}`],
        ...['--listen', address, '--engine', 'onnx-cpu', '--threads', '1'],
        ...(ticket === null ? [] : ['--ticket', `@${folder}/ticket-${machine}`]),
        ...set.flatMap((assignment) => ['--set', assignment]),
      ],
      remedy: 'run it by itself, and report what it prints',
    }
  }

  read(message: Message): News | null {
    const record = message as unknown as EventRecord
    const atMs = Date.parse(record.time)
    switch (record.type) {
      case 'listening':
        return record.ticket === null ? null : { type: 'address', address: record.ticket }
      case 'assigned':
        if (this.#hasBegun) return null
        this.#hasBegun = true
        return { type: 'began', atMs }
      case 'leader':
        this.coordinator = this.swarm.peers.indexOf(record.leader)
        return null
      case 'voters':
        // The leader can be lost once two other peers vote.
        return record.next === null && record.voters.length >= 3 ? { type: 'settled' } : null
      case 'applied':
        return { type: 'step', atMs }
      case 'validated':
        return { type: 'loss', atMs, loss: record.loss }
      default:
        return null
    }
  }
}
