// The contestants of `skein bench peers`, and the lines between their two clusters.
export const contestantNames = ['skein', 'torchft', 'opendiloco', 'alone'] as const
export type ContestantName = (typeof contestantNames)[number]

export const contestantTitles: Readonly<Record<ContestantName, string>> = {
  skein: 'skein',
  torchft: "torchft's streaming DiLoCo with DDP",
  opendiloco: 'DiLoCo with DDP in 16 bits',
  alone: 'the fastest worker alone',
}

/** As in peers/race.yaml: the first half is one cluster, and the second half the other. */
export const MACHINES = 8

/** From the fastest to the slowest. */
export const lineNames = ['unlimited', 'fast', 'slow', 'thin', 'trickle', 'churn'] as const
export type LineName = (typeof lineNames)[number]

export interface Line {
  readonly title: string
  /** Shared by the machines of a cluster, in each direction; null for no limit. */
  readonly megabits: number | null
  readonly roundTripMs: number
  /** Whether workers come and go, and change their speeds. */
  readonly hasChurn?: true
}

export const lines: Readonly<Record<LineName, Line>> = {
  unlimited: { title: 'no limit', megabits: null, roundTripMs: 0 },
  fast: { title: '100 Mbit/s', megabits: 100, roundTripMs: 0 },
  slow: { title: '10 Mbit/s, 40 ms', megabits: 10, roundTripMs: 40 },
  thin: { title: '2 Mbit/s, 40 ms', megabits: 2, roundTripMs: 40 },
  // This is 0.3 bits for each parameter and step of the fastest worker, where 2 Mbit/s are 5.
  trickle: { title: '0.12 Mbit/s, 40 ms', megabits: 0.12, roundTripMs: 40 },
  churn: { title: '2 Mbit/s, 40 ms, with churn', megabits: 2, roundTripMs: 40, hasChurn: true },
}
