// Loads several runs, or the rows of labs, as the subjects of one report.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { rowsOf } from '../experiments/row.js'
import { type Difference, datasetTokens, differencesOf, emulatedSettings } from './settings.js'
import { readSubjects, type Subject, type Subjects } from './subjects.js'

/** The number of colours in a plot. */
const maxCompared = 20

export interface Comparison extends Subjects {
  readonly folders: readonly string[]
  readonly differences: readonly Difference[]
  /** What was left out, or cannot be compared. */
  readonly notes: readonly string[]
}

const hasEvents = (folder: string): boolean => existsSync(runPaths(folder).events)

/** The runs in a folder such as `runs`; none if it is itself a run or a lab. */
export function runsInside(folder: string): readonly string[] {
  if (!existsSync(folder) || !statSync(folder).isDirectory() || hasEvents(folder)) return []
  return readdirSync(folder)
    .sort()
    .map((name) => join(folder, name))
    .filter(hasEvents)
}

/**
 * @param swarmOf the swarm file that the run in a folder was started with, if it is known
 * @throws UserError if a folder has nothing to report on, or there are too many runs
 */
export async function readComparison(
  given: readonly string[],
  swarmOf: (folder: string) => SwarmFile | null = () => null,
): Promise<Comparison> {
  const named = given.map((folder) => relative('', folder) || '.')
  const folders = [
    ...new Set(named.flatMap((folder) => (runsInside(folder).length > 0 ? runsInside(folder) : folder))),
  ]
  const names = folders.map((folder) => basename(resolve(folder)))
  const subjects: Subject[] = []
  const notes: string[] = []
  for (const [at, folder] of folders.entries()) {
    const isUnique = names.indexOf(names[at]) === names.lastIndexOf(names[at])
    try {
      subjects.push(...(await subjectsIn(folder, isUnique ? names[at] : folder, swarmOf(folder))))
    } catch (error) {
      if (!(error instanceof UserError) || named.includes(folder)) throw error
      notes.push(`Left out: ${error.message}.`)
    }
    if (subjects.length > maxCompared)
      throw new UserError(
        'usage',
        `a plot can tell at most ${maxCompared} runs or rows apart`,
        'name fewer folders; a lab has a report of its own',
      )
  }
  if (subjects.length === 0)
    throw new UserError(
      'storage',
      `no run in ${given.join(', ')} has results`,
      'wait until a first round has finished',
    )
  const differences = differencesOf(subjects.map(({ settings }) => settings))
  return {
    name:
      subjects.length <= 3
        ? subjects.map(({ name }) => name).join(' vs. ')
        : `${subjects.length} runs compared`,
    subjects: withCommonRows(subjects),
    folders,
    differences,
    notes: [...notes, ...caveatsOf(subjects, differences)],
  }
}

async function subjectsIn(
  folder: string,
  name: string,
  swarm: SwarmFile | null,
): Promise<readonly Subject[]> {
  const { subjects } = await readSubjects(folder)
  const genesis = await loadGenesis(runPaths(folder).genesis)
  const dataset = genesis === null || isPrivate(genesis.run) ? undefined : genesis.data.content.slice(0, 12)
  return subjects.map((subject) => ({
    ...subject,
    name: subjects.length > 1 ? `${name}: ${subject.name}` : name,
    settings: { [datasetHash]: dataset, ...subject.settings, ...emulatedSettings(swarm) },
  }))
}

/** Rows are compared with each other, and no longer with the baseline of their lab. */
function withCommonRows(subjects: readonly Subject[]): readonly Subject[] {
  const results = subjects.map(({ name, measures }) => ({
    setting: { run: name },
    tuned: {},
    grid: {},
    runs: [],
    measures,
  }))
  return rowsOf(results, [], null).map(({ settings, lossAtEqual }, at) => ({
    ...subjects[at],
    row: { ...subjects[at].row, settings, lossAtEqual, versusBaseline: null, sooner: undefined },
  }))
}

const datasetHash = 'hash of the dataset'
const dataSettings = [datasetHash, datasetTokens, 'run.data.tokenizer', 'run.data.heldOut']

function* caveatsOf(subjects: readonly Subject[], differences: readonly Difference[]): Iterable<string> {
  if (differences.some(({ key }) => dataSettings.includes(key)))
    yield 'The runs differ in their data or tokenizer, so their losses may not be comparable.'
  for (const { name, isOwnAccount, isTrainingLoss } of subjects) {
    if (isOwnAccount)
      yield `${name} has only the rounds and the training loss of its own machine; a replica's folder has the whole run.`
    else if (isTrainingLoss) yield `${name} has no validation set, so its loss is the training loss.`
  }
}
