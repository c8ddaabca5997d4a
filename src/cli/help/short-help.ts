// The help that `-h` prints, which fits in 50 lines of 80 columns.

import type { EventEmitter } from 'node:events'
import type { Command } from 'commander'
import { exampleModel } from '../command-line.js'

interface ShortHelp {
  /** The common options by name, each with a description of about one line. */
  readonly options: Readonly<Record<string, string>>
  /** Command lines without `skein`. */
  readonly examples: readonly string[]
}

const from = 'model to start from: a folder, or hf://OWNER/NAME'
const corpus = 'dataset: a file, a folder, or hf://OWNER/NAME'
const set = 'sets any key of the swarm file; may be repeated'
const json = 'prints the result as JSON'
const checkpoint = 'best, last, or the number of a version'
const firstFineTune = `up finetune --from ${exampleModel} --corpus chats.jsonl`

const ofFounders = {
  from,
  corpus,
  for: 'ends the run after this time, such as 90m or 8h',
  until: 'ends the run at this local time, such as 07:00',
  listen: 'address to listen on; 0.0.0.0 lets others join',
  private: 'starts a federated run: each site keeps its dataset',
  set,
}

const ofPeers = {
  threads: 'compute threads of each peer',
  'max-memory': 'memory budget of each peer, in GB',
  web: 'serves a live page of the run',
  out: 'run folder (default: runs/NAME)',
  resume: 'continues a run where it stopped',
}

/** The short help of each command. Commands that are not listed have few enough options to show them all. */
const shortHelps: Readonly<Record<string, ShortHelp | undefined>> = {
  skein: { options: {}, examples: ['example', firstFineTune] },
  'skein up': {
    options: { ...ofFounders, hosts: 'also starts peers on these machines, over SSH', ...ofPeers },
    examples: [firstFineTune, 'up --resume --out runs/finetune'],
  },
  'skein peer': {
    options: {
      name: 'which peer of the file to start',
      ticket: 'ticket of the run to join',
      ...ofFounders,
      ...ofPeers,
    },
    examples: ['peer trio --name anser --listen 0.0.0.0:4001', 'peer trio --name cygnus --ticket skein1...'],
  },
  'skein join': {
    options: {
      name: 'name of this peer, unique in the run',
      corpus: "a local copy of the dataset, or this site's own",
      for: 'leaves the run after this time, such as 90m or 8h',
      until: 'leaves the run at this local time, such as 07:00',
      stay: "stays for later stages, or a group's later runs",
      cluster: 'cluster of machines on the same fast network',
      ...ofPeers,
    },
    examples: ['join skein1... --until 07:00', 'join --resume --out runs/finetune'],
  },
  'skein doctor': {
    options: {
      gpu: 'only tries the GPU, and prints a report',
      corpus,
      engine: 'engine to check (default: the fastest that works)',
      relay: 'multiaddr of a relay to check',
      upnp: 'asks the router whether it forwards ports',
      json,
    },
    examples: ['doctor', 'doctor skein1...'],
  },
  'skein sample': {
    options: {
      chat: 'answers the prompt instead of continuing it',
      system: 'instructions for the model before the first question',
      length: 'maximum number of tokens to generate',
      temperature: 'randomness; 0 always picks the likeliest token',
      checkpoint,
    },
    examples: ['sample runs/finetune --chat', 'sample runs/trio "Once upon a time" --length 300'],
  },
  'skein eval': {
    options: {
      corpus,
      split: 'split or sheet to evaluate on',
      compare: 'compares its answers with those of its base, or of another model',
      answers: 'writes all answers, or predictions for new rows, to a new file',
      metric: 'how answers are scored, if skein should not choose',
      checkpoint,
      json,
    },
    examples: [
      'eval runs/finetune --corpus test.jsonl --compare',
      'eval runs/finetune --corpus new.csv --answers predictions.csv',
    ],
  },
  'skein plan': {
    options: { from, corpus, set, 'on-paper': 'calculates instead of simulating, for large swarms', json },
    examples: ['plan two-clusters'],
  },
  'skein lab': {
    options: {
      quick: 'runs the small version, with one seed',
      real: 'uses real processes on this machine',
      jobs: 'number of runs at the same time',
      out: 'folder for the runs and the table',
      ...{ from, corpus, set, json },
    },
    examples: ['lab heterogeneity --quick'],
  },
}

/** Makes a command and all its subcommands print their short help. @param path the words that call the command */
export function shortenHelp(command: Command, path = command.name()): void {
  const full = command.createHelp()
  const short = shortHelps[path]
  const options =
    short === undefined
      ? command.options.filter(({ hidden }) => !hidden)
      : Object.keys(short.options).map((name) => command.options.find((one) => one.name() === name)!)
  command.configureHelp({
    ...command.configureHelp(),
    showGlobalOptions: false,
    visibleOptions: () => options,
    visibleCommands: () => full.visibleCommands(command).filter((one) => one.name() !== 'help'),
    optionDescription: (option) =>
      short?.options[option.name()] ??
      full.optionDescription(option).replace(/; example: .*?(?= \((?:default|choices):|$)/, ''),
    ...(short && command.parent && { groupItems: (_, visible) => new Map([['Common options:', visible]]) }),
  })
  if (short !== undefined) {
    // commander keeps the texts of `addHelpText` as listeners.
    const emitter = command as Command & EventEmitter
    emitter.removeAllListeners('afterHelp')
    command.addHelpText('after', ['\nExamples:', ...short.examples].join('\n  skein '))
  }
  for (const one of command.commands) shortenHelp(one, `${path} ${one.name()}`)
}

/** The last line of a short help. @param names the words after `skein` that call the command */
export const whereToReadOn = (names: readonly string[]): string =>
  `\n\`skein help ${names.join(' ') || 'COMMAND'}\` shows all options, and where the manual is.`
