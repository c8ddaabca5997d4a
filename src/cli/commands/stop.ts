// `skein stop RUN-FOLDER`: saves and stops the peers of a folder, or all peers of their run.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { readStopRunAnswer, type StopRunAnswer } from '../../peer/status/stop-requests.js'
import { type PeerPaths, peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { cleanLines } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { loadHostRecords, stopLeftovers, unreachedError, waitForHosts } from '../hosts/host-records.js'
import { awaitStart, isStarting, type LocalPeerFolder, peerNames, peersOfFolder } from '../local-peers.js'
import { withProgress } from '../output/progress.js'
import { awaitExit, awaitPeers, endStay, resumeLines, setRequest } from '../peer-requests.js'

export function addStop(program: Command, { io }: CommandContext): void {
  program
    .command('stop')
    .argument('<run-folder>', 'folder of the run, as listed by `skein runs`')
    .summary('saves and stops a run, on this machine or on all')
    .description(
      'Saves and stops the peers of a run folder, like Ctrl-C in their terminal, and waits until they have ended. That includes those started with --hosts. Peers that have joined by themselves go on, unless you give --everywhere.',
    )
    .option(
      '--everywhere',
      'stops all machines and keeps the voters; for the founder and replicas; example: --everywhere',
      false,
    )
    .addHelpText('after', '\nExamples:\n  skein stop runs/finetune\n  skein stop runs/finetune --everywhere')
    .action(async (folder: string, { everywhere }: { everywhere: boolean }) => {
      const text = await withProgress(io, 'saving and stopping', () => stop(folder, everywhere))
      io.stdout.write(`${cleanLines(text)}\n`)
    })
}

async function stop(folder: string, everywhere: boolean): Promise<string> {
  const running = (await peersOfFolder(folder)).filter((peer) => peer.running)
  const names = running.map(({ name }) => name)
  const hosted = loadHostRecords(folder).flatMap(({ name, mayBeRunning }) => (mayBeRunning ? name : []))
  const elsewhere = everywhere ? await stopOtherMachines(folder, running, hosted) : []
  if (await endStay(folder))
    return [
      'stopped; to help with this and later runs again:',
      resumeLines(folder, peerNames(folder)),
      ...elsewhere,
    ].join('\n')
  if (names.length + hosted.length === 0) return `nothing is running in ${folder}`
  await request(folder, names, 'stop', (paths) => !existsSync(paths.stop))
  await awaitExit(folder, names)
  if (hosted.length > 0) await stopHosts(folder)
  const stopped = `stopped ${[...names, ...hosted].join(', ')}`
  return existsSync(runPaths(folder).genesis)
    ? [`${stopped}; to resume:`, resumeLines(folder, [...names, ...hosted]), ...elsewhere].join('\n')
    : `${stopped} before training had begun`
}

/** `skein up` stops the peers on its hosts. If it is gone, they are stopped from here. */
async function stopHosts(folder: string): Promise<void> {
  // The command also hears this while it restarts the founder, which then does not count as running.
  const requests = peerNames(folder).map((name) => peerPaths(folder, name).stop)
  for (const file of requests) setRequest(file, true)
  const release = await waitForHosts(folder)
  for (const file of requests) setRequest(file, false)
  const unreached = await stopLeftovers(folder).finally(release)
  if (unreached.length > 0) throw unreachedError(folder, unreached)
}

async function request(
  folder: string,
  names: readonly string[],
  kind: 'stop' | 'stopRun',
  hasActed: (paths: PeerPaths) => boolean,
): Promise<void> {
  const files = names.map((name) => peerPaths(folder, name)[kind])
  for (const file of files) setRequest(file, true)
  await awaitPeers(folder, names, hasActed)
  for (const file of files) setRequest(file, false)
}

/**
 * Asks the local peers in turn, until one of them may stop the run.
 *
 * @returns lines about the other machines
 * @throws UserError if none of them can
 */
async function stopOtherMachines(
  folder: string,
  running: readonly LocalPeerFolder[],
  hosted: readonly string[],
): Promise<readonly string[]> {
  const ready = running.filter((peer) => !isStarting(peer))
  let isRefused = false
  for (const { name } of ready) {
    const { stopRunAnswer } = peerPaths(folder, name)
    setRequest(stopRunAnswer, false)
    await request(folder, [name], 'stopRun', () => existsSync(stopRunAnswer))
    const answer = readStopRunAnswer(stopRunAnswer)
    setRequest(stopRunAnswer, false)
    if (answer === 'refused') isRefused = true
    else if (answer !== null) return answerLines(answer, [...peerNames(folder), ...hosted])
  }
  if (isRefused)
    throw new UserError(
      'refused',
      `only the founder or a replica may stop the whole run, and ${folder} runs neither`,
      `give this command on the leader's machine, which \`${commandLine(['status', folder])}\` names, or leave out --everywhere to stop only this one`,
    )
  throw new UserError(
    'usage',
    `no peer in ${folder} is taking part in the run, so the other machines cannot be told to stop`,
    ready.length < running.length ? awaitStart : 'give this command on a machine that is still running',
  )
}

function answerLines(answer: Exclude<StopRunAnswer, 'refused'>, local: readonly string[]): readonly string[] {
  const [confirmed, unconfirmed] = [answer.confirmed, answer.unconfirmed].map((names) =>
    names.filter((name) => !local.includes(name)).join(', '),
  )
  return [
    confirmed && `saving and stopping on other machines: ${confirmed}; each prints its own command to resume`,
    unconfirmed && `no answer from ${unconfirmed}; use \`skein stop\` on any machine that is still running`,
  ].filter(Boolean)
}
