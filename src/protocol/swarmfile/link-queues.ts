// Network lines that carry bulk data, simulated or emulated. Each delivers in the order of sending.
import { linkBetween } from './links.js'
import type { LinkConfig } from './schema.js'

/** A peer at one end of a line. */
export interface LinkEnd {
  readonly name: string
  readonly cluster: string
}

/** When a transfer occupies a line, in ms. */
export interface TransferInterval {
  readonly fromMs: number
  readonly untilMs: number
}

/** When each line becomes free, in ms. */
type Queues = Map<string, number>

export class LinkQueues {
  readonly #bulk: Queues = new Map()
  readonly #all: Queues = new Map()

  /** @param scale factor for the size of bulk data: in a forecast, a short vector stands for a long one */
  constructor(
    private readonly links: readonly LinkConfig[] = [],
    readonly scale = 1,
  ) {}

  /** The link between two peers; null if the file defines none. */
  between(from: LinkEnd, to: LinkEnd): LinkConfig | null {
    return linkBetween(this.links, from.cluster, to.cluster)
  }

  /**
   * Time until `bytes` have arrived, as determined by the slowest link on the way.
   *
   * @param fallbackBytesPerSecond bytes per second between peers that no link joins
   */
  carryMs(
    from: LinkEnd,
    to: LinkEnd,
    bytes: number,
    nowMs: number,
    fallbackBytesPerSecond = Number.POSITIVE_INFINITY,
  ): number {
    return this.#pass(this.#bulk, [from, to], bytes, nowMs, fallbackBytesPerSecond).untilMs - nowMs
  }

  /**
   * When `bytes` would be sent if control messages had to queue as well. They are actually delivered at
   * once, but counting them this way never shows a line above its capacity.
   */
  counted(
    from: LinkEnd,
    to: LinkEnd,
    bytes: number,
    nowMs: number,
    fallbackBytesPerSecond = Number.POSITIVE_INFINITY,
  ): TransferInterval {
    return this.#pass(this.#all, [from, to], bytes, nowMs, fallbackBytesPerSecond)
  }

  #pass(
    queues: Queues,
    [from, to]: readonly [LinkEnd, LinkEnd],
    bytes: number,
    nowMs: number,
    fallbackBytesPerSecond: number,
  ): TransferInterval {
    const link = this.between(from, to)
    const bytesPerSecond = link?.bytesPerSecond ?? fallbackBytesPerSecond
    if (bytes === 0 || bytesPerSecond === Number.POSITIVE_INFINITY) return { fromMs: nowMs, untilMs: nowMs }
    const durationMs = (bytes / bytesPerSecond) * 1000
    const free = linesOf(link, from, to).map((line) => {
      const freeMs = Math.max(nowMs, queues.get(line) ?? 0) + durationMs
      queues.set(line, freeMs)
      return freeMs
    })
    const untilMs = Math.max(...free)
    return { fromMs: untilMs - durationMs, untilMs }
  }
}

/**
 * The lines that a transfer shares with others. Two clusters share one line in each direction, unless each
 * has its own; inside a cluster each peer has its own uplink and downlink.
 */
function linesOf(link: LinkConfig | null, from: LinkEnd, to: LinkEnd): readonly string[] {
  if (link === null) return [`${from.name} to ${to.name}`]
  if (link.within !== undefined) return [`${from.name} up`, `${to.name} down`]
  return link.perCluster
    ? [`out of ${from.cluster}`, `into ${to.cluster}`]
    : [`${from.cluster} to ${to.cluster}`]
}
