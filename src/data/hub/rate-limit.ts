// The hub limits the number of requests and says when to try again. This waits and retries.
import { setTimeout } from 'node:timers/promises'
import { Outage } from '../data-error.js'

/** Longest total wait for one answer. The hub's limits reset every five minutes. */
export const maxWaitMs = 10 * 60_000

/** Receives a warning about each wait, and can abort it. */
export interface Waiting {
  warn(message: string): void
  readonly stop?: AbortSignal
  /** Set if the files can be had elsewhere, so that a hub that does not answer is given up on sooner. */
  readonly hasOtherSource?: boolean
  /** Set if a peer reads while it trains. It turns to members instead of waiting, and tries again by itself. */
  readonly isStreaming?: boolean
}

/**
 * Retries a request if the answer says when to.
 *
 * @param leastMs shortest wait before a retry, whatever the answer says; doubles each time
 */
export function withRetries(
  ask: typeof fetch,
  { warn, stop, isStreaming }: Waiting,
  leastMs: number,
  wait: (ms: number, signal?: AbortSignal) => Promise<void> = (ms, signal) =>
    setTimeout(ms, undefined, { signal }),
): typeof fetch {
  // Requests that wait at the same time share one warning.
  let waiting = 0
  let busy: { readonly until: number; readonly error: Outage } | undefined
  return async (input, init) => {
    if (busy !== undefined && Date.now() < busy.until) throw busy.error
    let waitedMs = 0
    for (let tries = 0; ; tries++) {
      const answer = await ask(input, init)
      const askedMs = pauseIn(answer)
      if (askedMs === null) return answer
      await answer.body?.cancel()
      const ms = Math.max(askedMs, leastMs * 2 ** tries)
      const { host } = new URL(answer.url)
      if (isStreaming) {
        const error = new Outage(`${host} is busy for ${seconds(ms)}`, `wait; ${moreRequests}`)
        busy = { until: Date.now() + ms, error }
        throw error
      }
      if (waitedMs + ms > maxWaitMs) throw tooLong(host, ms)
      if (waiting++ === 0) warn(`${host} is busy: trying again in ${seconds(ms)}.`)
      await wait(ms, stop).finally(() => waiting--)
      waitedMs += ms
    }
  }
}

/** The wait in milliseconds; null if the answer is final, or gives no time. */
function pauseIn({ status, headers }: Response): number | null {
  if (status !== 429 && status !== 503) return null
  const after = headers.get('retry-after')?.trim() ?? ''
  const ms = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.now()
  if (!Number.isNaN(ms)) return Math.max(0, ms)
  // The hub itself sends `"resolvers";r=0;t=55`: the remaining requests, and the seconds until the limit
  // resets.
  const left = /;\s*r=0\s*;\s*t=(\d+)/.exec(headers.get('ratelimit') ?? '')
  return left === null ? null : (Number(left[1]) + 1) * 1000
}

const seconds = (ms: number): string => `${Math.ceil(ms / 1000)} s`

const moreRequests = 'the hub allows more requests with an access token in HF_TOKEN'

const tooLong = (host: string, ms: number): Error =>
  new Outage(
    `${host} is busy and will answer again in ${seconds(ms)}: skein waits at most ${seconds(maxWaitMs)}`,
    `run the command again then, and the download continues; ${moreRequests}`,
  )
