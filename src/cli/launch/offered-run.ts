// `skein up --offer FOLDER` starts a new run as the next stage in that folder, where the founder's group finds it.

import { existsSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { checkGroupRun, hasGroup } from '../../peer/group/founder-files.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { archiveRun, restoreStage } from '../../peer/stages/stage-archive.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { clean } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { founderIn } from '../local-peers.js'
import type { RunOptions } from '../options/run-options.js'
import { loadSavedOptions } from './saved-options.js'

interface Founder {
  readonly folder: string
  readonly name: string
  /** Of the run that is in the folder now. */
  readonly genesis: Genesis
}

/** @throws UserError unless this is the folder of a stopped founder that has a group */
export async function offeringFounder(folder: string): Promise<Founder> {
  await restoreStage(folder)
  const founder = await founderIn(folder)
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (founder === undefined || genesis === null)
    throw new UserError(
      'usage',
      `--offer: the run in ${folder} was not founded there, and only its founder can offer another`,
      'name the folder in which you issued the group tickets, or leave out --offer',
    )
  if (!hasGroup(folder))
    throw new UserError(
      'usage',
      `--offer: nobody could follow, because no group ticket was issued in ${folder}`,
      `make one with ${commandLine(['ticket', folder, '--group'])}, and have your friends join with it and --stay`,
    )
  if (founder.running)
    throw new UserError(
      'usage',
      `--offer: the run in ${folder} is still going, and a group helps with one at a time`,
      `wait for its end, or stop it with ${commandLine(['stop', folder, '--everywhere'])}`,
    )
  return { folder, name: founder.name, genesis }
}

/** The group looks for the founder where it was before. */
const networkOptions = [
  'listen',
  'announce',
  'internet',
  'internetBootstrap',
  'relay',
  'upnp',
  'psk',
  'tlsCertificate',
  'tlsKey',
]

/** Archives the folder's run. The caller has to restore it unless the new one begins. */
export async function beginOfferedRun<Options extends RunOptions>(
  { folder, name, genesis }: Founder,
  { run, peers }: SwarmFile,
  options: Options,
  command: Command,
  io: Io,
): Promise<Options> {
  checkGroupRun(run, '--offer')
  const saved = loadSavedOptions(runPaths(folder).given) ?? loadSavedOptions(peerPaths(folder, name).given)
  const network = Object.entries(saved?.options ?? {}).filter(
    ([key]) => networkOptions.includes(key) && command.getOptionValueSource(key) !== 'cli',
  )
  const paths = Object.entries({ 'run.warmStart': run.warmStart, 'run.data.tokenizer': run.data.tokenizer })
  const previous = await archiveRun(folder, genesis, { was: name, becomes: peers[0].name })
  // The new run may start from the model that has just moved.
  const moved = paths.flatMap(([key, path]) => {
    if (path === undefined) return []
    const inside = relative(folder, path)
    const now = resolve(previous, inside)
    const hasMoved = inside === '' || (!existsSync(path) && existsSync(now))
    return hasMoved ? [`${key}=${JSON.stringify(now)}`] : []
  })
  io.stderr.write(`this run is offered to your group; the previous one moves to ${clean(previous)}\n`)
  return { ...options, ...Object.fromEntries(network), set: [...options.set, ...moved] }
}
