// Runs a peer in this process: for `peer` and `join`, and in the processes that other commands start.

import { UserError } from '../../base/user-error.js'
import { allStop, type PeerOptions, type PeerOutcome } from '../../peer/options/peer-options.js'
import { onStopRequest } from '../../peer/status/stop-requests.js'
import { discardUnstarted } from '../../peer/store/run-folder.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { listVersions, namesIn } from '../../peer/store/versioned-files.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { when } from '../../views/format/clock.js'
import { unseenSwarm } from '../../views/state/swarm-state.js'
import { diagnosticLog } from '../../views/terminal/diagnostics.js'
import type { CommandContext, ExitCode } from '../context.js'
import { adviceOn } from '../supervisor/advice.js'
import { type ChildMessage, failedMessage } from '../supervisor/child-channel.js'
import { Display } from '../supervisor/display.js'
import { ASKED_TO_STOP, INTERRUPTED, onInterrupt, STOPPING } from '../supervisor/interrupts.js'
import { linkNote, openPage } from '../supervisor/live-page.js'
import { withPreviousEvents } from '../supervisor/previous-events.js'
import { CUT_SHORT, ShutdownTimeout } from '../supervisor/shutdown-timeout.js'
import type { ViewOptions } from './peer-plan.js'

export interface PeerRunOptions {
  readonly peer: PeerOptions
  readonly view: ViewOptions
  /** Returns the command line that resumes this peer; called after it has stopped. */
  readonly toResume: () => string
  /** Called when the peer has entered its run. */
  readonly entered?: () => void
}

/** Runs a peer until it ends, and displays its progress. */
export async function runAndShow(context: CommandContext, options: PeerRunOptions): Promise<ExitCode> {
  const { peer, view, toResume, entered } = options
  const { verbose, name, folder } = peer
  // A peer that does not found its run may be given a folder with other files.
  const hasOwnFolder = !peer.resume && (await namesIn(folder)).length === 0
  const runPeer = await context.loadPeer()
  const unseen = unseenSwarm(peer.swarm?.peers ?? [])
  const state = peer.resume ? await withPreviousEvents(unseen, folder) : unseen
  const { resume, link, listen, int8 } = peer
  const warmStart = peer.swarm?.run.warmStart
  const page = await openPage(
    context.io,
    { ...view, resume, link, listen, warmStart, int8: int8 ?? undefined },
    folder,
  )
  const followed = view.follow ? [name] : []
  const display = await Display.open(context.io, { json: view.json, verbose, followed }, folder, state, page)
  const log = diagnosticLog(name, verbose ? 'debug' : 'silent')
  const stop = stopSignal({
    interrupted: () => display.note(STOPPING),
    quitting: (hasStateToSave) => {
      if (hasStateToSave) display.note(`ending peer ${name} at once; ${CUT_SHORT}`)
      if (hasOwnFolder) discardUnstarted(folder)
      display.summarize([toResume()])
    },
  })
  const unwatch = onStopRequest(folder, [name], () => {
    display.note(ASKED_TO_STOP)
    stop.abort()
  })
  context.io.whenClosed(() => {
    display.silence()
    stop.abort()
  })
  if (peer.swarm === null && peer.until !== null)
    display.note(
      `this machine leaves ${when(Date.parse(peer.until), Date.now())}, unless the run ends sooner`,
    )
  try {
    const outcome = await runPeer(
      peer,
      (record) => {
        log(record)
        stop.heard(record)
        if (record.type === 'run-started') entered?.()
        display.record(record)
        const advice = adviceOn(record, { folder, local: [name], isJoiner: peer.swarm === null, toResume })
        if (advice !== null) display.note(advice)
        const link = record.type === 'listening' ? linkNote(page, record) : null
        if (link !== null) display.note(link)
      },
      stop.signal,
    )
    // A peer that resumes a finished run writes no checkpoint, but has one.
    const hasModel = display.hasCheckpoint || (await listVersions(runPaths(folder).checkpoints)).length > 0
    // A machine that stays comes back by itself.
    const next = peer.checkedStage === undefined ? [toResume()] : []
    if (outcome.kind === 'stopped') display.summarize(next, outcome.isOnTime && ownTimeIsUp)
    else display.summarize(hasModel ? display.afterRun : [], { ended: outcome.reason })
    return exitCode(outcome)
  } catch (error) {
    display.close(error as Error)
    if (hasOwnFolder && peer.founder) discardUnstarted(folder)
    throw error
  } finally {
    display.close()
    unwatch()
    stop.done()
  }
}

/** Runs a peer without a display. Its records, and then its outcome or its error, go to `send`. */
export async function runSupervised(
  context: CommandContext,
  prepare: () => Promise<PeerOptions>,
  stop: StopSignal,
  send: (message: ChildMessage) => Promise<void>,
): Promise<ExitCode> {
  try {
    const [runPeer, peer] = await Promise.all([context.loadPeer(), prepare()])
    const log = diagnosticLog(peer.name, peer.verbose ? 'debug' : 'silent')
    const watch = (record: EventRecord) => {
      log(record)
      stop.heard(record)
      void send({ kind: 'record', record })
    }
    const outcome = await runPeer(peer, watch, stop.signal)
    await send({ kind: 'outcome', outcome })
    return exitCode(outcome)
  } catch (error) {
    if (error instanceof UserError) await send(failedMessage(error))
    throw error
  } finally {
    stop.done()
  }
}

const ownTimeIsUp = { left: "this machine's time is up, and it has left the run" }

const exitCode = (outcome: PeerOutcome): ExitCode =>
  outcome.kind === 'finished' || outcome.isOnTime ? 0 : INTERRUPTED

interface StopSignal {
  readonly signal: AbortSignal
  /** @param reason as defined by `RunPeer` */
  abort(reason?: DOMException): void
  /** The records tell how long stopping may take, and whether another machine has stopped the run. */
  heard(record: EventRecord): void
  /** Stops listening for signals. */
  done(): void
}

/** Tells the user how stopping goes. */
interface StopListener {
  /** Called on the first Ctrl-C. */
  interrupted(): void
  /** Called before the process is ended by force. */
  quitting(hasStateToSave: boolean): void
}

/**
 * Aborts on the first Ctrl-C; ends the process on the second, or if it hangs.
 *
 * @param user absent in a forked process, for which a second signal means nothing: its parent and a service
 * manager may both ask it to stop
 */
export function stopSignal(user?: StopListener): StopSignal {
  const controller = new AbortController()
  const timeout = new ShutdownTimeout()
  const endNow = () => {
    user?.quitting(timeout.hasStateToSave)
    // Ends the process by the signal itself: a normal exit would wait for the current training step.
    process.removeAllListeners('SIGINT')
    process.kill(process.pid, 'SIGINT')
  }
  const abort = (reason?: DOMException) => {
    if (controller.signal.aborted) return
    controller.abort(reason)
    setTimeout(endNow, timeout.ms).unref()
  }
  const done = onInterrupt((times) => {
    if (times > 1 && user !== undefined) return endNow()
    user?.interrupted()
    abort()
  })
  const heard = (record: EventRecord) => {
    timeout.heard(record)
    if (record.type === 'run-stopped') abort(allStop)
  }
  return { signal: controller.signal, abort, heard, done }
}
