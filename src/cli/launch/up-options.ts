// The swarm file and options with which `skein up` starts or resumes a run.

import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { chooseRunFolder } from '../../peer/store/run-folder.js'
import { lastingPath, readSwarmFile, readSwarmText } from '../../peer/swarm-source.js'
import { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import type { CommandContext } from '../context.js'
import { assignmentsFrom, type FromOption } from '../options/from-option.js'
import { assignmentsOf, type RunOptions } from '../options/run-options.js'
import { beginNextStage } from './next-stage.js'
import { beginOfferedRun, offeringFounder } from './offered-run.js'
import { checkStartedByUp, resumedOptions, type StartOptions } from './resumed-options.js'

export type UpOptions = RunOptions &
  FromOption & { readonly private?: true; readonly newData?: true; readonly offer?: string }

interface UpStart extends StartOptions<UpOptions> {
  /** The folder of a finished run, if its next stage is to be founded there. */
  readonly continued?: string
}

/** A resumed run takes over the options stored in its folder. `typed` has the assignments of this command line alone. */
export async function upOptions(
  context: CommandContext,
  command: Command,
  named?: string,
): Promise<UpStart & { readonly typed: readonly string[] }> {
  const typed = command.optsWithGlobals<UpOptions>()
  if (typed.newData && !typed.resume)
    throw new UserError(
      'usage',
      '--new-data continues an existing run',
      'add --resume --out FOLDER, or leave it out',
    )
  // Checked first, because a model may take long to download.
  const founder = typed.offer === undefined ? null : await offeringFounder(typed.offer)
  const asked = await (typed.resume ? resumed : begun)(context, command, named)
  const started = founder === null ? asked : await beginOfferedRun(founder, asked, command, context.io)
  const { from: _, private: __, newData: ___, offer: ____, ...options } = started.options
  // A run that is resumed cannot become private, and must not seem to.
  if (typed.private && typed.resume) options.set = [...options.set, federatedSetting]
  return {
    ...started,
    options,
    typed: [...(typed.private ? [federatedSetting] : []), ...assignmentsOf(typed)],
  }
}

async function begun(context: CommandContext, command: Command, named?: string): Promise<UpStart> {
  const typed = command.optsWithGlobals<UpOptions>()
  const file = named ?? (typed.from === undefined && !typed.private && !typed.command ? 'trio' : 'solo')
  const set = [
    ...(typed.private ? privateAssignments(file) : []),
    ...typed.set,
    ...(await assignmentsFrom(typed, file, context.io)),
  ]
  return { file, original: lastingPath(file), options: { ...typed, set } }
}

export const federatedSetting = 'run.data.at=home'

/** Without waiting, the first site might finish before the others have their tickets. */
export function privateAssignments(file: string): readonly string[] {
  const { run } = new SwarmDocument(readSwarmText(file), file, []).value
  return [federatedSetting, ...(group(run).startPeers === undefined ? ['run.startPeers=2'] : [])]
}

async function resumed({ io }: CommandContext, command: Command, named?: string): Promise<UpStart> {
  const { out = null, set } = command.optsWithGlobals<UpOptions>()
  if (out === null && named === undefined)
    throw new UserError(
      'usage',
      '--resume: the run to continue is unknown',
      'name its folder, as in skein up --resume --out runs/trio, or its swarm file, as in skein up peers/trio.yaml --resume',
    )
  const naming = set.filter((assignment) => /^\s*(name|sweep)\s*=/.test(assignment))
  const name = out === null && named !== undefined ? readSwarmFile(named, naming).name : ''
  const { folder } = chooseRunFolder({ name, out, resume: true })
  if (named === undefined) checkStartedByUp(folder)
  const started = await resumedOptions<UpOptions>(command, { folder, peer: null, named }, io)
  const options = await beginNextStage(folder, started, io)
  return options === null ? started : { ...started, options, continued: folder }
}
