// The options that reach a peer. A row here is all that it takes to add one: the flags of `up`, `peer` and `join`, their
// help, the commands that they suggest, what `--resume` remembers, and the fields of `createPeer` follow from it.

import { entriesOf } from '../../base/records.js'
import { UserError } from '../../base/user-error.js'
import { name as nameSchema } from '../../protocol/swarmfile/values.js'
import { engineNames, parseEngineName } from '../../training/engine/names.js'
import { listenAddress } from './listening.js'
import { durationMs, instantOf } from './times.js'

export interface OptionRow<Value = unknown> {
  /** What the help calls the value; absent for a flag. */
  readonly argument?: string
  readonly help: string
  /** What holds if the option is not given; null by default. An option that holds a list may be repeated. */
  readonly unset?: Value | readonly Value[]
  /** Paths are made absolute before they are stored for `--resume`. */
  readonly isPath?: boolean
  /** Whether the option is left out of what `--resume` takes over. */
  readonly isForOneSession?: boolean
  /** @throws RangeError that says what was expected */
  parse(text: string): Value
  /** Converts to the unit that the peer uses, if that is another. */
  convert?(value: Value): Value
}

const flag = { parse: (text: string) => text === 'true', unset: false as boolean }
const file = { argument: 'file', parse: String, isPath: true }
const named = {
  argument: 'name',
  parse(text: string): string {
    if (text.trim() !== '') return text
    throw new RangeError('Expected a name.')
  },
}
const addresses = { argument: 'address', parse: String, unset: [] as readonly string[] }

/** Parses a whole number of at least `least`, and at most `most` if given. */
export const whole = (least: number, most?: number) => (text: string) => {
  const value = Number(text)
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= least && value <= (most ?? value))
    return value
  const range = most === undefined ? `of at least ${least}` : `from ${least} to ${most}`
  throw new RangeError(`Expected a whole number ${range}.`)
}

/** The lowest bandwidth limit that is accepted. With less bandwidth, even heartbeats alone would delay each other. */
const MIN_MEGABITS = 0.5

/** A larger number is meant in megabytes or bytes. */
const MAX_GIGABYTES = 1_000

/** Users give Mbit/s, and the peer counts bytes per second. */
const rate = {
  argument: 'rate',
  parse(text: string): number {
    const value = Number(text)
    if (Number.isFinite(value) && value >= MIN_MEGABITS) return value
    throw new RangeError(`Expected a number of Mbit/s, at least ${MIN_MEGABITS}.`)
  },
  convert: (megabits: number) => (megabits * 1e6) / 8,
}

/** Taken by every command that runs peers. */
export const commonOptions = {
  corpus: {
    ...file,
    argument: 'path',
    help: "dataset to train on instead of the file's, or in a federated run this machine's own: a file or folder with text, documents, tables, JSON or Parquet, optionally compressed as .gz or .zst, a glob pattern for such files, or a Hugging Face dataset; `skein data` shows how it is read; example: --corpus hf://roneneldan/TinyStories",
  },
  subset: {
    ...named,
    help: 'subset of the dataset: a configuration in its card, or a folder; example: --subset ARC-Easy',
  },
  split: {
    ...named,
    help: 'split or sheet to train on, or for `eval` to evaluate on, or several with commas between them; example: --split train_sft',
  },
  validationSplit: {
    ...named,
    help: 'split or sheet to validate on; example: --validation-split dev (default: validation, or else test)',
  },
  column: {
    ...named,
    help: 'column or field with the text, in tables, JSON and Parquet; example: --column story (default: text)',
  },
  promptColumn: {
    ...named,
    help: 'column or field with the prompts, several with commas between them, or a Jinja template over the columns; needs --answer-column; example: --prompt-column text',
  },
  answerColumn: {
    ...named,
    help: 'column or field with the answers or labels to learn, a path such as answers.text, or a template; example: --answer-column category',
  },
  speaker: {
    ...named,
    help: 'person to imitate in WhatsApp chats, which are then read as conversations; example: --speaker Ada',
  },
  noise: {
    argument: 'drop|keep',
    parse(text: string): 'drop' | 'keep' {
      if (text === 'drop' || text === 'keep') return text
      throw new RangeError('Expected drop or keep.')
    },
    help: 'what to do with base64, SVG and pasted mail headers in texts; example: --noise keep (default: drop)',
  },
  threads: {
    argument: 'n',
    parse: whole(1),
    help: 'compute threads of each peer; example: --threads 2 (default: the physical performance cores, shared among the local peers)',
  },
  microBatch: {
    argument: 'n',
    parse: whole(1),
    help: 'micro-batch size for gradient accumulation; it does not change the result; example: --micro-batch 2 (default: the largest that fits in memory; on a CPU, a smaller one if that is as fast)',
  },
  maxMemory: {
    argument: 'gigabytes',
    parse(text: string): number {
      const value = Number(text.replace(/\s*GB?$/i, ''))
      if (value > 0 && value <= MAX_GIGABYTES) return value
      throw new RangeError('Expected a number of gigabytes, such as 4 or 1.5.')
    },
    convert: (gigabytes: number) => gigabytes * 1e9,
    help: 'memory budget of each peer, in GB; on a GPU, the memory of the GPU; example: --max-memory 4 (default: all that is free)',
  },
  int8: {
    argument: 'auto|off',
    parse(text: string): 'auto' | 'off' {
      if (text === 'auto' || text === 'off') return text
      throw new RangeError('Expected auto or off.')
    },
    help: 'whether a CPU multiplies by the weights in int8 while it trains; auto does so if it is accurate and faster here; example: --int8 off (default: auto)',
  },
  cluster: {
    argument: 'name',
    parse: clusterName,
    help: 'cluster of machines on the same fast network; a new name creates one; example: --cluster south (default: that of the swarm file, or of a member on the local network)',
  },
  maxUpload: {
    ...rate,
    help: 'upload limit of each peer in Mbit/s; example: --max-upload 20 (default: no limit)',
  },
  maxDownload: {
    ...rate,
    help: 'download limit of each peer in Mbit/s; example: --max-download 50 (default: no limit)',
  },
  allowSleep: {
    ...flag,
    help: 'lets this machine fall asleep when nobody uses it, which pauses its training; example: --allow-sleep',
  },
} satisfies Record<string, OptionRow>

/** Commands add the further options by name, since not all take them, or because of their place in the help. */
export const optionTable = {
  ...commonOptions,
  engine: {
    argument: 'name',
    parse: (text: string): string => parseEngineName(text),
    unset: 'auto',
    help: `engine that executes the model, one of ${engineNames.join(', ')}; auto chooses the fastest that works here; example: --engine onnx-cpu`,
  },
  device: {
    argument: 'n',
    parse(text: string): number | string {
      if (text !== 'all' && !text.includes(',')) return whole(0)(text)
      const listed = text === 'all' ? [] : text.split(',').map(whole(0))
      if (new Set(listed).size < listed.length) throw new RangeError('Expected each GPU once.')
      return text
    },
    help: 'which of several GPUs, numbered from 0, for the engines onnx-cuda, tensorflow and torch; a list such as 0,1,2,3 trains with PyTorch on several, and all on whatever a machine has; example: --device 1 (default: the one with the most free memory)',
  },
  model: {
    ...file,
    help: 'model file, for a run that trains a custom model; it contains code, so it is never fetched from other peers; for a model of transformers that is not on Hugging Face, its folder; example: --model own-model.mjs',
  },
  psk: {
    ...file,
    help: 'key of a private network (a swarm.key file), the same for every peer: peers without it cannot connect; makes transfers slower; example: --psk swarm.key',
  },
  resume: {
    ...flag,
    isForOneSession: true,
    help: 'continues a run where it stopped: the one in --out, or the newest one with that name; example: --out runs/trio --resume',
  },
  stopAfter: {
    argument: 'versions',
    parse: whole(1),
    isForOneSession: true,
    help: "ends the run after this many versions instead of the file's run.stop.versions; example: --stop-after 12",
  },
  for: {
    argument: 'time',
    parse(text: string): string {
      durationMs(text)
      return text
    },
    isForOneSession: true,
    help: "ends the run after this time, such as 8h, 90m, 1h30m or 2d, instead of by the file's run.stop; with --resume it counts from now; example: --for 8h",
  },
  until: {
    argument: 'time',
    parse: (text: string) => instantOf(text, Date.now()),
    isForOneSession: true,
    help: "ends the run at this local time, such as 07:00, 7am or 2027-03-01T07:00, instead of by the file's run.stop; example: --until 07:00",
  },
  listen: {
    ...addresses,
    parse: (text: string) => listenAddress(text),
    help: 'address to listen on: an IP address of this machine, with or without a port, or a multiaddr; 0.0.0.0 stands for all addresses, including IPv6; may be repeated; example: --listen 0.0.0.0:4001',
  },
  announce: {
    ...addresses,
    help: 'multiaddr to give to others instead of the ones listened on, for example if a router forwards a port; may be repeated; example: --announce /dns4/attic.example.org/tcp/4001',
  },
  internet: {
    ...flag,
    help: 'lets friends join from other networks, with no server and no router settings; the machines find each other through the public network HyperDHT; implies --listen 0.0.0.0; example: --internet',
  },
  internetBootstrap: {
    ...addresses,
    argument: 'host:port',
    parse(text: string): string {
      const port = Number(/^[\w.-]+:(\d+)$/.exec(text)?.[1])
      if (port >= 1 && port <= 65_535) return text
      throw new RangeError('Expected a name or an IPv4 address, and a port, as in dht.example.org:49737.')
    },
    help: 'bootstrap node of another HyperDHT, to use instead of the public one; tickets carry it; implies --internet; may be repeated; example: --internet-bootstrap dht.example.org:49737',
  },
  upnp: {
    ...flag,
    help: 'asks the router to forward a port to this peer, if it supports UPnP; example: --upnp',
  },
  tlsCertificate: {
    ...file,
    help: 'PEM file with a certificate for addresses with /tls/ws, reloaded when it is renewed; only needed for firewalls that insist on a signed one; example: --tls-certificate fullchain.pem',
  },
  tlsKey: { ...file, help: 'PEM file with its private key; example: --tls-key privkey.pem' },
  relay: {
    ...addresses,
    help: 'multiaddr of a relay for connections that routers would block; may be repeated; example: --relay /ip4/203.0.113.5/tcp/4001/secret/5f3c.../p2p/12D3Koo...',
  },
  link: {
    ...flag,
    help: 'prints a link: anyone who opens it in a browser can help train, without installing anything; example: --listen 0.0.0.0 --link',
  },
} satisfies Record<string, OptionRow>

type Table = typeof optionTable
export type OptionName = keyof Table
type ValueOf<Row extends OptionRow> = Row extends { unset: readonly unknown[] }
  ? readonly ReturnType<Row['parse']>[]
  : ReturnType<Row['parse']>
type NameWithDefault = {
  [Name in OptionName]: Table[Name] extends { unset: unknown } ? Name : never
}[OptionName]

export const optionRows = entriesOf<OptionName, OptionRow>(optionTable)

/** Options of `skein peer` and `skein join` by their names in camel case, such as `maxUpload` for `--max-upload`. */
export type GivenOptions = { readonly [Name in OptionName]?: ValueOf<Table[Name]> }
/** Options as parsed from a command line, which fills in the defaults. */
export type ParsedOptions = GivenOptions & Required<Pick<GivenOptions, NameWithDefault>>
/** Options as a peer gets them; null for those that were not given and have no default. */
export type TableOptions = {
  readonly [Name in OptionName]: ValueOf<Table[Name]> | (Name extends NameWithDefault ? never : null)
}

/**
 * @param otherwise values from the peer's entry in a swarm file
 * @throws UserError for a value that the command line would refuse
 */
export function tableOptions(given: GivenOptions, otherwise: GivenOptions = {}): TableOptions {
  const values = optionRows.map(([name, row]) => {
    const value = given[name] ?? otherwise[name]
    if (value === undefined) return [name, row.unset ?? null]
    const check = (one: unknown) => checked(name, row, one)
    return [name, Array.isArray(row.unset) ? [value].flat().map(check) : check(value)]
  })
  return Object.fromEntries(values) as TableOptions
}

function checked(name: OptionName, { parse, convert }: OptionRow, value: unknown): unknown {
  try {
    const parsed = parse(String(value))
    return convert?.(parsed) ?? parsed
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const expected = error.message.slice(0, -1)
    throw new UserError('usage', `${name} cannot be ${value}. ${expected}`, 'change it, or omit it')
  }
}

function clusterName(text: string): string {
  const { error } = nameSchema.safeParse(text)
  if (error !== undefined) throw new RangeError(`Expected a name: ${error.issues[0].message}.`)
  return text
}
