// Loads shards on demand, for a peer that downloads only the parts of a dataset that it trains on.

/** Wraps `read` so that each shard is read only once. Concurrent callers share the same read. */
export function oncePerShard<Rest extends readonly unknown[]>(
  read: (shard: number, ...rest: Rest) => Promise<void>,
): typeof read {
  const reading = new Map<number, Promise<void>>()
  return (shard, ...rest) => {
    const known = reading.get(shard) ?? read(shard, ...rest)
    reading.set(shard, known)
    // A later round may have a better connection, so a failed read is not remembered.
    known.catch(() => reading.delete(shard))
    return known
  }
}
