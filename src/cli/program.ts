// The command line: lists all commands, and reports usage errors.

import { Command, Help, Option } from 'commander'
import { packageVersion } from '../base/node/program-version.js'
import { exampleModel, programName } from './command-line.js'
import { type CommandContext, type ExitCode, PEER_PROCESS } from './context.js'
import { groupedHelp } from './help/help-groups.js'
import { manualHelp } from './help/manual.js'
import { shortenHelp, whereToReadOn } from './help/short-help.js'
import { splitAtMark } from './options/own-command.js'
import { printError } from './output/errors.js'

/** A command that does not call `exit` ends with 0, unless it throws. */
type AddCommand = (program: Command, context: CommandContext, exit: (code: ExitCode) => void) => void

const commands: Readonly<Record<string, () => Promise<AddCommand>>> = {
  example: async () => (await import('./commands/example.js')).addExample,
  up: async () => (await import('./commands/up.js')).addUp,
  peer: async () => (await import('./commands/peer.js')).addPeer,
  join: async () => (await import('./commands/join.js')).addJoin,
  ticket: async () => (await import('./commands/ticket.js')).addTicket,
  revoke: async () => (await import('./commands/revoke.js')).addRevoke,
  relay: async () => (await import('./commands/relay.js')).addRelay,
  runs: async () => (await import('./commands/runs.js')).addRuns,
  stop: async () => (await import('./commands/stop.js')).addStop,
  pause: async () => (await import('./commands/pause.js')).addPause,
  continue: async () => (await import('./commands/pause.js')).addContinue,
  status: async () => (await import('./commands/status.js')).addStatus,
  data: async () => (await import('./commands/data.js')).addData,
  doctor: async () => (await import('./commands/doctor.js')).addDoctor,
  install: async () => (await import('./commands/install.js')).addInstall,
  recover: async () => (await import('./commands/recover.js')).addRecover,
  sample: async () => (await import('./commands/sample.js')).addSample,
  export: async () => (await import('./commands/export.js')).addExport,
  eval: async () => (await import('./commands/eval.js')).addEval,
  tokenizer: async () => (await import('./commands/tokenizer.js')).addTokenizer,
  report: async () => (await import('./commands/report.js')).addReport,
  plan: async () => (await import('./commands/plan.js')).addPlan,
  scaling: async () => (await import('./commands/scaling.js')).addScaling,
  bench: async () => (await import('./bench/bench.js')).addBench,
  lab: async () => (await import('./commands/lab.js')).addLab,
  trial: async () => (await import('./commands/trial.js')).addTrial,
  storm: async () => (await import('./commands/storm.js')).addStorm,
}

export const commandNames = Object.keys(commands)

/** Runs a command line, given without `node` and script, and returns the exit code. Errors are printed, not thrown. */
export async function runCommandLine(args: readonly string[], context: CommandContext): Promise<ExitCode> {
  if (args.length === 0) {
    context.io.stdout.write(welcome())
    return 0
  }
  let code: ExitCode = 0
  let isVerbose = false
  try {
    if (args[0] === PEER_PROCESS) return await (await import('./launch/peer-process.js')).runPlan(context)
    const { own, command } = splitAtMark(args)
    isVerbose = own.includes('--verbose')
    const program = await buildProgram(own, context, (result) => {
      code = result
    })
    if (command !== undefined) program.setOptionValue('command', command)
    const [name, ...rest] = withHelpAsOption(own.filter((arg) => arg !== '--verbose'))
    if (name !== undefined && !name.startsWith('-') && !commandNames.includes(name)) {
      const { suggestCommand } = await import('./help/suggested-command.js')
      suggestCommand(program, name, isVerbose ? ['--verbose', ...rest] : rest)
    }
    await program.parseAsync(commandNames.includes(name) ? withHelpAsOption(own) : own, { from: 'user' })
    return code
  } catch (error) {
    return printError(error, context.io.stderr, isVerbose)
  }
}

/** Turns `help bench engine` into `bench engine --help`, because commander's own command reads only one name. */
const withHelpAsOption = (args: readonly string[]): readonly string[] =>
  args[0] === 'help' ? [...args.slice(1), '--help'] : args

/** Builds the parser, with only the commands that this command line may need. @param exit receives the exit code */
export async function buildProgram(
  args: readonly string[],
  context: CommandContext,
  exit: (code: ExitCode) => void,
): Promise<Command> {
  const program = new Command('skein')
    .description(
      'Fine-tunes or trains one language model on many machines, which can differ in speed and come and go at any time.',
    )
    .version(packageVersion(), '-V, --version', 'prints the version')
    .helpOption('-h, --help', '-h prints the common options, and --help all')
    .helpCommand('help [command]', 'explains a command')
    .option(
      '--verbose',
      'prints every detail, with a diagnostic log and stack traces on stderr; example: --verbose 2> log.txt',
      false,
    )
    .exitOverride()
    .configureOutput({
      writeOut: (text) => void context.io.stdout.write(text),
      writeErr: (text) => void context.io.stderr.write(text),
      // printError prints usage errors and sets their exit code.
      outputError: () => {},
    })
    .configureHelp({ showGlobalOptions: true, optionDescription: describeOption, ...groupedHelp })
    .addHelpText(
      'after',
      `\nExamples:\n${beginnings('skein')}\n\n\`skein help COMMAND\` explains a command and its options.`,
    )
    .addHelpText('afterAll', ({ command }) =>
      args.includes('-h') ? whereToReadOn(namesOf(command).slice(1)) : manualHelp(namesOf(command).at(1)),
    )
  for (const add of await loadCommands(args)) add(program, context, exit)
  if (args.includes('-h')) shortenHelp(program)
  return program
}

/** The words that call a command, such as `skein`, `bench` and `engine`. */
const namesOf = (command: Command | null): readonly string[] =>
  command === null ? [] : [...namesOf(command.parent), command.name()]

/** Loads only the given command. Without a valid one it loads all, to list them or to suggest the closest name. */
function loadCommands(args: readonly string[]): Promise<readonly AddCommand[]> {
  const given = args.find((arg) => arg !== '--verbose') ?? ''
  if (given === '--version' || given === '-V') return Promise.resolve([])
  const loaders = Object.hasOwn(commands, given) ? [commands[given]] : Object.values(commands)
  return Promise.all(loaders.map((load) => load()))
}

/** Describes an option with its default, unless that is false or an empty list. */
function describeOption({
  flags,
  description,
  argChoices,
  defaultValue,
  defaultValueDescription,
}: Option): string {
  const told = new Option(flags, description)
  if (argChoices !== undefined) told.choices(argChoices)
  const isNothing = defaultValue === false || (Array.isArray(defaultValue) && defaultValue.length === 0)
  if (!isNothing) told.default(defaultValue, defaultValueDescription)
  return new Help().optionDescription(told)
}

const beginnings = (program: string): string => `  # fine-tune a model, talk to it, and export it for Ollama
  ${program} example
  ${program} up finetune --from ${exampleModel} --corpus chats.jsonl
  ${program} sample runs/finetune --chat
  ${program} export runs/finetune --gguf
  # help a run that was started with --listen 0.0.0.0 on another machine
  ${program} join TICKET
  # train a small model with three peers on this machine
  ${program} up trio`

/** What `skein` without arguments prints. */
const welcome =
  (): string => `skein fine-tunes or trains one language model on many machines, which can differ in speed and come and go at any time.

To begin:
${beginnings(programName())}

All commands: ${programName()} help
`
