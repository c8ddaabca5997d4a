// `skein trial`: the process in which `skein lab` carries out runs in virtual time, one after another.

import type { Command } from 'commander'
import type { Hash } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { lookUpResult, storeResult } from '../../lab/experiments/result-cache.js'
import type { RunFiles } from '../../lab/experiments/run-sweep.js'
import { deviceOf, type EngineOptions } from '../../peer/options/resolve.js'
import { readSwarmFile } from '../../peer/options/swarm-source.js'
import { writeFileAtomically } from '../../peer/store/atomic.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { storeErrorIn } from '../../peer/store/store-error.js'
import type { RunRecord } from '../../protocol/records.js'
import type { CommandContext, ExitCode } from '../context.js'
import { addEngineOptions } from '../options/run-options.js'
import { failedMessage, reportProgress, sendToParent, trialOrders } from '../supervisor/child-channel.js'

/** Adds the command. It is hidden from help, as users call `skein lab`. */
export function addTrial(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = program
    .command('trial', { hidden: true })
    .action(async () => exit(await trials(context, command.optsWithGlobals<EngineOptions>())))
  addEngineOptions(command)
}

/** With one thread, the same file gives bit-identical records; several runs at once keep the cores busy. */
const threads = 1

async function trials(context: CommandContext, engine: EngineOptions): Promise<ExitCode> {
  // Without its parent, nobody would use the result.
  process.once('disconnect', () => process.exit())
  try {
    for await (const place of trialOrders()) {
      await carryOut(context, place, engine)
      await sendToParent({ kind: 'tried' })
    }
    return 0
  } catch (thrown) {
    const error = storeErrorIn(thrown) ?? thrown
    if (error instanceof UserError) await sendToParent(failedMessage(error))
    throw error
  }
}

async function carryOut(
  context: CommandContext,
  { file, folder, hasEquivalents }: RunFiles,
  { engine, device }: EngineOptions,
): Promise<void> {
  const swarm = readSwarmFile(file, [])
  const runTrial = await context.loadTrial()
  const lines: Uint8Array[] = []
  const record = (one: RunRecord) => {
    lines.push(new TextEncoder().encode(`${JSON.stringify(one)}\n`))
    reportProgress(one)
  }
  // Never aborted: to stop a trial, its process is killed, and a partial run is not kept.
  const { signal } = new AbortController()
  const findCached = hasEquivalents ? (fingerprint: Hash) => lookUpResult(folder, fingerprint) : undefined
  const fingerprint = await runTrial(swarm, {
    engine,
    device: deviceOf({ engine, device }) ?? undefined,
    threads,
    folder,
    findCached,
    record,
    signal,
  })
  // Written all at once: a run only counts if it is complete.
  await writeFileAtomically(runPaths(folder).events, lines)
  if (fingerprint !== null) await storeResult(folder, fingerprint)
}
