// The contestants of `skein bench peers`, and the lines between their machines.
export const contestantNames = ['skein', 'ddp', 'hivemind', 'diloco', 'alone'] as const
export type ContestantName = (typeof contestantNames)[number]

export const contestantTitles: Readonly<Record<ContestantName, string>> = {
  skein: 'skein',
  ddp: 'PyTorch DDP',
  hivemind: 'hivemind',
  diloco: 'synchronous DiLoCo',
  alone: 'the fastest worker alone',
}

/** From the fastest to the slowest. */
export const lineNames = ['unlimited', 'fast', 'slow'] as const
export type LineName = (typeof lineNames)[number]

export interface Line {
  readonly title: string
  /** Of each machine, in each direction; null for no limit. */
  readonly megabits: number | null
  readonly roundTripMs: number
}

export const lines: Readonly<Record<LineName, Line>> = {
  unlimited: { title: 'no limit', megabits: null, roundTripMs: 0 },
  fast: { title: '100 Mbit/s', megabits: 100, roundTripMs: 0 },
  slow: { title: '10 Mbit/s, 40 ms', megabits: 10, roundTripMs: 40 },
}
