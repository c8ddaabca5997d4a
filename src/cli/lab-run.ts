// Carries out the runs of a sweep in child processes, either with `skein up` or in virtual time.

import { UserError } from '../base/user-error.js'
import type { Run } from '../lab/experiments/run.js'
import type { ExecuteRun, RunFiles } from '../lab/experiments/run-sweep.js'
import { assignment } from '../protocol/swarmfile/assignments.js'
import { isPrivate } from '../protocol/swarmfile/private.js'
import { group } from '../protocol/swarmfile/unvalidated.js'
import { afterRecord } from '../views/state/fold.js'
import { progressOf } from '../views/state/progress.js'
import { type SwarmState, unseenSwarm } from '../views/state/swarm-state.js'
import type { CommandContext } from './context.js'
import type { ChildMessage, Failure, TrialOrder } from './supervisor/child-channel.js'
import {
  type Child,
  type ChildListener,
  type ProcessEnd,
  startChild,
  unexpectedEnd,
} from './supervisor/child-process.js'

export interface LabRunContext {
  readonly engine: string
  readonly device: number | string | null
  readonly verbose: boolean
  readonly hosts?: readonly string[]
  /** Further arguments of `skein up`. */
  readonly forPeers?: readonly string[]
}

/** Called with the progress of a run, if it is known. */
export type OnRunProgress = (run: Run, share: number) => void

/** Every version leaves large vectors behind: collecting a few hundred MB at once is faster than little by little. */
const trialFlags = ['--initial-heap-size=256']

/** Carries out each run as a real swarm, in processes of its own. */
export function realRuns(context: CommandContext, means: LabRunContext, moved: OnRunProgress): ExecuteRun {
  return (run, { file, folder }, stop) => {
    const monitor = new RunMonitor(run, moved)
    const further = [...hostArguments(run, means), ...(means.forPeers ?? [])]
    const command = ['up', '--json', file, '--out', folder, ...further]
    return monitor.until(start(context, means, command, [], monitor), stop)
  }
}

/** Hosts are ready at different times. As in virtual time, all begin together, unless the file says otherwise. */
function hostArguments({ swarm, written }: Run, { hosts }: LabRunContext): readonly string[] {
  if (hosts === undefined) return []
  const waitsForAll = group(written.run).startPeers === undefined && !isPrivate(swarm.run)
  return [
    '--in-lab',
    '--hosts',
    hosts.join(','),
    ...(waitsForAll ? ['--set', assignment('run.startPeers', swarm.peers.length)] : []),
  ]
}

/**
 * Carries out runs in virtual time. Processes are reused for further runs, because their code is compiled by then:
 * short runs take a sixth less time.
 */
export class VirtualRuns {
  readonly #idle = new Set<TrialProcess>()

  constructor(
    private readonly context: CommandContext,
    private readonly means: LabRunContext,
    private readonly moved: OnRunProgress,
  ) {}

  readonly carry: ExecuteRun = async (run, place, stop) => {
    const [process = new TrialProcess(this.context, this.means, this.#idle)] = this.#idle
    this.#idle.delete(process)
    await process.carryOut(place, new RunMonitor(run, this.moved), stop)
    this.#idle.add(process)
  }

  /** Ends the idle processes; busy ones are stopped by the signal of their run. */
  close(): void {
    for (const process of this.#idle) process.end()
  }
}

class TrialProcess {
  readonly #child: Child
  #monitor: RunMonitor | null = null

  /** @param idle the pool of idle processes, from which this one removes itself when it ends */
  constructor(context: CommandContext, means: LabRunContext, idle: Set<TrialProcess>) {
    this.#child = start(context, means, ['trial'], trialFlags, {
      message: (message) => this.#monitor?.message(message),
      ended: (end) => {
        idle.delete(this)
        this.#monitor?.ended(end)
      },
    })
  }

  async carryOut(place: RunFiles, monitor: RunMonitor, stop: AbortSignal): Promise<void> {
    this.#monitor = monitor
    this.#child.tell({ kind: 'trial', ...place } satisfies TrialOrder)
    await monitor.until(this.#child, stop)
    this.#monitor = null
  }

  end(): void {
    this.#child.kill('SIGINT')
  }
}

/** Listens to the messages about one run, until it is complete or has failed. */
class RunMonitor implements ChildListener {
  #state: SwarmState = unseenSwarm()
  #failure: UserError | null = null
  readonly #end = Promise.withResolvers<UserError | null>()

  constructor(
    private readonly run: Run,
    private readonly moved: OnRunProgress,
  ) {}

  /** Waits for the run to complete; the signal stops its process. @throws UserError if the run failed */
  async until(child: Child, stop: AbortSignal): Promise<void> {
    const end = () => child.kill('SIGINT')
    stop.addEventListener('abort', end)
    const error = await this.#end.promise
    stop.removeEventListener('abort', end)
    if (error !== null) throw error
  }

  message(message: ChildMessage): void {
    if (message.kind === 'tried') this.#end.resolve(null)
    if (message.kind === 'failed') this.#failure = errorOf(this.run, message.error)
    if (message.kind !== 'record') return
    this.#state = afterRecord(this.#state, message.record)
    this.moved(this.run, progressOf(this.#state)?.share ?? 0)
  }

  ended(end: ProcessEnd): void {
    const { words } = this.run
    const unexpected = () => unexpectedEnd(`the run ${words}`, end, 'run the command again with --verbose')
    this.#end.resolve(end.code === 0 ? null : (this.#failure ?? unexpected()))
  }
}

function start(
  { script, io }: CommandContext,
  { engine, device, verbose }: LabRunContext,
  command: readonly string[],
  flags: readonly string[],
  listener: ChildListener,
): Child {
  const own = ['--engine', engine, ...(device === null ? [] : ['--device', String(device)])]
  const echo = verbose ? (text: string) => void io.stderr.write(text) : null
  return startChild(script, [...command, ...own], listener, echo, { flags })
}

const errorOf = ({ words }: Run, { kind, message, remedy }: Failure): UserError =>
  new UserError(kind, `the run ${words}: ${message}`, remedy)
