// `skein recover RUN-FOLDER --name NAME --force`: continues a run that has lost the majority of its voters for good.
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { type RecoveryPlan, recover } from '../forced-recovery.js'

interface RecoverOptions {
  readonly name: string
  readonly force: boolean
}

export function addRecover(program: Command, { io }: CommandContext): void {
  program
    .command('recover')
    .argument('<run-folder>', 'folder of a run, as in runs/trio')
    .summary('continues a run that has lost most of its voters for good')
    .description(
      'Makes one of the remaining replicas the only voter of its run. Use it only if the majority of the voters will never come back: whatever only they held is lost. Without --force, it shows what would happen and changes nothing.',
    )
    .requiredOption(
      '--name <name>',
      'replica that becomes the only voter; it must not be running; example: --name branta',
    )
    .option('--force', 'carries out the recovery; example: --name branta --force', false)
    .addHelpText('after', '\nExample:\n  skein recover runs/trio --name branta --force')
    .action(async (folder: string, options: RecoverOptions) => {
      const { force } = options
      const plan = await recover({ folder, ...options })
      io.stdout.write(`${(force ? doneLines : planLines)(plan).join('\n')}\n`)
      if (!force) throw notForced(folder, options)
    })
}

const stateLine = ({ name, last, snapshot }: RecoveryPlan): string =>
  `${name} has the ledger up to entry ${last.index} of term ${last.term}; its newest snapshot is version ${snapshot.version}, at entry ${snapshot.index}`

function planLines(plan: RecoveryPlan): string[] {
  const { name, voters, last, generation } = plan
  const others = voters.filter((voter) => voter !== name)
  const names = others.join(', ')
  return [
    stateLine(plan),
    `voters now: ${voters.join(', ')}`,
    `with --force, ${name} becomes the only voter, and the run continues from entry ${last.index} in recovery generation ${generation}:`,
    ...(others.length === 0
      ? ['  - it already is the only voter: there is nothing to lose and nothing to gain']
      : [
          `  - entries after ${last.index} that ${names} acknowledged without ${name} are lost, together with the contributions they applied; their data will be trained on again`,
          `  - ${names} will never vote again; peers that come back rejoin the run as new members`,
          `  - only do this if too few of ${names} will ever come back; otherwise the run splits in two`,
        ]),
    '  - a single voter is not fault-tolerant; others become voters once they have proved reliable',
  ]
}

const doneLines = (plan: RecoveryPlan): string[] => [
  stateLine(plan),
  `${plan.name} is now the only voter, in recovery generation ${plan.generation}; the run continues from entry ${plan.last.index} once you restart it with --resume`,
]

const notForced = (folder: string, { name }: RecoverOptions): UserError =>
  new UserError(
    'refused',
    'nothing was changed; the lines above say what --force would do',
    `if the others are gone for good, run ${commandLine(['recover', folder, '--name', name, '--force'])}`,
  )
