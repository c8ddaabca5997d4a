// `skein bench engine`: measures training steps of every engine
// at every size, alternating with matrix products and PyTorch.

import { isDeepStrictEqual } from 'node:util'
import type * as z from 'zod'
import { UserError } from '../../../base/user-error.js'
import { engineReadySchema, productsReadySchema, torchReadySchema } from '../messages.js'
import { type BenchResult, packageVersion, thisMachine } from '../result.js'
import { engineCommand, productsCommand, providerOf, torchCommand } from './commands.js'
import { type Command, Contestant } from './contestant.js'
import { type EngineRow, failedRow, rowOf, type Subject } from './engine-row.js'
import { parseSize, type Size } from './sizes.js'
import { type Contest, takeTurns } from './turns.js'

export interface EngineBench {
  readonly engines: readonly string[]
  readonly sizes: readonly Size[]
  readonly threads: readonly number[]
  /** Index of one of several GPUs; null for the default. */
  readonly device: number | null
  /** Number of timed steps in a row; null for as many as fit in a few seconds. */
  readonly steps: number | null
  /** Command that runs a Python with PyTorch; null for no comparison. */
  readonly python: string | null
}

/** The size for processes that do not have to run any steps. */
const TINY = parseSize('nano')

/** Follows the progress of the bench. */
export interface Watcher {
  /** An engine will be measured. */
  found(engine: string, reason: string): void
  /** Row `row` of `rows` begins. */
  began(subject: Subject, row: number, rows: number): void
  /** This share of the row is done, in [0, 1], and the rest takes about `leftMs`. */
  progressed(share: number, leftMs: number): void
}

/**
 * Measures rows one after another, each in separate processes. A
 * row that fails contains the reason, and the bench continues.
 * @param signal ends the bench; the result then has the finished rows
 * @throws UserError if an engine or PyTorch is missing, before anything is measured; the signal's reason if
 *   it ends the bench before that check is complete
 */
export async function benchEngines(
  bench: EngineBench,
  watcher: Watcher,
  signal: AbortSignal,
): Promise<BenchResult<EngineRow>> {
  await using idle = new IdleContestants(signal)
  const { subjects, ...versions } = await probeAll(bench, watcher, idle, signal)
  const rows: EngineRow[] = []
  for (const [i, subject] of subjects.entries()) {
    watcher.began(subject, i + 1, subjects.length)
    const row = await measuredRow(subject, bench, versions.onnxruntime !== null, watcher, idle, signal)
    if (row === null) break
    rows.push(row)
  }
  return { bench: 'engine', machine: thisMachine(versions), rows }
}

/**
 * Starts everything once at a small size, so that anything
 * missing is reported before minutes are spent on the rest.
 */
async function probeAll(bench: EngineBench, watcher: Watcher, idle: IdleContestants, signal: AbortSignal) {
  const { engines, sizes, threads, device, python } = bench
  const most = Math.max(...threads)
  const subjects: Subject[] = []
  for (const asked of engines) {
    // For `auto`, the choice of engine depends on the size.
    const found = await idle.probe(engineCommand(asked, sizes[0], most, device), engineReadySchema)
    const { engine, reason } = found
    // `auto` may choose an engine that is also listed by name.
    if (subjects.some((subject) => subject.engine === engine)) continue
    watcher.found(engine, reason)
    // An engine may use fewer threads than it is offered.
    const usable = [...new Set(threads.map((count) => Math.min(count, found.threads)))]
    subjects.push(...sizes.flatMap((size) => usable.map((count) => ({ engine, size, threads: count }))))
  }
  const torches: string[] = []
  const providers = new Set(subjects.map(({ engine }) => providerOf(engine)))
  for (const provider of providers) {
    if (python === null) break
    const command = torchCommand(python, TINY, most, provider, device)
    const { contestant, ready } = await Contestant.start(command, torchReadySchema, signal)
    await contestant.end()
    const { torch, blas, device: on } = ready
    torches.push(`${torch} (${blas}, ${on})`)
  }
  return {
    subjects,
    onnxruntime: await runtimeVersion(idle),
    torch: torches.length === 0 ? null : torches.join('; '),
  }
}

/**
 * Null if ONNX Runtime does not support this platform. Other
 * engines are then measured without its matrix products.
 */
async function runtimeVersion(idle: IdleContestants): Promise<string | null> {
  try {
    await idle.probe(productsCommand('cpu', 1, null), productsReadySchema)
    return packageVersion('onnxruntime-node')
  } catch (error) {
    if (error instanceof UserError) return null
    throw error
  }
}

/** Starts a process, which is ended with its row. */
type Start = (command: Command, ready: z.ZodType) => Promise<Contestant>

/** Measures one row; null if the bench was interrupted. */
async function measuredRow(
  subject: Subject,
  bench: EngineBench,
  withProducts: boolean,
  watcher: Watcher,
  idle: IdleContestants,
  signal: AbortSignal,
): Promise<EngineRow | null> {
  await using started = new AsyncDisposableStack()
  const start: Start = async (command, schema) => {
    const contestant = idle.take(command) ?? (await Contestant.start(command, schema, signal)).contestant
    return started.adopt(contestant, () => contestant.end())
  }
  try {
    const contest = await openContest(subject, bench, withProducts, start)
    await idle[Symbol.asyncDispose]()
    const measurements = await takeTurns(contest, bench.steps, watcher.progressed)
    return rowOf(subject, measurements)
  } catch (error) {
    if (signal.aborted) return null
    if (error instanceof UserError) return failedRow(subject, error.message)
    throw error
  }
}

/** Matrix products run in separate processes, so they don't count towards a step's memory. */
async function openContest(
  { engine, size, threads }: Subject,
  { device, python }: EngineBench,
  withProducts: boolean,
  start: Start,
): Promise<Contest> {
  const provider = providerOf(engine)
  const steps = await start(engineCommand(engine, size, threads, device), engineReadySchema)
  const products = withProducts
    ? await start(productsCommand(provider, threads, device), productsReadySchema)
    : null
  const contest = { engine: { steps, products }, onGpu: provider !== 'cpu' }
  if (python === null) return { ...contest, torch: null }
  const torch = (of: Size) => start(torchCommand(python, of, threads, provider, device), torchReadySchema)
  return { ...contest, torch: { steps: await torch(size), products: await torch(TINY) } }
}

/** Processes that were started to check that they work. The first row reuses those that fit it. */
class IdleContestants implements AsyncDisposable {
  readonly #idle = new Map<Contestant, Command>()

  constructor(private readonly signal: AbortSignal) {}

  /** Starts a process and keeps it. @returns its first message */
  async probe<Ready>(command: Command, schema: z.ZodType<Ready>): Promise<Ready> {
    const { contestant, ready } = await Contestant.start(command, schema, this.signal)
    this.#idle.set(contestant, command)
    return ready
  }

  /** Returns a process with this command, if there is one. The caller has to end it. */
  take(command: Command): Contestant | undefined {
    for (const [contestant, started] of this.#idle) {
      if (!isDeepStrictEqual(started, command)) continue
      this.#idle.delete(contestant)
      return contestant
    }
    return undefined
  }

  /** Ends the processes that were not taken. */
  async [Symbol.asyncDispose](): Promise<void> {
    const left = [...this.#idle.keys()]
    this.#idle.clear()
    await Promise.all(left.map((contestant) => contestant.end()))
  }
}
