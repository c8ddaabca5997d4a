// A signal that aborts at an instant of the calendar clock.

/** Timers stand still while the machine sleeps, and overflow after 24.8 days, so the clock is read again. */
const lookEveryMs = 10_000

export const timeIsUp = new DOMException('The time is up.', 'AbortError')

export function alarmAt(atMs: number): { readonly signal: AbortSignal; cancel(): void } {
  const controller = new AbortController()
  let timer: NodeJS.Timeout | undefined
  const look = () => {
    const leftMs = atMs - Date.now()
    if (leftMs <= 0) controller.abort(timeIsUp)
    else timer = setTimeout(look, Math.min(leftMs, lookEveryMs))
  }
  look()
  return { signal: controller.signal, cancel: () => clearTimeout(timer) }
}

/** Waits for optional work, but only until the peer is asked to stop; closing it then ends the work. */
export function unlessStopped<Result>(work: Promise<Result>, stop: AbortSignal): Promise<Result | undefined> {
  const stopped = new Promise<undefined>((resolve) => {
    if (stop.aborted) resolve(undefined)
    else stop.addEventListener('abort', () => resolve(undefined), { once: true })
  })
  return Promise.race([work, stopped])
}
