// The engine that a trainer uses. If it fails and cannot recover, it is replaced
// once by another engine. Either way, the interrupted work restarts.
import { UserError } from '../../base/user-error.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import type { Engine } from './engine.js'
import { onCpuWarning } from './names.js'

export class EngineInUse {
  #engine: Engine
  #failure: string | null = null
  #isReleased = false

  /**
   * @param replace opens another engine in place of the failed one
   * @param warn called with a warning about the engine, such as that it was replaced
   */
  constructor(
    engine: Engine,
    private readonly replace: (failed: Engine) => Promise<Engine>,
    private readonly warn: (message: string, now: Engine) => void,
  ) {
    this.#engine = engine
  }

  get name(): string {
    return this.#engine.name
  }

  /**
   * Does some work on the engine. If the engine fails, the work restarts on another one. User errors and
   * aborts do not count as failures of the engine.
   * @param what name of the work, for messages
   * @throws UserError if the second engine fails too, now or later
   */
  async do<Result>(what: string, work: (engine: Engine) => Promise<Result>): Promise<Result> {
    this.#isReleased = false
    this.#engine.listen?.((problem) => this.warnOf(problem))
    try {
      return await work(this.#engine)
    } catch (error) {
      if (error instanceof UserError || error instanceof RoundAborted) throw error
      await this.#replaceEngine(what, asError(error))
      return this.do(what, work)
    }
  }

  warnOf(problem: string): void {
    this.warn(problem, this.#engine)
  }

  /** Frees the engine's GPU, unless it has done no work since the last time. */
  async release(endSessions: () => Promise<void>): Promise<void> {
    if (this.#isReleased || this.#engine.release === undefined) return
    this.#isReleased = true
    await endSessions()
    await this.#engine.release()
  }

  async #replaceEngine(what: string, error: Error): Promise<void> {
    const failed = this.#engine
    const recovery = await failed.recover?.(error)
    if (recovery) {
      this.#engine = recovery.engine
      return this.warn(`${recovery.what}, restarting ${what}`, this.#engine)
    }
    const failure = `the engine ${failed.name} failed: ${error.message.split('\n')[0]}`
    if (this.#failure !== null) throw failedTwice(`${failure}; before that, ${this.#failure}`, error)
    this.#failure = failure
    this.#engine = await this.replace(failed).catch((other: Error) => {
      throw failedTwice(`${failure}; no other engine could replace it: ${other.message}`, error)
    })
    const warning = `${failure}; switched to ${this.#engine.name}, restarting ${what}`
    const remedy =
      'close other programs that use the GPU and start this peer again, or run skein doctor --gpu'
    this.warn(failed.isOnGpu ? onCpuWarning(warning, remedy) : warning, this.#engine)
  }
}

/** Code compiled to WebAssembly may throw values that are not errors. */
const asError = (thrown: unknown): Error => (thrown instanceof Error ? thrown : new Error(String(thrown)))

function failedTwice(message: string, cause: Error): UserError {
  const remedy =
    'choose another engine with --engine, or a smaller model or batch size; if it happens again, please report it'
  return new UserError('engine', message, remedy, { cause })
}
