// The entry point of every peer that another command starts: a child of `up` or `join --stay`, or a peer on a host.

import { text } from 'node:stream/consumers'
import { allStop } from '../../peer/options/peer-options.js'
import { commandLine } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { runOnHost } from '../hosts/host-peer.js'
import { printError } from '../output/errors.js'
import { onAllStop, onDialMessage, onParentGone, sendToParent } from '../supervisor/child-channel.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { linkOfParent } from '../supervisor/shared-links.js'
import { decodePlan, type PeerPlan } from './peer-plan.js'
import { runAndShow, runSupervised, stopSignal } from './peer-run.js'
import { withStoredRun } from './stored-run.js'

/** Carries out the plan that arrives on standard input. */
export async function runPlan(context: CommandContext): Promise<ExitCode> {
  const plan = decodePlan(await text(process.stdin))
  return carryOut(context, plan).catch((error) => printError(error, context.io.stderr, plan.peer.verbose))
}

function carryOut(context: CommandContext, plan: PeerPlan): Promise<ExitCode> {
  const { peer } = plan
  const { swarm, folder, corpus } = peer
  switch (plan.kind) {
    case 'host':
      return runOnHost(context, plan)
    case 'stay':
      onParentGone(() => process.emit('SIGTERM', 'SIGTERM') || process.exit(INTERRUPTED))
      return runAndShow(context, {
        peer,
        view: plan.view,
        toResume: () => commandLine(['join', '--resume', '--out', folder]),
      })
    case 'child': {
      const stop = stopSignal()
      onParentGone(() => stop.abort())
      onAllStop(() => stop.abort(allStop))
      const prepare = async () => ({
        ...peer,
        ...(plan.restarted && {
          swarm: (await withStoredRun(swarm!, folder, corpus, plan.restarted.typedStop)).swarm,
        }),
        onBootstrap: onDialMessage,
        sharedLine: swarm?.links.length ? linkOfParent() : null,
      })
      return runSupervised(context, prepare, stop, sendToParent)
    }
  }
}
