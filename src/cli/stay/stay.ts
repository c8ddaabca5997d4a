// `skein join --stay`: waits for the founder's runs, and takes part in each one that fits this machine.

import { setTimeout as sleep } from 'node:timers/promises'
import { gigabytes } from '../../base/gigabytes.js'
import type { RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { askGroup, type OfferedRun } from '../../peer/group/ask-group.js'
import { asTrainedWithin, needsOf, reasonToSkip } from '../../peer/group/fit.js'
import { diskRoom, dropDownloads, shrinkTo } from '../../peer/group/member-folder.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { loadChain } from '../../peer/join/stored-membership.js'
import { alarmAt } from '../../peer/options/alarm.js'
import { requestedEnd } from '../../peer/options/deadline.js'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { isWithinHours } from '../../peer/options/times.js'
import { usableMemory } from '../../peer/preflight/least-memory.js'
import { archiveStage, restoreStage } from '../../peer/stages/stage-archive.js'
import { lastEnd, readStatus } from '../../peer/status/last-status.js'
import { internetFor, internetNotice } from '../../peer/status/reachability.js'
import { onRequest } from '../../peer/status/stop-requests.js'
import { lockFolder, lockPeer } from '../../peer/store/folder-lock.js'
import { keepPrivate } from '../../peer/store/run-folder.js'
import { groupPaths, type PeerPaths, peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { Role } from '../../protocol/core/ledger/entries.js'
import { type Genesis, runIdOf } from '../../protocol/swarmfile/genesis.js'
import { compareStages, stageOf } from '../../protocol/swarmfile/stages.js'
import { covers, GROUP } from '../../protocol/wire/certificates.js'
import { cleanLines } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { joiningPeer } from '../launch/peer-plan.js'
import { saveOptions } from '../launch/saved-options.js'
import type { RunOptions } from '../options/run-options.js'
import type { Target } from '../options/targets.js'
import { INTERRUPTED, onInterrupt } from '../supervisor/interrupts.js'
import { type PeerProcess, startPeerProcess } from './peer-process.js'
import type { StayOptions } from './stay-options.js'

export interface Stay {
  readonly options: RunOptions & StayOptions & { readonly role: Role }
  readonly shared: Pick<PeerOptions, 'psk' | 'maxMemory'>
  readonly folder: string
  readonly name: string
  readonly origin: RunId
  readonly collectGarbage: () => void
  readonly place: Omit<Target, 'name'>
}

/** One run often follows another at once, so the pauses between questions start short, and grow by this each time. */
const ASK_STEP_MS = 1_000
const ASK_EVERY_MS = 30_000
/** A run that has failed here is tried again after this time, which doubles with each failure. */
const RETRY_MS = 60_000
/** How often the limits are checked during a run. */
const WATCH_MS = 5_000
/** Far longer than an election or a restart takes. After that, a peer without a leader only keeps its machine awake. */
const DESERTED_MS = 5 * 60_000

/** Runs until the machine's owner ends it. @throws UserError if the founder refuses this machine */
export async function stay(context: CommandContext, request: Stay): Promise<ExitCode> {
  const { folder, name, origin, options, place } = request
  const [paths, own] = [groupPaths(folder), peerPaths(folder, name)]
  const lock = await lockFolder(paths.lock, ({ pid, where }) => ({
    message: `this machine already stays for these runs, as process ${pid}${where}`,
    remedy: `to change its options, end it first with ${commandLine(['stop', folder])}`,
  }))
  keepPrivate(folder)
  const owner = new AbortController()
  const end = requestedEnd(options, Date.now())
  const alarm = alarmAt(end === null ? Number.POSITIVE_INFINITY : Date.parse(end))
  const cleanups = [
    onInterrupt(() => owner.abort()),
    onRequest(paths.stop, () => owner.abort()),
    alarm.cancel,
  ]
  context.io.whenClosed(() => owner.abort())
  try {
    // The peer may be running without --stay.
    await (await lockPeer(own.lock, name)).release()
    saveOptions(own.given, { ...options, bootstrap: place.addresses, origin })
    await new Helper(context, request, AbortSignal.any([owner.signal, alarm.signal, lock.lost])).run()
    lock.lost.throwIfAborted()
    return owner.signal.aborted ? INTERRUPTED : 0
  } finally {
    for (const cleanup of cleanups) cleanup()
    await lock.release()
  }
}

const titleOf = (genesis: Genesis): string => `${genesis.name} (stage ${stageOf(genesis)})`

/** Ends early if the signal is aborted. */
const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => {})

class Helper {
  readonly #paths: PeerPaths
  readonly #maxDisk: number
  /** The latest run that was skipped or has failed, and when to look at it again. */
  #postponed = { run: '', failures: 0, untilMs: 0 }
  /** After a restart or a break, an unfinished run is resumed even if nobody answers: the others may be waiting too. */
  #mayResumeAlone = true
  #lastTopic = ''

  constructor(
    private readonly context: CommandContext,
    private readonly request: Stay,
    private readonly stop: AbortSignal,
  ) {
    this.#paths = peerPaths(request.folder, request.name)
    this.#maxDisk = 1e9 * (request.options.maxDisk ?? Number.POSITIVE_INFINITY)
  }

  async run(): Promise<void> {
    const { folder, place } = this.request
    const chains = [place.invitation?.chain, await loadChain(this.#paths.membership)]
    const what = chains.some((chain) => chain && covers(chain, GROUP))
      ? 'every run that the founder offers'
      : 'this run and its later stages (later runs need a group ticket)'
    this.#say(`this machine helps with ${what}, until Ctrl-C or: ${commandLine(['stop', folder])}`)
    const internet = internetFor(place.addresses)
    if (internet !== undefined) this.#say(internetNotice(internet))
    let pauseMs = 0
    while (!this.stop.aborted) {
      const hasHelped = await this.#helpOnce()
      pauseMs = hasHelped ? ASK_STEP_MS : Math.min(ASK_EVERY_MS, pauseMs + ASK_STEP_MS)
      this.request.collectGarbage()
      await pause(pauseMs, this.stop)
    }
  }

  /** Takes part in the current run, if there is one for this machine. */
  async #helpOnce(): Promise<boolean> {
    const { folder, options, shared } = this.request
    await restoreStage(folder)
    const kept = await loadGenesis(runPaths(folder).genesis)
    const offered = await this.#findRun(kept)
    if (offered === null || this.stop.aborted) return false
    const { genesis } = offered
    const run = runIdOf(genesis, sha256)
    if (this.#postponed.run !== run) this.#postponed = { run, failures: 0, untilMs: 0 }
    if (Date.now() < this.#postponed.untilMs) return false
    const room = { memory: usableMemory(shared.maxMemory), disk: await diskRoom(folder, this.#maxDisk) }
    const asTrained = asTrainedWithin(genesis, options.role, room, options.int8)
    const reason = reasonToSkip(asTrained, options.role, room)
    if (reason !== null) {
      this.#say(`skipping ${titleOf(genesis)}, because ${reason}`, `skipping ${run}`)
      return false
    }
    if (kept === null || compareStages(genesis, kept) > 0) {
      if (kept !== null) await archiveStage(folder, kept)
      if (this.#postponed.failures === 0) await dropDownloads(folder, kept, genesis)
      const { disk } = needsOf(asTrained, options.role)
      await shrinkTo(folder, room.disk - disk, this.#maxDisk - disk)
    }
    const int8 = asTrained.allowsInt8 === genesis.allowsInt8 ? options.int8 : 'off'
    if (int8 !== options.int8)
      this.#say(
        'int8 is off for the next run, because its matrices exceed the disk space that this machine offers',
      )
    await this.#takePart(offered, run, int8)
    return true
  }

  /** Null if there is nothing to do now; the user is told why. */
  async #findRun(kept: Genesis | null): Promise<OfferedRun | null> {
    const { origin, place, shared, options } = this.request
    // Also outside its hours, so that the machine becomes a member before its ticket expires.
    const { run, problem } = await askGroup(
      { ...place, paths: this.#paths, origin, psk: shared.psk },
      this.stop,
    )
    if (!this.#isWithinHours()) {
      this.#mayResumeAlone = true
      this.#say(`waiting, as this machine trains only during ${options.hours}`)
      return null
    }
    const mayResumeAlone = this.#mayResumeAlone && problem === undefined
    this.#mayResumeAlone = false
    const order = run === undefined ? -1 : kept === null ? 1 : compareStages(run.genesis, kept)
    const isUnfinished = kept !== null && lastEnd(this.#paths.status, runIdOf(kept, sha256)) === undefined
    if (run?.state === 'running' && order >= 0) return run
    // A finished run that starts again may only be showing its result.
    if (run?.state === 'starting' && (order > 0 || (order === 0 && isUnfinished))) return run
    if (run === undefined && isUnfinished && mayResumeAlone)
      return { genesis: kept, state: 'starting', addresses: place.addresses }
    this.#say(
      problem ??
        (kept === null && run === undefined
          ? 'waiting for a run; if one is going on now, `skein doctor TICKET` shows why nobody answers'
          : "waiting for the founder's next run; this machine may sleep meanwhile"),
    )
    return null
  }

  async #takePart({ genesis, addresses }: OfferedRun, stage: RunId, int8?: 'auto' | 'off'): Promise<void> {
    const { options, folder, name, origin, place } = this.request
    const joining = joiningPeer({ ...options, int8, resume: true }, { ...place, run: origin, addresses })
    this.#lastTopic = ''
    this.#say(`joining ${titleOf(genesis)}`)
    const peer = startPeerProcess(
      this.context,
      { ...joining, name, folder, until: null, checkedStage: stage },
      options,
    )
    const reason = await this.#watch(peer).finally(peer.stop)
    const failure = await peer.ended
    if (reason !== null) this.#say(`left ${titleOf(genesis)}, because ${reason}`)
    else if (failure !== null) {
      const waitMs = RETRY_MS * 2 ** this.#postponed.failures++
      this.#postponed.untilMs = Date.now() + waitMs
      this.#say(
        `skipping ${titleOf(genesis)} for ${waitMs / 60_000} min, because it failed here (${failure})`,
      )
    }
  }

  /** Resolves with the reason why the peer has to leave its run, or with null if it or this command ends anyway. */
  async #watch({ pid, ended }: PeerProcess): Promise<string | null> {
    const { folder, options } = this.request
    const exited = new AbortController()
    void Promise.allSettled([ended]).then(() => exited.abort())
    const over = AbortSignal.any([this.stop, exited.signal])
    for (let idleMs = 0; idleMs < DESERTED_MS;) {
      await pause(WATCH_MS, over)
      if (over.aborted) return null
      if (!this.#isWithinHours()) return "this machine's hours are over"
      if (options.maxDisk !== undefined && !(await shrinkTo(folder, this.#maxDisk))) {
        this.#postponed.untilMs = Number.POSITIVE_INFINITY
        return `it takes more than the ${gigabytes(this.#maxDisk)} of --max-disk`
      }
      const status = readStatus(this.#paths.status)
      const isIdle =
        status !== null &&
        status.pid === pid &&
        status.leader === null &&
        !['apart', 'paused'].includes(status.phase)
      // A holder is there to be found.
      idleMs = isIdle && options.role !== 'holder' ? idleMs + WATCH_MS : 0
    }
    return `it has had no leader for ${DESERTED_MS / 60_000} minutes`
  }

  #isWithinHours(): boolean {
    const { hours } = this.request.options
    return hours === undefined || isWithinHours(hours, Date.now())
  }

  /** Says nothing twice in a row. With --json, standard output is reserved for records. */
  #say(text: string, topic = text): void {
    if (topic === this.#lastTopic || this.stop.aborted) return
    this.#lastTopic = topic
    const { stdout, stderr } = this.context.io
    const out = this.request.options.json ? stderr : stdout
    out.write(`${cleanLines(text)}\n`)
  }
}
