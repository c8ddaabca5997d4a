// Carries out `skein stop --everywhere` on the peer that was asked, and tells the command who has confirmed it.

import { setTimeout } from 'node:timers/promises'
import type { PeerId } from '../../base/ids.js'
import { silenceMs } from '../../protocol/core/deadlines.js'
import { mayStopRun } from '../../protocol/core/following/stopping-run.js'
import type { Message } from '../../protocol/core/messages.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { PeerPaths } from '../store/run-paths.js'
import { latestMembers } from './missing-voters.js'
import { replaceFile } from './replace-file.js'
import { onRequest, type StopRunAnswer } from './stop-requests.js'

const everyMs = 50

interface RunStopParts {
  readonly paths: PeerPaths
  readonly state: () => PeerState
  /** The peers that are connected now; the state no longer changes once the peer has stopped. */
  readonly connected: ReadonlySet<PeerId>
  readonly stopRun: () => void
}

export class RunStop {
  readonly #confirmed = new Set<PeerId>()
  /** Resolves once the command has its answer; null unless this peer was asked. */
  #answered: Promise<void> | null = null
  readonly #unwatch: () => void

  constructor(private readonly parts: RunStopParts) {
    this.#unwatch = onRequest(parts.paths.stopRun, () => {
      if (mayStopRun(parts.state())) this.#answered ??= this.#stop()
      else this.#answer('refused')
    })
  }

  /** A peer that passes the order on has stopped too. */
  heard(from: PeerId, { type }: Message): void {
    if (this.#answered !== null && (type === 'stopping' || type === 'stop-run')) this.#confirmed.add(from)
  }

  /** The network has to stay open until this resolves. */
  async close(): Promise<void> {
    this.#unwatch()
    await this.#answered
  }

  async #stop(): Promise<void> {
    const { state, connected, stopRun } = this.parts
    const others = otherMembers(state())
    stopRun()
    const deadline = performance.now() + silenceMs
    const isAwaited = (id: PeerId) => connected.has(id) && !this.#confirmed.has(id)
    while (others.some(([id]) => isAwaited(id)) && performance.now() < deadline) await setTimeout(everyMs)
    const names = (confirmed: boolean) =>
      others.flatMap(([id, name]) => (this.#confirmed.has(id) === confirmed ? name : [])).sort()
    this.#answer({ confirmed: names(true), unconfirmed: names(false) })
  }

  #answer(answer: StopRunAnswer): void {
    replaceFile(this.parts.paths.stopRunAnswer, JSON.stringify(answer))
  }
}

/** The ids and names of the peers that may be running. One that fell silent may be training without a leader. */
function otherMembers({ replica, connected, setup }: PeerState): readonly (readonly [PeerId, string])[] {
  if (replica === null) return connected.map((id) => [id, id])
  return latestMembers(replica)
    .filter(({ id }) => id !== setup.self.id)
    .filter(({ id, left }) => connected.includes(id) || !(left || id in replica.ledger.revoked))
    .map(({ id, name }) => [id, name])
}
