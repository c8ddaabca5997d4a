// A vector that stays on PyTorch's device. It passes through a file only when this process reads or has changed it.
import { closeSync, constants, openSync, writeSync } from 'node:fs'
import { vectorIn } from '../../../base/node/file-vector.js'
import type { FilePlace, WritableHandle } from '../../../base/vectors.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import type { FileName, TrainerProgram } from '../../external/program.js'

export class DeviceVector implements WritableHandle {
  /** Resolves once the file is up to date; null if only the device is. */
  #written: Promise<unknown> | null = null
  #isChanged = false
  readonly #file: string

  constructor(
    private readonly program: TrainerProgram,
    private readonly name: FileName,
    readonly length: number,
    private readonly ask: (request: object) => Promise<unknown>,
  ) {
    this.#file = program.pathOf(name)
  }

  /** Lets other threads read a pseudo-gradient while this one validates. */
  get place(): FilePlace | undefined {
    return this.#isChanged ? { file: this.#file, position: 0, length: this.length } : undefined
  }

  async read(from: number, to: number): Promise<Float32Array> {
    const { length } = this
    const file = this.#file
    this.#written ??= this.program.reserve(this.name, length).then(() => this.ask({ do: 'write', file }))
    await this.#written
    return vectorIn({ file, position: 0, length }).read(from, to)
  }

  /** Unless the vector was read since the last step, all of it has to be set. */
  set(values: Float32Array, at: number): void {
    const file = openSync(this.#file, constants.O_WRONLY | constants.O_CREAT)
    try {
      const bytes = bytesUnder(values)
      for (let done = 0; done < bytes.length; )
        done += writeSync(file, bytes, done, bytes.length - done, at * values.BYTES_PER_ELEMENT + done)
    } finally {
      closeSync(file)
    }
    this.#written ??= Promise.resolve()
    this.#isChanged = true
  }

  /** Must precede all work of the device with it. */
  async toDevice(): Promise<void> {
    if (this.#isChanged) {
      await this.program.reserve(this.name, this.length)
      await this.ask({ do: 'load', file: this.#file })
    }
    this.#isChanged = false
    this.#written = null
  }
}
