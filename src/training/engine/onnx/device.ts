// What all engines of a thread have on a GPU. A session copies its constants there, so each program would have a base
// of its own. With WebGPU, the base is therefore uploaded once, and is an input of every program. With CUDA, the
// binding for Node keeps no tensor on the device, so only one program with a base has a session at a time.
import { open } from 'node:fs/promises'
import type { Tensor } from 'onnxruntime-node'
import { bytesOf, type Graph, GraphBuilder } from '../trace/graph.js'
import { type Stored, storedAsInputs, storedOf } from '../trace/stored.js'
import { compileLater, loadRuntime, type Program, type Provider } from './runtime.js'

type Open = () => Promise<Program>

const devices = new Map<string, Device>()
/** The last program that ran with a base among its constants. A tab's two providers share the page's memory. */
let holder: { readonly device: Device; readonly program: Open } | undefined

export function deviceOf(provider: Provider, index: number): Device {
  return devices.getOrInsertComputed(`${provider} ${index}`, () => new Device(provider, index))
}

export class Device {
  readonly #sessions = new Map<Open, Program>()
  /** Outputs that stayed on the device. */
  readonly #results = new Set<Tensor>()
  /** The tensors of one file, by their place in it. */
  readonly #base = { path: '', words: new Map<string, Tensor>() }
  #copy: Open | undefined
  /** Why the state of running sessions was lost. */
  #failure: unknown
  #queue: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly provider: Provider,
    private readonly index: number,
  ) {}

  /**
   * Makes a program whose session is created on demand, and again after it has been released.
   * @param resident the outputs that stay on the device, if they can
   */
  program(graph: Graph, resident: readonly string[]): Program {
    const stored = storedOf(graph)
    const [first] = stored.values()
    // A tab's base is a blob, which only its runtime reads.
    const isFed = this.provider === 'webgpu' && !first?.source.path.startsWith('blob:')
    const own = this.#later(isFed ? storedAsInputs(graph) : graph, resident)
    return {
      run: (feeds, fetches) =>
        this.#inTurn(async () => {
          if (Object.values(feeds).some(isFreed)) throw this.#failure ?? new Error('the session has ended')
          if (!isFed && stored.size > 0) await this.#handBaseTo(own)
          return this.#run(own, { ...feeds, ...(isFed && (await this.#uploaded(stored))) }, fetches)
        }),
      dispose: () => this.#inTurn(() => this.#close(own)),
    }
  }

  /** Frees everything, including the state of sessions that have not ended. Engines stay usable. */
  release(): Promise<void> {
    return this.#inTurn(() => this.#release())
  }

  /** Queues work on the device. Training and inference may overlap, and must not free each other's memory. */
  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#queue.then(work)
    this.#queue = done.catch(() => {})
    return done
  }

  #later(graph: Graph, resident: readonly string[]): Open {
    const { provider, index: device } = this
    const onDevice = provider === 'webgpu' && resident.length > 0 && resident
    return compileLater(graph, { provider, device, threads: 1, onDevice })
  }

  async #run(program: Open, ...given: Parameters<Program['run']>): ReturnType<Program['run']> {
    try {
      if (!this.#sessions.has(program)) this.#sessions.set(program, await program())
      const outputs = await this.#sessions.get(program)!.run(...given)
      for (const tensor of this.#results) if (isFreed(tensor)) this.#results.delete(tensor)
      for (const tensor of Object.values(outputs))
        if (tensor.location === 'gpu-buffer') this.#results.add(tensor)
      return outputs
    } catch (error) {
      // WebGPU caches even buffers that it failed to allocate, until its last session ends. CUDA's keep their arenas.
      await this.#release()
      this.#failure = error
      throw error
    }
  }

  async #close(program: Open): Promise<void> {
    const session = this.#sessions.get(program)
    this.#sessions.delete(program)
    await session?.dispose()
  }

  async #release(): Promise<void> {
    for (const tensor of this.#results) tensor.dispose()
    this.#results.clear()
    this.#base.words.clear()
    for (const program of this.#sessions.keys()) await this.#close(program)
  }

  async #handBaseTo(program: Open): Promise<void> {
    if (holder !== undefined && holder.program !== program) await holder.device.#close(holder.program)
    holder = { device: this, program }
  }

  async #uploaded(stored: ReadonlyMap<string, Stored>): Promise<Record<string, Tensor>> {
    const { Tensor } = await loadRuntime()
    const feeds: Record<string, Tensor> = {}
    for (const [name, value] of stored) {
      const { gpuBuffer } = await this.#wordsOf(value)
      feeds[name] = Tensor.fromGpuBuffer(gpuBuffer, {
        dataType: value.type as Tensor.GpuBufferDataTypes,
        dims: value.shape,
      })
    }
    return feeds
  }

  async #wordsOf(value: Stored): Promise<Tensor> {
    const [{ path, offset }, { words }] = [value.source, this.#base]
    if (path !== this.#base.path) {
      for (const tensor of words.values()) tensor.dispose()
      words.clear()
      this.#base.path = path
    }
    const place = `${offset} ${bytesOf(value)}`
    if (!words.has(place)) {
      const { Tensor } = await loadRuntime()
      this.#copy ??= this.#later(copyOfWords(), ['copy'])
      const { copy } = await this.#run(this.#copy, { words: new Tensor(await read(value)) }, { copy: null })
      words.set(place, copy)
    }
    return words.get(place)!
  }
}

const isFreed = ({ location }: Tensor): boolean => location === 'none'

/** A graph that copies a vector of 32-bit words. Its extent of -1 stands for any length. */
function copyOfWords(): Graph {
  const value = new GraphBuilder().input('words', { type: 'uint32', shape: [-1] })
  return { inputs: [{ name: 'words', value }], outputs: [{ name: 'copy', value }], nodes: [] }
}

async function read(value: Stored): Promise<Uint32Array> {
  const [{ path, offset }, length] = [value.source, bytesOf(value)]
  const words = new Uint32Array(Math.ceil(length / 4))
  const file = await open(path)
  const { bytesRead } = await file.read(words, 0, length, offset).finally(() => file.close())
  if (bytesRead < length) throw new Error(`the base ${path} is cut short: delete it and start again`)
  return words
}
