// Finds the run: says hello to every peer that appears, until a member answers with the genesis.

import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { diagnosed } from '../../network/errors.js'
import { causeOfFailures, causes } from '../../network/internet/causes.js'
import { isOnOtherPrivateNetwork } from '../../network/reach/paths.js'
import type { Hello, JoinAnswer, Mesh } from '../../protocol/ports/mesh.js'
import { isByKey, unansweredRemedy } from '../../protocol/ports/paths.js'
import type { DialFailure } from '../../protocol/ports/probe.js'
import { type Genesis, originOf, parseGenesis } from '../../protocol/swarmfile/genesis.js'
import { versionMismatch } from '../../protocol/wire/envelope.js'
import type { Problem } from '../doctor/facts.js'
import type { PeerOptions } from '../options/peer-options.js'
import type { Reporter } from '../reporter.js'
import { attemptLine } from '../status/reachability.js'
import { endedRunProblem } from './ended-run.js'
import { comparableRun } from './founding.js'
import { homeNetworkProblem } from './home-network-problem.js'
import { noWayOutProblem } from './no-way-out.js'

/** How long a peer with given addresses waits for an answer; with discovery alone there is no limit. */
const patienceMs = 60_000
/** A router that randomizes its ports lets in one caller every half minute, so friends who join together have to queue. */
const punchingMs = 5 * patienceMs
/** How long `skein join` looks for other members if the peer of its ticket is gone. */
const endedMs = 20_000
/** How long an address on another private network may stay silent before it counts as unreachable. */
const awayMs = 3_000
/** How often a peer that is still searching reports it. */
const noticeMs = 10_000
/** How soon to ask a peer again that has not answered or joined a run; reading a corpus takes seconds. */
const askAgainMs = 1_000

/** Searches for the run, and records failures for the notices along the way and the final error. */
export class RunSearch {
  /** What went wrong with each address or peer, as the final error lists it. */
  readonly #failures = new Map<string, string>()
  /** Why each address could not be reached, from which a remedy is chosen. */
  readonly #failedDials = new Map<string, DialFailure>()
  readonly #found = Promise.withResolvers<Genesis>()
  readonly #asked = new Set<PeerId>()
  readonly #retries = new Map<PeerId, NodeJS.Timeout>()
  #patience: NodeJS.Timeout | undefined
  /** Whether a member has said since the last notice that the ticket waits for a leader. */
  #awaitsLeader = false
  #over = false
  #called: PeerId | null = null
  #explainedHome = false
  #isLate = false

  constructor(
    private readonly options: PeerOptions,
    private readonly reporter: Reporter,
  ) {}

  /** Asks a newly connected peer which run it belongs to. */
  greet(mesh: Mesh, peer: PeerId): void {
    if (this.#over || this.#asked.has(peer)) return
    this.#asked.add(peer)
    mesh
      .hello(peer, this.#hello())
      .then((answer) => this.#answered(mesh, peer, answer))
      .catch((error: Error) => this.#askAgain(mesh, peer, error.message))
  }

  /** Forgets a disconnected peer, so that it is asked again if it comes back. */
  lost(peer: PeerId): void {
    this.#asked.delete(peer)
    clearTimeout(this.#retries.get(peer))
  }

  /**
   * Dials the given addresses and waits for an answer.
   *
   * @throws UserError if refused, or after a minute without an answer unless hole punching is under way
   */
  async run(mesh: Mesh, stop: AbortSignal): Promise<Genesis> {
    for (const address of this.options.bootstrap) void this.#call(mesh, address, stop)
    const notices = setInterval(() => this.#notice(mesh), noticeMs)
    this.#waitUntil(mesh, patienceMs)
    const ended = setTimeout(() => {
      this.#isLate = true
      this.#giveUpIfEnded(mesh)
    }, endedMs)
    const away = setTimeout(() => this.#explainHome(true), awayMs)
    const stopped = () => this.#found.reject(new DOMException('stopped', 'AbortError'))
    stop.addEventListener('abort', stopped)
    if (stop.aborted) stopped()
    try {
      return await this.#found.promise
    } finally {
      this.#over = true
      for (const timer of this.#retries.values()) clearTimeout(timer)
      clearInterval(notices)
      clearTimeout(this.#patience)
      clearTimeout(away)
      clearTimeout(ended)
      stop.removeEventListener('abort', stopped)
    }
  }

  #hello(): Hello {
    const { swarm, run, name } = this.options
    return { run, config: swarm === null ? null : comparableRun(swarm.run), name }
  }

  async #call(mesh: Mesh, address: string, stop: AbortSignal): Promise<void> {
    for (let pauseMs = 250; !this.#over && !stop.aborted; pauseMs = Math.min(4_000, 2 * pauseMs)) {
      try {
        this.#called = await this.#dial(mesh, address)
        return this.greet(mesh, this.#called)
      } catch (error) {
        this.#failures.set(address, (error as Error).message)
        this.#failedDials.set(address, diagnosed(error))
        if (error instanceof UserError && error.kind === 'usage') return this.#found.reject(error)
        this.#explainHome(false)
        if (this.#isLate && isByKey(address)) this.#giveUpIfEnded(mesh)
        await Promise.race([
          new Promise((resolve) => setTimeout(resolve, pauseMs)),
          this.#found.promise.catch(() => {}),
        ])
      }
    }
  }

  /** The addresses of one peer fail together. Trying each alone shows its own error, and gives it time of its own. */
  async #dial(mesh: Mesh, address: string): Promise<PeerId> {
    try {
      return await mesh.dial(address)
    } catch (error) {
      const isNetworkError = error instanceof UserError && error.kind === 'network'
      if (this.#over || !isNetworkError || this.options.bootstrap.length === 1 || isByKey(address))
        throw error
      return mesh.dialExactly(address)
    }
  }

  #answered(mesh: Mesh, peer: PeerId, answer: JoinAnswer): void {
    if (answer.otherVersion !== undefined) {
      const { what, remedy } = versionMismatch(answer.otherVersion)
      // A peer that was only discovered, and did not accept this one, may belong to another run.
      if (answer.accepted || peer === this.#called)
        return this.#fail('refused', { what: `cannot join through ${peer}: ${what}`, remedy })
    }
    if (!answer.accepted) {
      if (answer.refusal === 'unconfirmed' && !this.#over) {
        this.#awaitsLeader = true
        this.#patience?.refresh()
      }
      if (answer.later) return this.#askAgain(mesh, peer, answer.reason)
      this.#asked.delete(peer)
      this.#failures.set(peer, answer.reason)
      if (peer !== this.#called) return
      const toReturn =
        answer.refusal === 'used-up' || answer.refusal === 'closed'
          ? 'if this machine has used it, add --resume --out ITS-FOLDER; otherwise '
          : ''
      const remedy =
        this.options.invitation === null && this.options.swarm !== null
          ? "use that run's swarm file, seed and corpus, or start a run of your own"
          : `${toReturn}ask a member of the run for a new ticket, made with \`skein ticket RUN-FOLDER\``
      return this.#fail('refused', { what: `${peer} did not admit this peer: ${answer.reason}`, remedy })
    }
    const genesis = parseGenesis(answer.genesis)
    const id = originOf(genesis, sha256)
    if (this.options.run !== null && id !== this.options.run) {
      this.#failures.set(peer, `it belongs to run ${id}`)
      return
    }
    const { leader, leaderAddresses } = answer
    if (leader !== null) mesh.call(leader, leaderAddresses)
    this.#found.resolve(genesis)
  }

  #askAgain(mesh: Mesh, peer: PeerId, why: string): void {
    this.#failures.set(peer, why)
    if (this.#over) return
    const retry = () => {
      this.#asked.delete(peer)
      this.greet(mesh, peer)
    }
    clearTimeout(this.#retries.get(peer))
    this.#retries.set(peer, setTimeout(retry, askAgainMs))
  }

  /**
   * Explains the cause as soon as no answer can be expected any more.
   *
   * @param late whether silence on another network counts as a failure
   */
  #explainHome(late: boolean): void {
    const { bootstrap } = this.options
    const isLost = (address: string) =>
      this.#failures.has(address) || (late && isOnOtherPrivateNetwork(address))
    if (this.#over || this.#explainedHome || this.#asked.size > 0) return
    const byKey = causeOfFailures(bootstrap, this.#failedDials)
    if (byKey === null && !bootstrap.every(isLost)) return
    // The next attempt at a hole often succeeds.
    if (byKey === causes.noHole) return
    const ended = byKey ?? this.#endedRun()
    const trouble = ended
      ? { ...ended, remedy: byKey?.isHere ? 'trying again' : 'looking for other members' }
      : (this.#noWayOut() ?? this.#homeNetworkProblem())
    if (trouble === null) return
    this.#explainedHome = true
    this.reporter.warn(`${trouble.what}; ${trouble.remedy}`)
  }

  #homeNetworkProblem(): Problem | null {
    return homeNetworkProblem(this.options.bootstrap, this.options.run !== null)
  }

  #noWayOut(): Problem | null {
    const { bootstrap } = this.options
    if (this.#called !== null) return null
    return (bootstrap.some(isByKey) ? causeOfFailures : noWayOutProblem)(bootstrap, this.#failedDials)
  }

  #notice(mesh: Mesh): void {
    if (this.#awaitsLeader) {
      this.#awaitsLeader = false
      return this.reporter.warn(
        'Found the run, and waiting for a leader to confirm the ticket. The run is still starting, or too few of its voters are online.',
      )
    }
    if (this.#asked.size === 0 && mesh.isPunching())
      return this.reporter.warn(
        'Found a machine of the run, and still connecting. One of the two routers randomizes its ports, so this can take a few minutes.',
      )
    const isExplained = (this.#endedRun() ?? this.#noWayOut()) !== null
    this.reporter.warn(`Still looking for the run${isExplained ? '' : this.#tried()}.`)
  }

  /**
   * Explains that the run has ended, if it seems so. Only a ticket shows that there was a run, and the peers of a swarm
   * file may start in any order.
   */
  #endedRun(): Problem | null {
    const { run, swarm, bootstrap } = this.options
    if (run === null || swarm !== null || this.#asked.size > 0 || this.#called !== null) return null
    // The ticket's other addresses may belong to any machine in this home.
    return (bootstrap.some(isByKey) ? causeOfFailures : endedRunProblem)(bootstrap, this.#failedDials)
  }

  /** @param totalMs how long the search will have lasted when this wait is over */
  #waitUntil(mesh: Mesh, totalMs: number): void {
    this.#patience = setTimeout(() => {
      if (mesh.isPunching() && totalMs < punchingMs) this.#waitUntil(mesh, totalMs + patienceMs)
      else this.#giveUp(mesh, totalMs)
    }, patienceMs)
  }

  #giveUpIfEnded(mesh: Mesh): void {
    const ended = this.#endedRun()
    if (ended !== null && ended !== causes.noHole && !mesh.isPunching()) this.#fail('network', ended)
  }

  #giveUp(mesh: Mesh, afterMs: number): void {
    if (this.options.bootstrap.length === 0) return
    const cause = this.#endedRun() ?? this.#noWayOut()
    if (cause !== null) return this.#fail('network', cause)
    if (this.#called !== null) {
      const what = `${this.#called} is connected, but has not admitted this peer within ${afterMs / 1000} s${this.#tried()}`
      return this.#fail('network', { what, remedy: unansweredRemedy })
    }
    const calls = mesh.attempts().map((attempt) => `\n  ${attemptLine(attempt)}`)
    this.#fail('network', {
      what: `no peer of the run answered within ${afterMs / 1000} s${this.#tried()}${calls.join('')}`,
      remedy:
        this.#homeNetworkProblem()?.remedy ??
        'check that a peer of the run is up and that its address has not changed; `skein peer` prints it at startup',
    })
  }

  #fail(kind: 'refused' | 'network', { what, remedy }: Problem): void {
    this.#found.reject(new UserError(kind, what, remedy))
  }

  #tried(): string {
    if (this.#failures.size === 0) return ' (no peer found yet)'
    return `: ${[...this.#failures].map(([who, why]) => `${who}: ${why}`).join('; ')}`
  }
}
