// The options and the folder of `skein join --stay`.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import type { RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { optionTable } from '../../peer/options/table.js'
import { isWithinHours } from '../../peer/options/times.js'
import { previousStage } from '../../peer/stages/stage-folders.js'
import { chooseRunFolder } from '../../peer/store/run-folder.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { originOf } from '../../protocol/swarmfile/genesis.js'
import { loadSavedOptions } from '../launch/saved-options.js'
import { founderIn, peerNames } from '../local-peers.js'
import type { RoleOptions } from '../options/network-options.js'
import { asArgument, type RunOptions } from '../options/run-options.js'
import type { Target } from '../options/targets.js'

export interface StayOptions {
  readonly stay?: true
  readonly hours?: string
  /** In gigabytes. */
  readonly maxDisk?: number
}

export const addStayOptions = (command: Command): Command =>
  command
    .option(
      '--stay',
      'waits when the run ends, and helps with its later stages; with a group ticket, also with the runs that its founder offers later; the same command continues after a restart; example: --stay',
    )
    .option(
      '--hours <from-to>',
      'with --stay, trains only between these local times each day; example: --hours 22:00-07:00 (default: at any time)',
      asArgument((text) => {
        isWithinHours(text, Date.now())
        return text
      }),
    )
    .option(
      '--max-disk <gigabytes>',
      'with --stay, disk budget in GB, including downloads; earlier runs are deleted to make room, and larger ones are skipped; example: --max-disk 20 (default: all that is free)',
      asArgument(optionTable.maxMemory.parse),
    )

/** @throws UserError if options need --stay, or contradict it */
export function checkStayOptions(options: StayOptions & RunOptions & RoleOptions): void {
  const { stay, hours, maxDisk, corpus, model, command, role } = options
  const firstOf = (given: Record<string, unknown>) => Object.keys(given).find((name) => given[name])
  const limit = firstOf({ '--hours': hours, '--max-disk': maxDisk })
  if (!stay && limit !== undefined)
    throw new UserError(
      'usage',
      `${limit} is a limit for a machine that stays`,
      'add --stay, or leave it out',
    )
  const own = firstOf({
    '--corpus': corpus,
    '--model': model,
    'a program': command,
    '--role relay': role === 'relay',
  })
  if (stay && own !== undefined)
    throw new UserError(
      'usage',
      `--stay cannot be combined with ${own}: a machine that stays takes part in runs, with no data or code of its own`,
      'leave out one of them',
    )
}

/**
 * By default the folder is named after the group, so that the same command finds it again.
 *
 * @returns also the name of its peer, unless it is new
 * @throws UserError if the folder belongs to something else, or there is neither a ticket nor a certificate
 */
export async function stayFolder(
  { out, name: asked }: { readonly out?: string; readonly name?: string },
  { run, invitation }: Omit<Target, 'name'>,
): Promise<{ readonly folder: string; readonly origin: RunId; readonly name?: string }> {
  const folder = out ?? join('runs', `group-${run?.slice(0, 8)}`)
  const name = existsSync(folder) ? peerNames(folder).at(0) : undefined
  const stored = name === undefined ? undefined : await originIn(folder, name)
  const origin = run ?? stored
  const isMember = name !== undefined && existsSync(peerPaths(folder, name).membership)
  if (origin === undefined || (invitation === null && !isMember))
    throw new UserError(
      'usage',
      '--stay needs a ticket from a run that admits only invited machines',
      'ask the founder for one, made with `skein ticket RUN-FOLDER --group`, and run: skein join TICKET --stay',
    )
  if (name !== undefined && asked !== undefined && asked !== name)
    throw new UserError(
      'usage',
      `--name ${asked}: in ${folder}, this machine is named ${name}`,
      'leave it out, or choose another folder with --out',
    )
  if (name === undefined) chooseRunFolder({ name: '', out: folder, resume: false })
  else if (origin !== (stored ?? origin) || (await founderIn(folder)) !== undefined)
    throw new UserError(
      'storage',
      `${folder} belongs to ${origin === stored ? "the run's founder" : 'another run than that of the ticket'}`,
      'choose another folder with --out',
    )
  return { folder, origin, name }
}

/** A machine that has not entered any run yet has the origin only among its saved options. */
async function originIn(folder: string, name: string): Promise<RunId | undefined> {
  const genesis = await loadGenesis(runPaths(previousStage(folder) ?? folder).genesis)
  if (genesis !== null) return originOf(genesis, sha256)
  return loadSavedOptions(peerPaths(folder, name).given)?.options.origin as RunId | undefined
}
