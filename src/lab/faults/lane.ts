// One direction of a connection through a proxy: forwards bytes as the network conditions between two peers allow.
import type { Socket } from 'node:net'

/** Network conditions from one peer to another. */
export interface Conditions {
  /** `silent`: bytes are held back without any error. `broken`: connections are reset and new ones refused. */
  readonly flow: 'open' | 'silent' | 'broken'
  readonly delayMs: number
}

export const normalConditions: Conditions = { flow: 'open', delayMs: 0 }

/** The emulated link from one peer to another. */
export class Link {
  conditions = normalConditions
}

/** Bytes in flight before the sender has to wait. */
const onTheWayBytes = 256 * 1024

interface Parcel {
  readonly bytes: Buffer
  readonly arrivesMs: number
}

export class Lane {
  readonly #parcels: Parcel[] = []
  #bytes = 0
  #blocked = false
  #ending: 'end' | 'reset' | null = null
  #timer: NodeJS.Timeout | undefined

  constructor(
    private readonly from: Socket,
    private readonly to: Socket,
    private readonly link: Link,
  ) {
    from.on('data', (bytes: Buffer) => this.#take(bytes))
    from.on('end', () => this.#finish('end'))
    from.on('error', () => this.#finish('reset'))
    from.on('close', () => this.#finish('end'))
    to.on('drain', () => {
      this.#blocked = false
      this.pump()
    })
  }

  /** Forwards everything that is due; called again when the conditions change. */
  pump(): void {
    clearTimeout(this.#timer)
    if (this.link.conditions.flow !== 'open' || this.#blocked || this.to.destroyed) return
    const nowMs = performance.now()
    while (this.#parcels.length > 0 && this.#parcels[0].arrivesMs <= nowMs && !this.#blocked) {
      const { bytes } = this.#parcels.splice(0, 1)[0]
      this.#bytes -= bytes.length
      this.#blocked = !this.to.write(bytes)
    }
    if (this.#bytes <= onTheWayBytes) this.from.resume()
    const [waiting] = this.#parcels
    if (waiting === undefined) this.#pass()
    else if (!this.#blocked)
      this.#timer = setTimeout(() => this.pump(), Math.max(0, Math.ceil(waiting.arrivesMs - nowMs)))
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#parcels.length = 0
  }

  #take(bytes: Buffer): void {
    this.#parcels.push({ bytes, arrivesMs: performance.now() + this.link.conditions.delayMs })
    this.#bytes += bytes.length
    if (this.#bytes > onTheWayBytes) this.from.pause()
    this.pump()
  }

  #finish(how: 'end' | 'reset'): void {
    this.#ending ??= how
    this.pump()
  }

  /** Forwards the end of the connection, after all of its bytes. */
  #pass(): void {
    if (this.#ending === 'end') this.to.end()
    else if (this.#ending === 'reset') this.to.resetAndDestroy()
  }
}
