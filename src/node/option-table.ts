// The options that reach a peer as the user gave them. A row here is all that it takes to add one: the flags of `up`,
// `peer` and `join`, their help, the commands that they suggest, and the fields of `createPeer` follow from it.
import { entriesOf } from '../base/records.js'
import { UserError } from '../base/user-error.js'

export interface OptionRow<Value> {
  /** What the help calls the value. */
  readonly argument: string
  readonly help: string
  /** @throws RangeError that says what was expected */
  parse(text: string): Value
  /** Converts to the unit that the peer uses, if that is another. */
  convert?(value: Value): Value
}

const row = <Value>(option: OptionRow<Value>): OptionRow<Value> => option

/** Parses a whole number of at least `least`, and at most `most` if given. */
export const whole = (least: number, most?: number) => (text: string) => {
  const value = Number(text)
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= least && value <= (most ?? value))
    return value
  const range = most === undefined ? `of at least ${least}` : `from ${least} to ${most}`
  throw new RangeError(`Expected a whole number ${range}.`)
}

/** With less bandwidth, even heartbeats alone would delay each other. */
const LEAST_MEGABITS = 0.5

/** Users give Mbit/s, and the peer counts bytes per second. */
const rate = {
  argument: 'rate',
  parse(text: string): number {
    const value = Number(text)
    if (Number.isFinite(value) && value >= LEAST_MEGABITS) return value
    throw new RangeError(`Expected a number of Mbit/s, at least ${LEAST_MEGABITS}.`)
  },
  convert: (megabits: number) => (megabits * 1e6) / 8,
}

export const optionTable = {
  corpus: row({
    argument: 'path',
    parse: String,
    help: "text to train on instead of the file's: a file or folder with text, tables, JSON or Parquet, optionally compressed as .gz or .zst, a glob pattern for such files, or a Hugging Face data set; `skein data` shows how it is read; example: --corpus hf://roneneldan/TinyStories",
  }),
  threads: row({
    argument: 'n',
    parse: whole(1),
    help: 'compute threads of each peer; example: --threads 2 (default: cores shared among the local peers)',
  }),
  microBatch: row({
    argument: 'n',
    parse: whole(1),
    help: 'sequences processed at once, if a whole batch does not fit in memory; the result is the same; example: --micro-batch 2 (default: the whole batch)',
  }),
  cluster: row({
    argument: 'name',
    parse: String,
    help: 'cluster to join, one of those in the run; example: --cluster south',
  }),
  maxUpload: row({
    ...rate,
    help: 'upload limit of each peer in Mbit/s; example: --max-upload 20 (default: no limit)',
  }),
  maxDownload: row({
    ...rate,
    help: 'download limit of each peer in Mbit/s; example: --max-download 50 (default: no limit)',
  }),
}

export type OptionName = keyof typeof optionTable
type ValueOf<Name extends OptionName> = ReturnType<(typeof optionTable)[Name]['parse']>

/** Options of `skein peer` by their names in camel case, such as `maxUpload` for `--max-upload`. */
export type GivenOptions = { readonly [Name in OptionName]?: ValueOf<Name> }
/** The same as a peer gets them; null for those that were not given. */
export type TableOptions = { readonly [Name in OptionName]: ValueOf<Name> | null }

/**
 * @param otherwise values from the peer's entry in a swarm file
 * @throws UserError for a value that the command line would refuse
 */
export function tableOptions(given: GivenOptions, otherwise: GivenOptions = {}): TableOptions {
  const values = entriesOf<OptionName, OptionRow<unknown>>(optionTable).map(([name, { parse, convert }]) => {
    const value = given[name] ?? otherwise[name]
    if (value === undefined) return [name, null]
    try {
      const parsed = parse(String(value))
      return [name, convert?.(parsed) ?? parsed]
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      throw new UserError(
        'usage',
        `${name} cannot be ${value}. ${error.message.slice(0, -1)}`,
        'change it, or omit it',
      )
    }
  })
  return Object.fromEntries(values)
}
