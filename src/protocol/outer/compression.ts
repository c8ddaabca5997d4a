// Chooses the codec for a worker's next contribution if the run leaves that to the worker: the most exact
// codec whose transfer still fits behind the round's local steps.
import { allCodecNames, type CodecName, codecNames } from '../../base/codec-names.js'

/** The transfer of one of the worker's contributions, from publishing it to its verdict. */
export interface Transfer {
  readonly bytes: number
  readonly ms: number
}

export interface CompressionFacts {
  /** Payload size in bytes for each codec that the run allows. */
  readonly bytes: ReadonlyMap<CodecName, number>
  /** Expected duration of the next round; null if the worker's speed is unknown. */
  readonly roundMs: number | null
  /** The latest transfers. */
  readonly transfers: readonly Transfer[]
  /** The codec in use; null before the first contribution. */
  readonly current: CodecName | null
}

export interface CompressionChoice {
  readonly codec: CodecName
  readonly reason: string
}

/** Number of recent transfers used to estimate the current rate. */
export const transfersKept = 4

/** A quarter of the bytes with an error below one percent: cheap on fast connections, tolerable on most slow ones. */
const firstChoice: CodecName = 'int8'

/**
 * Largest share of a round that a transfer may take, as assignments and parameters need the connection as
 * well. Switching to a more exact codec requires a smaller share. Otherwise the choice would flip back and
 * forth with every small change in the rate.
 */
const maxShareOfRound = 0.5
const maxShareToRise = 0.33

export function chooseCodec({ bytes, roundMs, transfers, current }: CompressionFacts): CompressionChoice {
  if (current === null || transfers.length === 0 || roundMs === null) {
    const codec = current ?? firstChoice
    return { codec, reason: `${codec}: no transfer measured yet` }
  }
  // A verdict takes longer than the transfer alone, so measured rates are too low but never too high. The
  // highest one is the best estimate.
  const rate = Math.max(...transfers.map((one) => one.bytes / Math.max(1, one.ms)))
  const allowed = codecNames.filter((name) => bytes.has(name))
  const msOf = (codec: CodecName): number => (bytes.get(codec) ?? 0) / rate
  const isRise = (codec: CodecName): boolean => allCodecNames.indexOf(codec) < allCodecNames.indexOf(current)
  const fits = (codec: CodecName): boolean =>
    msOf(codec) <= roundMs * (isRise(codec) ? maxShareToRise : maxShareOfRound)
  const codec = allowed.find(fits) ?? allowed[allowed.length - 1]
  const place = `${seconds(roundMs)} round at ${((rate * 8) / 1000).toFixed(1)} Mbit/s`
  const reason = `${codec}: ${((bytes.get(codec) ?? 0) / 1e6).toFixed(1)} MB would take ${seconds(msOf(codec))} of a ${place}`
  return { codec, reason }
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
