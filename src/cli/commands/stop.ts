// `skein stop RUN-FOLDER`: saves and stops the peers of a folder, from another terminal.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { cleanLines } from '../../views/format/format.js'
import type { CommandContext, ExitCode } from '../context.js'
import { peersOfFolder } from '../local-peers.js'
import { withProgress } from '../output/progress.js'
import { awaitExit, awaitPeers, resumeLines, setRequest } from '../peer-requests.js'

export function addStop(program: Command, { io }: CommandContext, exit: (code: ExitCode) => void): void {
  program
    .command('stop')
    .argument('<run-folder>', 'folder of the run, as listed by `skein runs`')
    .summary('saves and stops a run on this machine, from another terminal')
    .description(
      'Saves and stops the peers of a run folder, like Ctrl-C in their terminal, and waits until they have ended. Peers on other machines are not stopped.',
    )
    .addHelpText('after', '\nExample:\n  skein stop runs/finetune')
    .action(async (folder: string) => {
      io.stdout.write(`${cleanLines(await withProgress(io, 'saving and stopping', () => stop(folder)))}\n`)
      exit(0)
    })
}

async function stop(folder: string): Promise<string> {
  const names = (await peersOfFolder(folder)).flatMap(({ name, running }) => (running ? name : []))
  if (names.length === 0) return `nothing is running in ${folder}`
  const requests = names.map((name) => peerPaths(folder, name).stop)
  for (const path of requests) setRequest(path, true)
  // `skein up` stops all its peers at the first request, and may miss the later ones.
  await awaitPeers(folder, names, () => requests.some((path) => !existsSync(path)))
  await awaitExit(folder, names)
  for (const path of requests) setRequest(path, false)
  const stopped = `stopped ${names.join(', ')}`
  return existsSync(runPaths(folder).genesis)
    ? `${stopped}; to resume:\n${resumeLines(folder, names)}`
    : `${stopped} before training had begun`
}
