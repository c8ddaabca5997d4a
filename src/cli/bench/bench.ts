// `skein bench`: the commands that measure performance.

import type { Command } from 'commander'
import type { CommandContext, ExitCode } from '../context.js'
import { addBenchEngine } from './bench-engine.js'
import { addBenchFailover } from './bench-failover.js'
import { addBenchFinetune } from './bench-finetune.js'
import { addBenchInt8 } from './bench-int8.js'
import { addBenchNetwork } from './bench-network.js'
import { addBenchPeers } from './bench-peers.js'
import { addBenchPlan } from './bench-plan.js'

/** Adds the command, with a subcommand for each bench. */
export function addBench(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const bench = program
    .command('bench')
    .summary('measures the speed of this machine and of a swarm')
    .description(
      'Measures performance, and prints a table or, for scripts, a JSON document { bench, machine, rows }.',
    )
    .addHelpText('after', '\nExample:\n  skein bench engine --size a,b --threads 1,2')
  addBenchEngine(bench, context, exit)
  addBenchFailover(bench, context, exit)
  addBenchNetwork(bench, context)
  addBenchPlan(bench, context, exit)
  addBenchPeers(bench, context, exit)
  addBenchFinetune(bench, context, exit)
  addBenchInt8(bench, context)
}
