// Loads what a report is about: the rows of a lab, or a single run, with the data for its plots.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { recordsOf } from '../../protocol/records.js'
import { checked } from '../../protocol/swarmfile/parse.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { rowName } from '../../protocol/swarmfile/sweep.js'
import { isComplete, type Measures, measuresOf } from '../experiments/measures.js'
import { type Row, rowsOf } from '../experiments/row.js'
import { statOf } from '../experiments/statistics.js'
import { type Curves, curvesOf } from './curves.js'
import { type CompletedRecords, completeRecords, holdsNothingOut } from './partial-runs.js'
import { roundsOf, type TrainedRound } from './rounds.js'
import { recordsOfRun, withoutLocalDetail, withoutStops } from './run-records.js'
import { emulatedSettings, recordedSettings, type Settings } from './settings.js'
import { type Setup, setupOf, timeWords } from './setup.js'
import { type Topology, topologyOf } from './topology.js'

/** A row of the table, with the data of its runs. */
export interface Subject {
  /** Of the run's folder, or of the row in its sweep. */
  readonly name: string
  /** One for each seed. */
  readonly curves: readonly Curves[]
  readonly settings: Settings
  readonly row: Row
  /** The runs to plot: those that did not diverge, or all if every run diverged. */
  readonly measures: readonly Measures[]
  /** Rounds of the run with the first seed. */
  readonly rounds: readonly TrainedRound[]
  readonly topology: Topology
  readonly setup: Setup
  /** Whether the leader was on another machine, so that the losses are only the training losses of local peers. */
  readonly isOwnAccount: boolean
  readonly isTrainingLoss?: boolean
}

export interface Subjects {
  readonly name: string
  readonly subjects: readonly Subject[]
}

const whatToGive = 'give the folder of a `skein lab` experiment or of a run, as in runs/trio'

/** @throws UserError if the folder contains neither a lab with rows nor a run with results */
export async function readSubjects(folder: string): Promise<Subjects> {
  if (!existsSync(folder))
    throw new UserError('storage', `the folder ${folder} does not exist`, `check the path: ${whatToGive}`)
  const name = basename(resolve(folder))
  const rowsFile = join(folder, 'rows.json')
  if (existsSync(rowsFile)) {
    const { rows } = JSON.parse(await readFile(rowsFile, 'utf8')) as { rows: readonly Row[] }
    const subjects: Subject[] = []
    // One at a time, because the records are large and only little of them is kept.
    for (const row of rows) subjects.push(await subjectOfRow(folder, row, rowName(row.settings) || name))
    if (subjects.length > 0) return { name, subjects }
  }
  const records = await recordsIn(folder)
  const known = completeRecords(withoutStops(withoutLocalDetail(records)))
  if (known !== null) return { name, subjects: [subjectOfRun(known, name)] }
  throw new UserError('storage', `${folder} has nothing to report on`, hintFor(folder, records))
}

function hintFor(folder: string, records: readonly EventRecord[]): string {
  if (existsSync(join(folder, 'lab.json')))
    return 'no row of this lab is complete yet: run the `skein lab` command again, and it continues from there'
  return records.length > 0 ? 'wait until the first round of this run has finished' : whatToGive
}

async function subjectOfRow(folder: string, row: Row, name: string): Promise<Subject> {
  const runs: (readonly EventRecord[])[] = []
  for (const key of row.runs) runs.push(await recordsIn(join(folder, 'trials', key)))
  const missing = row.runs.filter((_, at) => !isComplete(runs[at]))
  if (missing.length > 0)
    throw new UserError(
      'storage',
      `the records of run ${missing[0]} in this lab are missing`,
      'run the `skein lab` command again to recreate them',
    )
  const written = await readFile(join(folder, 'trials', `${row.runs[0]}.json`), 'utf8').catch(() => null)
  const measures = runs.map((records) => measuresOf(records))
  const curves = runs.map((records, at) => curvesOf(records, measures[at]))
  return { name, curves, ...subjectOf(row, measures, runs[0], written === null ? null : JSON.parse(written)) }
}

/** A single run, as the only row of a table. */
function subjectOfRun({ records, end, alone }: CompletedRecords, name: string): Subject {
  const { outer, data, seed = 1 } = recordsOf(records, 'run-started')[0].config as Partial<RunConfig>
  const own = measuresOf(records, end)
  // A site knows only the size of its own dataset; the leader knows an epoch of all.
  const { pass } = recordsOf(records, 'outlook').at(-1) ?? {}
  const measures = [data && isPrivate({ data }) ? { ...own, passes: pass && own.updates / pass.steps } : own]
  const setting = { method: outer?.method ?? 'run' }
  const [row] = rowsOf([{ setting, tuned: {}, grid: {}, runs: [], measures }], [seed], null)
  const isOwnAccount = alone.length > 0
  const { length: peers } = topologyOf(records).peers
  const unknown = isOwnAccount
    ? toldByLeader
    : (peers === 1 || peers > measures[0].peers) && sentBytes(end === undefined && peers > 1 ? records : [])
  const { setup, ...subject } = subjectOf({ ...row, ...unknown }, measures, records)
  const isTrainingLoss = isOwnAccount || holdsNothingOut(records)
  return {
    ...subject,
    name,
    curves: [curvesOf(records, measures[0], isTrainingLoss)],
    ...(isOwnAccount && { rounds: subject.rounds.map((round) => ({ ...round, shard: null })) }),
    isOwnAccount,
    isTrainingLoss,
    setup: {
      ...setup,
      ...timeWords(records),
      ...(isOwnAccount && { peers: `${alone.join(', ')}, and others without records in this folder` }),
      ...(end !== undefined && !isOwnAccount && { 'so far': `${end.versions} versions` }),
    },
  }
}

/** At the end, peers on other machines tell their leader what they have sent, but not what they have received. */
function sentBytes(records: readonly EventRecord[]): Pick<Row, 'bytesUp' | 'bytesDown' | 'leaderBytesUp'> {
  const end = recordsOf(records, 'run-finished').at(-1)
  const own = end?.sentBy[end.peer]
  if (end === undefined || own === undefined) return { bytesUp: null, bytesDown: null, leaderBytesUp: null }
  return {
    bytesUp: statOf([sum(Object.values(end.bytes)) - own]),
    bytesDown: null,
    leaderBytesUp: statOf([own]),
  }
}

/** Figures that only the leader knows. */
const toldByLeader = { serverUpdates: null, meanStaleness: null, maxStaleness: null, leaderBytesUp: null }

/**
 * @param records records of the first run
 * @param written its swarm file, if known
 */
function subjectOf(
  row: Row,
  all: readonly Measures[],
  records: readonly EventRecord[],
  written: unknown = null,
): Omit<Subject, 'name' | 'curves'> {
  const sound = all.filter(({ diverged }) => !diverged)
  return {
    row,
    measures: sound.length > 0 ? sound : all,
    rounds: roundsOf(records),
    topology: topologyOf(records),
    setup: setupOf(records, written),
    settings: {
      ...recordedSettings(records),
      ...emulatedSettings(written === null ? null : checked(written).swarm),
    },
    isOwnAccount: false,
  }
}

const recordsIn = async (folder: string) => (await recordsOfRun(folder)) as EventRecord[]
