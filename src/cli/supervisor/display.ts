// Chooses how to display a run, and displays it.

import { closeSync, existsSync, openSync, readSync, rmSync, statSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { replaceFile } from '../../peer/status/replace-file.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { RunRecord } from '../../protocol/records.js'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { clean } from '../../views/format/format.js'
import { afterRecord, isRepeated, withoutPeer } from '../../views/state/fold.js'
import type { SwarmState } from '../../views/state/swarm-state.js'
import { unseenSwarm } from '../../views/state/swarm-state.js'
import { JsonView } from '../../views/terminal/json.js'
import { PlainView } from '../../views/terminal/plain.js'
import { colorsFor } from '../../views/terminal/screen.js'
import { type SummaryOptions, summaryLines } from '../../views/terminal/summary.js'
import type { View } from '../../views/view.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { HistoryFeed } from './history-feed.js'
import { afterRunCommands } from './next-commands.js'
import { SpikeWatch } from './spike-watch.js'

const FOLLOW_MS = 200

export interface DisplayOptions {
  readonly json: boolean
  readonly verbose: boolean
  /** The peers whose programs' output is printed too. */
  readonly followed?: readonly string[]
  /** The command that would train on other columns. */
  readonly withColumns?: (layout: DataLayout) => string
}

/** Turns a stream of records into a view and, at the end, a summary. */
export class Display {
  readonly #json: boolean
  #state: SwarmState
  #silent = false
  readonly #history: HistoryFeed
  readonly #spikes: SpikeWatch
  #stopFollowing = () => {}
  #hasConversations = false
  #withColumns: DisplayOptions['withColumns']

  private constructor(
    private readonly io: Io,
    { json, withColumns }: DisplayOptions,
    private readonly folder: string,
    private readonly view: View,
    state: SwarmState,
    /** The live page, if it is served. */
    private readonly page: View | null,
  ) {
    this.#json = json
    this.#withColumns = withColumns
    this.#state = state
    const note = (text: string) => this.note(text)
    this.#spikes = new SpikeWatch(folder, note)
    this.#history = new HistoryFeed(folder, (record) => this.#recall(record), page, note)
  }

  /** @param folder of the run */
  static async open(
    io: Io,
    options: DisplayOptions,
    folder: string,
    state: SwarmState,
    page: View | null,
  ): Promise<Display> {
    const display = new Display(io, options, folder, await chooseView(io, options, folder), state, page)
    if (options.followed?.length) await display.#follow(options.followed, folder)
    return display
  }

  /** Prints the output of these peers' programs. It stays off the live page, which others may see. */
  async #follow(peers: readonly string[], folder: string): Promise<void> {
    const { logOf } = await import('../../training/external/program.js')
    const outputs = peers.map(
      (peer) => new FollowedOutput(logOf({ folder: peerPaths(folder, peer).trainer })),
    )
    const print = (isLast = false) => {
      if (this.#silent) return
      for (const [at, output] of outputs.entries())
        for (const line of output.newLines(isLast)) this.view.note(clean(`${peers[at]} | ${line}`))
    }
    const timer = setInterval(print, FOLLOW_MS).unref()
    this.#stopFollowing = () => {
      clearInterval(timer)
      print(true)
    }
  }

  record(record: RunRecord): void {
    if (record.type === 'stage') {
      if (record.version === undefined) this.#state = unseenSwarm([])
      this.note(`the run has moved on: joining stage ${record.stage}`)
    }
    if (record.type === 'run-started') rmSync(runPaths(this.folder).failure, { force: true })
    this.#history.heard(record)
    this.#state = afterRecord(this.#state, record)
    if (record.type === 'text' && record.learned !== undefined) this.#hasConversations = true
    if (!this.#silent) this.view.record(this.#state, record)
    if (!('isPrivate' in record)) this.page?.record(this.#state, record)
    if (record.type === 'validated') this.#spikes.look(this.#state)
    if (record.type === 'text' && record.suggested !== undefined) this.#suggest(record.suggested)
  }

  /** Applies a record from the history. It prints only new ones, and none with `--json`, which mirrors events.jsonl. */
  #recall(record: RunRecord): void {
    const isNews = !isRepeated(this.#state, record) && Date.parse(record.time) >= (this.#state.startedMs ?? 0)
    this.#state = afterRecord(this.#state, record)
    if (isNews && !this.#silent && !this.#json) this.view.record(this.#state, record)
    this.page?.record(this.#state, record)
    if (isNews && record.type === 'validated') this.#spikes.look(this.#state)
  }

  /** Suggests training on other columns. It does so only once, although every peer reads the table. */
  #suggest(columns: DataLayout): void {
    if (this.#silent || this.#withColumns === undefined) return
    this.view.note(
      `to learn the answers instead, stop this run and start:\n  ${clean(this.#withColumns(columns))}`,
    )
    this.#withColumns = undefined
  }

  /** @param gone the peer whose process has ended, if the note is about that */
  note(text: string, gone?: string): void {
    if (gone !== undefined) this.#state = withoutPeer(this.#state, gone)
    if (!this.#silent) this.view.note(text)
    this.page?.note(text, gone)
  }

  /** Takes the records of a peer from the run's history, because they no longer arrive from the peer itself. */
  followInHistory(session: string): void {
    this.#history.include(session)
  }

  /** Stops printing, because nobody reads the output any more. */
  silence(): void {
    this.#silent = true
  }

  /** Ends the view without a summary. @param error what ended the run here, for the page and `skein runs` */
  close(error?: Error): void {
    const { config } = this.#state
    // An error may quote a private dataset.
    const failure = config && isPrivate(config) && error ? 'its terminal says why' : error?.message
    const paths = runPaths(this.folder)
    // The folder of a run that never began stays empty, so that the same command can use it again.
    if (failure !== undefined && config !== null && existsSync(paths.genesis))
      replaceFile(paths.failure, failure)
    this.#history.close()
    this.#stopFollowing()
    if (!this.#silent) this.view.close()
    this.#silent = true
    this.page?.close(failure)
  }

  /** Whether the run folder contains a trained model. */
  get hasCheckpoint(): boolean {
    return this.#state.checkpoint !== null
  }

  /** The commands to suggest once the run has finished. */
  get afterRun(): readonly string[] {
    return afterRunCommands(this.folder, this.#state, this.#hasConversations)
  }

  /**
   * Closes the view and prints the summary.
   *
   * @param next suggested commands
   * @param why this peer ended by itself
   */
  summarize(next: readonly string[], why?: Pick<SummaryOptions, 'ended' | 'left'>): void {
    if (this.#silent) return
    this.close()
    if (this.#json) return
    const columns = this.io.stdout.columns ?? 100
    const colors = colorsFor(this.io.stdout, this.io.env)
    const kept = existsSync(this.folder) ? this.folder : null
    const commands = next.concat(this.#spikes.command ?? [])
    const lines = summaryLines(this.#state, { columns, colors, folder: kept, next: commands, ...why })
    this.io.stdout.write(`${lines.join('\n')}\n`)
  }
}

/** Minimum number of columns for the live view; a terminal that does not report its size has none. */
const narrowest = 20

/** JSON if asked for, the live view on a terminal, plain lines everywhere else and together with a log. */
async function chooseView(
  io: Io,
  { json, verbose, followed }: DisplayOptions,
  folder: string,
): Promise<View> {
  if (json) return new JsonView(io.stdout, io.stderr)
  const isPlain = io.stdout.isTTY !== true || io.env.TERM === 'dumb' || io.stdout.columns < narrowest
  if (isPlain || verbose || followed?.length) return new PlainView(io.stdout, verbose ? 'verbose' : 'brief')
  // Loaded on demand, because it takes longer than all other views.
  const { LiveView } = await import('../../views/terminal/live.js')
  return new LiveView(io.stdout, colorsFor(io.stdout, io.env), commandLine(['ticket', folder]))
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** The text after the last carriage return, which is what a terminal shows of a redrawn progress bar. */
const lastState = (line: string): string => line.slice(line.trimEnd().lastIndexOf('\r') + 1)

/** Reads the lines that a peer's program adds to its log, for --follow. */
class FollowedOutput {
  readonly #decoder = new StringDecoder()
  #position: number
  #unfinished = ''

  /** Skips what is there already. The file need not exist yet. */
  constructor(private readonly path: string) {
    this.#position = sizeOf(path)
  }

  /** @param isLast also gives a line that has no end yet */
  newLines(isLast = false): string[] {
    const lines = (this.#unfinished + this.#added()).split('\n').map(lastState)
    this.#unfinished = isLast ? '' : lines.pop()!
    return lines.map((line) => line.trimEnd()).filter(Boolean)
  }

  #added(): string {
    const added = Buffer.alloc(Math.max(0, sizeOf(this.path) - this.#position))
    if (added.length === 0) return ''
    const file = openSync(this.path, 'r')
    const read = readSync(file, added, 0, added.length, this.#position)
    closeSync(file)
    this.#position += read
    return this.#decoder.write(added.subarray(0, read))
  }
}
