// The main thread's side of the trainer, which forwards every call to the training thread.

import { copiedVector, copyInSlices, sliceBytes } from '../../../base/node/copying.js'
import { vectorIn } from '../../../base/node/file-vector.js'
import { ServiceThread } from '../../../base/node/thread-calls.js'
import { deserializeError, type SerializedError } from '../../../base/serialized-error.js'
import type { TokenArray } from '../../../base/tokens.js'
import { UserError } from '../../../base/user-error.js'
import { copyOf, isHandle, type JobThread, type Vector, whileKept } from '../../../base/vectors.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { MeetingReply, MeetingRequest } from '../../../protocol/ports/group.js'
import {
  type BatchProgress,
  type BatchRequest,
  type EngineInfo,
  type Evaluation,
  type GenerationRequest,
  type InnerState,
  type ModelTrainer,
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type Trainer,
  type TrainerSetup,
} from '../../../protocol/ports/trainer.js'
import {
  CLOSING,
  type InnerOf,
  type KeptName,
  type Passed,
  type Replacement,
  type Returned,
  type ThreadSetup,
  type TrainingProgress,
  type TrainingService,
} from './calls.js'
import { answerTo, type StepAnswer, type StepRequest } from './requests.js'

/** The thread's program. */
const program = new URL('./thread.js', import.meta.url)

/** How long an exiting process waits for a training thread to finish its step. */
const EXIT_WAIT_MS = 60_000

const running = new Set<ThreadTrainer>()

// `process.exit` and uncaught errors terminate all threads, and ONNX Runtime aborts the process if that happens during a pass.
process.on('exit', () => {
  for (const trainer of running) trainer.closeAndBlock()
})

/**
 * Starts a training thread.
 * @param warn called if the engine fails and is replaced
 * @param entry the thread's program; a parameter so that tests can run one that dies
 * @throws UserError if the engine is not available or the model's sizes do not fit together
 */
export async function openTrainer(
  setup: TrainerSetup,
  warn: (message: string) => void,
  entry: URL = program,
): Promise<ModelTrainer> {
  const trainer = new ThreadTrainer(setup, warn, entry)
  try {
    await trainer.opened
    return trainer
  } catch (error) {
    await trainer.close()
    throw error
  }
}

class ThreadTrainer implements ModelTrainer {
  /** Known once `opened` has resolved. */
  info!: EngineInfo
  readonly opened: Promise<void>
  readonly #thread: ServiceThread<TrainingService, TrainingProgress>
  readonly #aborted = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT))
  readonly #ended = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  /** The parameters at the start of the current round, which its result then overwrites. */
  readonly #theta = new SharedMemory()
  #rounds = 0
  /** Those of the round which the thread is taking. */
  #team: Pick<Round, 'average' | 'group'> = {}
  /** The id of the latest round, until it is answered. */
  #running: number | null = null
  /** Resolves once the thread has answered the latest round and no longer uses its memory. */
  #over: Promise<unknown> = Promise.resolve()

  constructor(setup: TrainerSetup, warn: (message: string) => void, entry: URL) {
    const { stream, ...tokens } = setup.tokens
    const workerData: ThreadSetup = {
      setup: { ...setup, tokens },
      blockTokens: stream?.blockTokens,
      aborted: this.#aborted,
      ended: this.#ended,
    }
    const onNotice = async (notice: Replacement | StepRequest) => {
      if ('id' in notice) {
        const result =
          'block' in notice
            ? stream!.tokensOf(notice.shard, notice.block)
            : 'outcome' in notice
              ? this.#team.group!.judge(notice.outcome)
              : this.#team.average!({ ...notice.gradient, values: this.#kept('averaged', null) })
        return this.#thread.notify(await answerTo(notice, result))
      }
      this.info = notice.info
      warn(notice.warning)
    }
    this.#thread = new ServiceThread(entry, { workerData, died, deserialize, onNotice, isNative: true })
    running.add(this)
    void this.#thread.exited.then(() => running.delete(this))
    this.opened = this.#thread.call('info', []).then((info) => {
      this.info = info
    })
  }

  initial(): Promise<Float32Array> {
    return this.#thread.callInTurn('initial', async () => [])
  }

  calibrate(theta?: Float32Array): Promise<number> {
    return this.#thread.callInTurn('calibrate', async (transfer) => [
      theta && (await transferable(theta, transfer)),
    ])
  }

  prepareReplay(
    onShare: (done: number) => void,
    given?: readonly ReplaySample[],
  ): Promise<readonly ReplaySample[]> {
    const id = ++this.#rounds
    return this.#thread.callInTurn('prepareReplay', async () => [id, given], onShare)
  }

  async train(
    { theta, average, group, ...rest }: Round,
    onStep: (report: StepProgress) => void,
  ): Promise<RoundResult> {
    if (this.#running !== null && !this.#isAborted(this.#running) && !this.#thread.hasEnded)
      throw new Error('a round is already running: abort it or wait for it')
    const id = ++this.#rounds
    const round = { ...rest, isShared: average !== undefined, firstTurn: group?.first }
    const earlier = this.#over
    const answer = whileKept(theta, () =>
      this.#thread.callInTurn(
        'train',
        async (transfer) => {
          await earlier
          this.#team = { average, group }
          return [
            { ...round, theta: await (isHandle(theta) ? passed(theta, transfer) : this.#theta.of(theta)) },
            id,
          ]
        },
        (step) => {
          if (!this.#isAborted(id)) onStep(step)
        },
      ),
    )
    this.#running = id
    this.#over = answer.catch(() => {})
    try {
      const result = await answer
      // The round finished before the thread noticed the abort.
      if (this.#isAborted(id)) throw new RoundAborted('aborted as the round finished')
      return {
        ...result,
        gradient: this.#kept('gradient', result.gradient),
        inner: this.#innerOf(result.inner),
      }
    } finally {
      if (this.#running === id) this.#running = null
    }
  }

  abort(): void {
    if (this.#running !== null && !this.#thread.hasEnded) this.#stop(this.#running)
  }

  meet(request: MeetingRequest): Promise<MeetingReply> {
    return this.#thread.callInTurn('meet', async () => [request])
  }

  cutShort(): void {
    Atomics.store(this.#aborted, 1, this.#rounds)
  }

  async releaseGpu(): Promise<void> {
    if (this.#thread.isIdle) await this.#thread.call('releaseGpu', [])
  }

  restore({ m, v, updates }: InnerState<Vector>): Promise<void> {
    return this.#thread.callInTurn('restore', async (transfer) => [
      { m: await passed(m, transfer), v: await passed(v, transfer), updates },
    ])
  }

  async inner(): Promise<InnerState<Vector>> {
    const { inner } = await this.#thread.callInTurn('inner', async () => [])
    return this.#innerOf(inner)
  }

  evaluate(theta: Vector, batches: number, onShare?: (done: number) => void): Promise<Evaluation> {
    return this.#infer('evaluate', theta, batches, onShare)
  }

  predict(theta: Vector, texts: readonly TokenArray[]): Promise<number[][]> {
    return this.#infer('predict', theta, texts)
  }

  generate(theta: Vector, order: GenerationRequest, onToken?: (token: number) => void): Promise<number[]> {
    return this.#infer('generate', theta, order, onToken)
  }

  generateAll(
    theta: Vector,
    request: BatchRequest,
    onProgress: (progress: BatchProgress) => void,
  ): Promise<void> {
    return this.#infer('generateAll', theta, request, onProgress)
  }

  /** Ends the thread after the current step. */
  close(): Promise<void> {
    this.#stop(CLOSING)
    return this.#thread.close(new RoundAborted('the trainer was closed'))
  }

  /** Like `close`, for a process that is exiting and cannot await anything. */
  closeAndBlock(): void {
    void this.close()
    Atomics.wait(this.#ended, 0, 0, EXIT_WAIT_MS)
  }

  /** Calls a method that reads theta, and keeps theta until it has answered. */
  #infer<Name extends 'evaluate' | 'predict' | 'generate' | 'generateAll'>(
    name: Name,
    theta: Vector,
    given: Parameters<TrainingService[Name]>[1],
    onProgress?: (progress: TrainingProgress[Name & keyof TrainingProgress]) => void,
  ) {
    const prepare = async (transfer: ArrayBuffer[]) => [await passed(theta, transfer), given] as never
    return whileKept(theta, () => this.#thread.callInTurn(name, prepare, onProgress))
  }

  #innerOf({ m, v, updates }: InnerOf<Returned>): InnerState<Vector> {
    return { m: this.#kept('m', m), v: this.#kept('v', v), updates }
  }

  #kept(name: KeptName, values: Returned): Vector {
    const read = (from: number, to: number) => this.#thread.call('slice', [name, from, to])
    const thread: JobThread = (job, args, transfer) => this.#thread.callAtOnce('job', [job, args], transfer)
    if (values === null) return { length: this.info.parameters, read, holder: { name, thread } }
    return isHandle(values) ? vectorIn(values) : values
  }

  #isAborted(round: number): boolean {
    return Atomics.load(this.#aborted, 0) === round
  }

  #stop(what: number): void {
    Atomics.store(this.#aborted, 0, what)
    Atomics.notify(this.#aborted, 0)
    this.#thread.notify(null satisfies StepAnswer)
  }
}

function died(why: string, cause?: Error, exitCode?: number): UserError {
  return new UserError(
    'engine',
    `the training thread died: ${exitCode === undefined ? why : `exit code ${exitCode}`}`,
    'start the peer again with --resume; if it ran out of memory, choose a smaller model or batch size',
    { cause },
  )
}

/** The error of a call that failed. Unexpected ones get a remedy too. */
function deserialize(serialized: SerializedError): Error {
  const { message, stack, fields } = serialized
  if (fields.name === 'RoundAborted') return new RoundAborted(message)
  const error = deserializeError(serialized)
  // No other engine helps with a full disk.
  if (error instanceof UserError || fields.code === 'ENOSPC' || fields.code === 'EDQUOT') return error
  return new UserError(
    'engine',
    `the training thread failed: ${message}`,
    'try another engine with --engine; if it happens again, report it with the stack trace',
    { cause: stack },
  )
}

/**
 * Copies values for a message that transfers them. They must not change before the promise resolves.
 *
 * @param transfer receives the buffer to transfer; small arrays are simply copied with the message
 */
async function transferable(values: Float32Array, transfer: ArrayBuffer[]): Promise<Float32Array> {
  if (values.byteLength <= sliceBytes) return values
  const copy = await copiedVector(values)
  transfer.push(copy.buffer)
  return copy
}

/** Like `transferable`, but the other thread reads a vector in a file by itself. */
async function passed(vector: Vector, transfer: ArrayBuffer[]): Promise<Passed> {
  if (!isHandle(vector)) return transferable(vector, transfer)
  if (vector.place !== undefined) return vector.place
  const copy = await copyOf(vector)
  transfer.push(copy.buffer)
  return copy
}

/** Memory shared by both threads. Successive calls reuse it, because the garbage collector would free it late. */
class SharedMemory {
  #memory: Float32Array = new Float32Array()

  /**
   * Copies values to the shared memory; small arrays are left
   * for the message to copy. They must not change meanwhile.
   */
  async of(values: Float32Array): Promise<Float32Array> {
    if (values.byteLength <= sliceBytes || values.buffer instanceof SharedArrayBuffer) return values
    if (this.#memory.length !== values.length)
      this.#memory = new Float32Array(new SharedArrayBuffer(values.byteLength))
    await copyInSlices(values, this.#memory)
    return this.#memory
  }
}

/** Anything that can take the place of `openTrainer` in a peer. */
export type OpenTrainer = (...args: Parameters<typeof openTrainer>) => Promise<Trainer>
