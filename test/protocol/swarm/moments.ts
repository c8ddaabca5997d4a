// Points in time at which to inject a fault.

/** Times from one point to another, in ms. */
export function* moments(fromMs: number, toMs: number, everyMs: number): Generator<number> {
  for (let atMs = fromMs; atMs < toMs; atMs += everyMs) yield atMs
}
