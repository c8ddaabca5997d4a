// `skein pause RUN-FOLDER` and `skein continue RUN-FOLDER`: frees this machine for a while, without leaving the run.

import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { readStatus } from '../../peer/status/last-status.js'
import { peerPaths } from '../../peer/store/run-paths.js'
import { clean } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { peerNamed, peersOfFolder } from '../local-peers.js'
import { awaitPeers, resumeLines, setRequest } from '../peer-requests.js'
import { endIn } from '../run-listing.js'

const texts = {
  pause: {
    summary: 'pauses training on this machine, while the others go on',
    description:
      'Pauses training until `skein continue`. The round in progress goes back to the run. A paused peer frees its GPU but stays in main memory. It still votes, leads and validates, so the others go on. The time of --for keeps running.',
  },
  continue: {
    summary: 'continues training after a pause',
    description:
      "Lets paused peers train again, from the run's newest version. A stopped run needs --resume instead.",
  },
}

const adder =
  (verb: keyof typeof texts) =>
  (program: Command, { io }: CommandContext): void => {
    program
      .command(verb)
      .argument('<run-folder>', 'folder of the run, as listed by `skein runs`')
      .summary(texts[verb].summary)
      .description(texts[verb].description)
      .option('--name <name>', 'only this peer; example: --name branta (default: all in the folder)')
      .addHelpText('after', `\nExample:\n  skein ${verb} runs/finetune`)
      .action(async (folder: string, { name }: { name?: string }) => {
        const lines = await setPaused(folder, await runningPeers(folder, name), verb === 'pause')
        io.stdout.write(`${lines.map(clean).join('\n')}\n`)
      })
  }

export const addPause = adder('pause')
export const addContinue = adder('continue')

async function runningPeers(folder: string, only?: string): Promise<readonly string[]> {
  const all = await peersOfFolder(folder)
  const namesOf = (peers: typeof all) => peers.map(({ name }) => name)
  const chosen = only === undefined ? all : [peerNamed(only, all, folder)]
  const running = chosen.filter((peer) => peer.running)
  if (running.length > 0) return namesOf(running)
  const resume = resumeLines(folder, namesOf(chosen))
  const end = await endIn(folder, all)
  if (end === null || end.failed)
    throw new UserError(
      'usage',
      `${only === undefined ? 'nothing is' : `${only} is not`} running in ${folder}`,
      `resume it with:\n${resume}`,
    )
  throw new UserError(
    'usage',
    `the run in ${folder} has finished (${end.reason})`,
    `its founder can resume it with more data or a new end, such as --for 2h; the command for this machine is:\n${resume}`,
  )
}

async function setPaused(
  folder: string,
  names: readonly string[],
  paused: boolean,
): Promise<readonly string[]> {
  for (const name of names) setRequest(peerPaths(folder, name).paused, paused)
  let [isPreparing, isOver] = [false, false]
  await awaitPeers(folder, names, (paths, { pid }) => {
    const status = readStatus(paths.status)
    isPreparing ||= status?.pid !== pid
    if (status?.pid !== pid || (status.phase === 'paused') === paused) return true
    // A finished peer takes no more requests, though its last samples or the user's program may run for long.
    isOver = status.finished !== undefined
    return isOver
  })
  if (isOver) return [`the run has finished; to end its peers now: ${commandLine(['stop', folder])}`]
  if (!paused) return [`continued ${names.join(', ')}`]
  return [
    `paused ${names.join(', ')}; to train again: ${commandLine(['continue', folder])}`,
    ...(isPreparing ? ['A peer that is still starting finishes its preparations first.'] : []),
  ]
}
