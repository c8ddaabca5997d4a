// Resolves the command line of `up` or `peer`, and what its run folder has stored, into a launch plan. This is the only
// place that decides whether a run is new, resumed, continued as a next stage, or offered to a group.

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { corpusCheck } from '../../data/corpus/check.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { checkDeadline } from '../../peer/options/deadline.js'
import { checkEffects } from '../../peer/options/idle-options.js'
import { lastingPath, openSwarmFile, readSwarmFile, swarmIn } from '../../peer/options/swarm-source.js'
import { restoreStage } from '../../peer/stages/stage-archive.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { listVersions } from '../../peer/store/versioned-files.js'
import { foundingDefaults } from '../../peer/upgrade/founding-defaults.js'
import { openStoredSwarmFile } from '../../peer/upgrade/retired-keys.js'
import { assignment, keyOf, sets } from '../../protocol/swarmfile/assignments.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import { afterMark, argumentsFor, commandLine } from '../command-line.js'
import type { HostsOption } from '../hosts/host-list.js'
import type { Io } from '../io.js'
import { peerNames } from '../local-peers.js'
import type { CheckpointOption } from '../options/checkpoint-option.js'
import { assignmentsFrom, type FromOption } from '../options/from-option.js'
import { checkCommandIsTyped } from '../options/own-command.js'
import { assignmentsOf, type RunOptions } from '../options/run-options.js'
import { noteOn } from '../output/progress.js'
import { ageMs } from '../supervisor/previous-events.js'
import { checkFixedInputs, setsFixedInput } from './fixed-inputs.js'
import { beginNextStage, ofEarlierModel } from './next-stage.js'
import { beginOfferedRun, offeringFounder } from './offered-run.js'
import { checkStartedByUp } from './resume-command.js'
import { findResumedCorpus } from './resumed-corpus.js'
import { findResumedSwarm } from './resumed-swarm.js'
import { announcedFolder } from './run-folder-note.js'
import { isCopy, type SavedSwarmFile, storedSet, withSavedOptions } from './saved-options.js'
import { storedStopRule, withStoredRun } from './stored-run.js'

export interface LaunchOptions extends RunOptions, FromOption, HostsOption, CheckpointOption {
  /** The only peer to start; without it, all local peers of the file are started. */
  readonly name?: string
  readonly bootstrap?: readonly string[]
  readonly private?: true
  readonly newData?: true
  readonly offer?: string
}

/** A swarm file and the options that apply to it, in which shorthands such as `--from` have become values of `--set`. */
interface Request {
  readonly document: SwarmDocument
  /** Where the user's own file is or was, if the document is a copy. */
  readonly original: string | undefined
  readonly options: LaunchOptions
  /** The folder of a run that exists. For a new run it is null, as none is created before all checks have passed. */
  readonly folder: string | null
  /** Whether the folder's run was archived for a new stage. The caller restores it unless that stage begins. */
  readonly isNextStage?: boolean
}

export interface LaunchPlan extends Omit<Request, 'document' | 'original'> {
  /** The path or name of the swarm file. */
  readonly file: string
  readonly swarm: SwarmFile
  /** What the run folder stores of the swarm file. */
  readonly source: SavedSwarmFile
  /** The values of `--set` with which this very command changes the stop rule. */
  readonly typedStop: readonly string[]
  /** When the run was first started, which emulated devices need for their changes of speed. */
  readonly beganMs: number
}

const federatedSetting = assignment('run.data.at', 'home')

/** @param named the swarm file on the command line @throws UserError */
export async function planLaunch(command: Command, named: string | undefined, io: Io): Promise<LaunchPlan> {
  const typed = command.optsWithGlobals<LaunchOptions>()
  if ((typed.newData || typed.checkpoint !== undefined) && !typed.resume)
    throw new UserError(
      'usage',
      `${typed.newData ? '--new-data' : '--checkpoint'} continues an existing run`,
      'add --resume --out FOLDER, or leave it out',
    )
  // These checks come first, because a model may take long to download.
  checkDeadline(typed, typed.set, Date.now())
  const founder = typed.offer === undefined ? null : await offeringFounder(typed.offer)
  const folder = typed.resume ? folderToResume(typed, named, io) : null
  let request =
    folder === null ? await newRun(typed, named, io) : await resumedRun(command, folder, named, io)
  if (founder !== null) {
    const options = await beginOfferedRun(founder, swarmOf(request), request.options, command, io)
    request = { ...request, options, folder: founder.folder, isNextStage: true }
  }
  try {
    return await completed(request, command, io)
  } catch (error) {
    if (request.isNextStage) await restoreStage(request.folder!)
    throw error
  }
}

/** @param first assignments that the user's own overrule */
function swarmOf(
  { document, options }: Pick<Request, 'document' | 'options'>,
  first: readonly string[] = [],
): SwarmFile {
  const { name, corpus, resume, ticket } = options
  // A founder needs its dataset, whereas the others can fetch it from members.
  const mayFound = name === undefined && corpus === undefined && !resume && ticket === undefined
  return swarmIn(document, [...first, ...assignmentsOf(options)], (swarm) =>
    mayFound && swarm.peers[0].local ? corpusCheck()(swarm) : [],
  )
}

const withFoundingDefaults = (options: LaunchOptions, document: SwarmDocument, folder: string) => [
  ...options.set,
  ...foundingDefaults(folder, document.with(options.set)),
]

async function newRun(typed: LaunchOptions, named: string | undefined, io: Io): Promise<Request> {
  const file = named ?? (typed.from === undefined && !typed.private && !typed.command ? 'trio' : 'solo')
  const document = openSwarmFile(file)
  const set = [
    ...(typed.private ? privateAssignments(document) : []),
    ...typed.set,
    ...(await assignmentsFrom(typed, document, io)),
  ]
  return { document, original: lastingPath(file), options: { ...typed, set }, folder: null }
}

/** A federated run waits for two sites, or the first might finish before the others have their tickets. */
function privateAssignments({ written: { run } }: SwarmDocument): readonly string[] {
  return [federatedSetting, ...(group(run).startPeers === undefined ? [assignment('run.startPeers', 2)] : [])]
}

/** Null for a single peer that has no stored options to take over, and so starts from its command line. */
function folderToResume(typed: LaunchOptions, named: string | undefined, io: Io): string | null {
  const { name: peer, out = null, set } = typed
  if (peer !== undefined) return out !== null && (named === undefined || existsSync(out)) ? out : null
  if (out === null && named === undefined)
    throw new UserError(
      'usage',
      '--resume: the run to continue is unknown',
      'name its folder, as in skein up --resume --out runs/trio, or its swarm file, as in skein up peers/trio.yaml --resume',
    )
  const naming = set.filter((one) => keyOf(one) === 'name' || keyOf(one) === 'sweep')
  const name = out === null && named !== undefined ? readSwarmFile(named, naming).name : ''
  const folder = announcedFolder(io, { name, out, resume: true })
  if (named === undefined) checkStartedByUp(folder)
  return folder
}

/** Takes over the folder's swarm file, options and dataset. With changes, `up` continues the run as a new stage. */
async function resumedRun(
  command: Command,
  folder: string,
  named: string | undefined,
  io: Io,
): Promise<Request> {
  const typed = command.optsWithGlobals<LaunchOptions>()
  const { name } = typed
  await restoreStage(folder)
  const stored = (name === undefined ? runPaths(folder) : peerPaths(folder, name)).given
  const { file, given } = await findResumedSwarm(folder, stored, named, noteOn(io))
  const saved = withSavedOptions<LaunchOptions>(command, given)
  const again = [
    ...[command.name(), ...(file === named ? [named] : []), ...(name === undefined ? [] : ['--name', name])],
    ...['--resume', '--out', folder],
  ]
  checkCommandIsTyped(saved, given, again)
  const document = openStoredSwarmFile(file, folder)
  const swarm = swarmOf({ document, options: saved })
  const resuming = {
    folder,
    given: typed.set.some(sets('run.data.corpus')) ? null : given,
    ofFile: swarm.run.data.corpus,
    peers: name === undefined ? peerNames(folder) : [name],
    canAsk: saved.ticket !== undefined || [...swarm.bootstrap, ...(saved.bootstrap ?? [])].length > 0,
    command: again,
  }
  const options = { ...saved, corpus: typed.corpus ?? (await findResumedCorpus(resuming, noteOn(io))) }
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis !== null) {
    const set = [...storedSet(given), ...typed.set.filter((one) => !setsFixedInput(one))]
    const before = 'set' in given.options ? swarmOf({ document, options: { ...saved, set } }).run : null
    const own = await listVersions(runPaths(folder).checkpoints)
    const remedy = (from: string) => {
      const { version } = own.find(({ path }) => resolve(path) === resolve(from)) ?? {}
      return version === undefined || name !== undefined
        ? newRunRemedy(command, given.file ?? file, options, from)
        : `to go back to that version: ${commandLine([...again, '--checkpoint', `${version}`])}`
    }
    await checkFixedInputs(genesis, before, swarm.run, typed.from, remedy)
  }
  const kept = { ...options, set: withFoundingDefaults(options, document, folder) }
  const request = { document, original: given.file, options, folder }
  const check = (stage: Genesis) => completed(request, command, io, stage)
  const next =
    name === undefined ? await beginNextStage(folder, document, swarm, kept, { ...typed, check }, io) : null
  return { ...request, options: next ?? options, isNextStage: next !== null }
}

/**
 * Reads the swarm file, and gives a resumed run the configuration that it was founded with.
 *
 * @param stage only checks, silently, whether the command suits this next stage
 */
async function completed(
  { document, original, ...request }: Request,
  command: Command,
  io: Io,
  stage?: Genesis,
): Promise<LaunchPlan> {
  const typed = command.optsWithGlobals<LaunchOptions>()
  const { from, private: isPrivate, newData, checkpoint, offer, ...options } = request.options
  const file = document.source
  // A resumed run cannot become federated. As an assignment, this is refused like any other change.
  const federated = typed.private && typed.resume ? [federatedSetting] : []
  options.set = [...options.set, ...federated]
  const folder =
    request.folder ?? (options.resume ? folderFor(swarmOf({ document, ...request }), options, io) : null)
  const resumed = options.resume ? folder : null
  if (resumed !== null) options.set = withFoundingDefaults(options, document, resumed)
  const typedStop = typed.set.filter(sets('run.stop'))
  const read = swarmOf(
    { document, options },
    resumed !== null && typedStop.length > 0 ? await storedStopRule(resumed) : [],
  )
  const changes = [...federated, ...assignmentsOf(typed)]
  // A model of another shape cannot start from the run's.
  const remedy = (key: string) =>
    newRunRemedy(
      command,
      original ?? file,
      request.options,
      sets('run.model')(key) ? undefined : (resumed ?? undefined),
    )
  const tell = stage === undefined ? noteOn(io) : () => {}
  const { swarm, note } = await withStoredRun(read, resumed, options.corpus, changes, tell, remedy, stage)
  if (note !== null && !isCopy(file)) tell(note)
  checkEffects(
    typed,
    options.listen.length > 0 ? options.listen : swarm.peers.flatMap(({ listen }) => listen),
    swarm.run,
  )
  const source = { original, content: document.text, corpus: read.run.data.corpus }
  const beganMs = Date.now() - (resumed === null ? 0 : await ageMs(resumed))
  return { ...request, file, options, folder, swarm, source, typedStop, beganMs }
}

/** Gives the whole command for a new run that is like a resumed one, and starts from a model. */
function newRunRemedy(command: Command, file: string, options: LaunchOptions, from?: string): string {
  const own = { resume: false, out: undefined, newData: undefined, checkpoint: undefined, ticket: undefined }
  const isReplaced = (one: string, at: number) =>
    options.set.slice(at + 1).some((later) => keyOf(later) === keyOf(one))
  const set = options.set.filter(
    (one, at) => !isReplaced(one, at) && (from === undefined || !ofEarlierModel(one)),
  )
  const args = argumentsFor(command, { ...options, ...own, set, from: options.command ? undefined : from })
  return `leave it out, or start a new run with it: ${commandLine([command.name(), file, ...args, ...afterMark(options)])}`
}

/** Chooses the run folder. Local peers share it, so only a founder requires `--out` to be empty. */
export function folderFor({ name, peers: [founder] }: SwarmFile, options: LaunchOptions, io: Io): string {
  const { out = null, resume, name: peer = founder.name } = options
  return out !== null && peer !== founder.name ? out : announcedFolder(io, { name, out, resume })
}
