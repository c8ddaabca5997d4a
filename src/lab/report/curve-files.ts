// Writes the curves of a report for other tools: as CSV, and as a log directory for TensorBoard.

import { mkdir, readdir, rm, rmdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import Papa from 'papaparse'
import { glob } from 'tinyglobby'
import { changeMetrics, headerEvent, metricEvents } from '../../peer/history/tensorboard-format.js'
import { usualMode, writeFileAtomically } from '../../peer/store/atomic.js'
import { clean } from '../../views/format/format.js'
import { type Curves, metricNames } from './curves.js'
import type { Subject } from './subjects.js'

export function csvOf(subjects: readonly Subject[]): string {
  const points = subjects.flatMap(({ curves }) => curves.flatMap((ofSeed) => ofSeed.points))
  const metrics = new Set([...metricNames, ...points.flatMap((point) => Object.keys(point.metrics))])
  const fields = ['run', 'seed', 'version', 'seconds', 'steps', 'tokens', ...metrics]
  const data = subjects.flatMap(({ name, row, curves }) =>
    curves.flatMap(({ points }, at) =>
      points.map((point) => ({
        ...point,
        ...point.metrics,
        run: clean(name),
        seed: row.seeds[at],
        steps: Math.round(point.updates),
        tokens: Math.round(point.tokens),
      })),
    ),
  )
  // A spreadsheet would evaluate a name that starts with `=`.
  return `${Papa.unparse({ fields, data }, { newline: '\n', escapeFormulae: true })}\n`
}

/** A running TensorBoard does not read a file twice, so files with new names replace those of an earlier report. */
export async function writeEvents(subjects: readonly Subject[], folder: string): Promise<void> {
  const fileName = (time: number | '*') => `events.out.tfevents.${time}.skein-report`
  for (const old of await glob(`**/${fileName('*')}`, {
    cwd: folder,
    followSymbolicLinks: false,
  })) {
    await rm(join(folder, old))
    for (
      let run = dirname(old);
      run !== '.' && (await readdir(join(folder, run))).length === 0;
      run = dirname(run)
    )
      await rmdir(join(folder, run))
  }
  const taken = new Set<string>()
  for (const [index, { name, row, curves }] of subjects.entries()) {
    let safe = name.replace(/[^\p{L}\p{N},=.-]+|^\.|\.$/gu, '_').slice(0, maxNameLength)
    // Some file systems ignore case.
    if (taken.has(safe.toLowerCase())) safe += `~${index + 1}`
    taken.add(safe.toLowerCase())
    for (const [at, ofSeed] of curves.entries()) {
      const place = join(folder, safe, curves.length > 1 ? `seed-${row.seeds[at]}` : '')
      await mkdir(place, { recursive: true })
      await writeFileAtomically(
        join(place, fileName(Date.now())),
        [Buffer.concat(eventFile(ofSeed))],
        usualMode,
      )
    }
  }
}

function eventFile({ beganAt, points, changes }: Curves): readonly Uint8Array[] {
  const marks = changes.map((change) => ({ ...change.point, metrics: changeMetrics(change) }))
  const events = [...points, ...marks].flatMap((point) =>
    metricEvents(
      beganAt / 1000 + point.seconds,
      { by_steps: point.updates, by_tokens: point.tokens },
      point.metrics,
    ),
  )
  return [headerEvent(beganAt / 1000), ...events]
}

/** Fits the 255 bytes of a file name in any script. */
const maxNameLength = 80
