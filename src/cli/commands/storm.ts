// `skein storm`: simulates whole swarms under faults, and checks that the protocol keeps its promises.
import type { Command } from 'commander'
import { availableCores } from '../../base/node/cores.js'
import type { Coverage } from '../../lab/simulator/storms/coverage.js'
import type { Replay } from '../../lab/simulator/storms/replay.js'
import type { StormResult } from '../../lab/simulator/storms/storm.js'
import type { StormsResult } from '../../lab/simulator/storms/storm-pool.js'
import { clean, cleanLines, count, duration } from '../../views/format/format.js'
import type { CommandContext, ExitCode } from '../context.js'
import type { Io } from '../io.js'
import { wholeNumber } from '../options/run-options.js'
import { ProgressLine } from '../output/progress-line.js'
import { INTERRUPTED, untilInterrupted } from '../supervisor/interrupts.js'

interface StormOptions {
  readonly seeds: number
  readonly from: number
  readonly json: boolean
  readonly transcript: boolean
}

/** Exit code if a promise was broken. */
const BROKEN = 1
const usualSeeds = 200
/** Number of broken storms shown in full; of the others only the seed is listed. */
const maxShown = 3

export function addStorm(program: Command, { io }: CommandContext, exit: (code: ExitCode) => void): void {
  program
    .command('storm')
    .summary('tests the protocol in simulated swarms under faults')
    .description(
      'Simulates whole swarms of 5 to 9 peers in virtual time, with the production code, under crashes, lost disks, partitions, pauses, lying peers and flipped bits, all drawn from the seed. Checks the invariants of the protocol after every event; once the faults stop, the run has to finish. Exits with 1 if an invariant was violated. Ctrl-C stops early and prints the results so far.',
    )
    .option(
      '--seeds <n>',
      'number of storms, one per seed; example: --seeds 2000',
      wholeNumber(1),
      usualSeeds,
    )
    .option('--from <seed>', 'first seed; example: --from 285', wholeNumber(0), 1)
    .option('--transcript', 'prints everything that happened in the broken storms, or in the only one', false)
    .option('--json', 'prints one JSON document and nothing else; example: --json > storms.json', false)
    .addHelpText(
      'after',
      '\nExample:\n  skein storm --seeds 2000\n  skein storm --seeds 1 --from 285 --transcript',
    )
    .action(async (options: StormOptions) => exit(await runStorms(io, options)))
}

async function runStorms(io: Io, { seeds, from, json, transcript }: StormOptions): Promise<ExitCode> {
  const line = new ProgressLine(json ? null : io.stderr)
  const began = performance.now()
  const onResult = progressOn(line, seeds)
  const { result, interrupted } = await untilInterrupted(io, async (signal) => {
    if (line.isLive) line.draw(`0 of ${seeds} storms`)
    else line.print(`${seeds} storms from seed ${from}`)
    const { storms } = await import('../../lab/simulator/storms/storm-pool.js')
    return storms({ first: from, count: seeds, threads: availableCores(), onResult, signal })
  }).finally(() => line.clear())
  const { broken, events, virtualSeconds } = result
  if (json) io.stdout.write(`${JSON.stringify({ seeds: result.seeds, events, virtualSeconds, broken })}\n`)
  else {
    io.stdout.write(`${summary(result, performance.now() - began)}\n`)
    if (transcript && seeds === 1) io.stdout.write(cleanLines((await replayOf(from)).text))
    else
      for (const { seed } of broken.slice(0, maxShown)) io.stdout.write(await brokenStorm(seed, transcript))
  }
  if (broken.length > 0) return BROKEN
  return interrupted ? INTERRUPTED : 0
}

function summary({ seeds, events, virtualSeconds, coverage, broken }: StormsResult, ms: number): string {
  const speed = count(events / (ms / 1000))
  const size = `${count(events)} events, ${duration(virtualSeconds * 1000)} of virtual time`
  return [
    ...coverageLines(coverage),
    '',
    `${seeds} storms, ${size}, in ${duration(ms)}: ${speed} events/s`,
    ...broken.map(({ seed, what }) => `seed ${seed}: ${clean(what.split('\n')[0])}`),
    broken.length === 0
      ? 'no invariant was violated'
      : `invariants were violated in ${broken.length} of ${seeds} storms`,
  ].join('\n')
}

/** One line per group: `entries  apply 60225, assign 76094, ...`. */
export function coverageLines(coverage: Coverage): readonly string[] {
  const groups = new Map<string, string[]>()
  for (const [name, times] of Object.entries(coverage).sort(([a], [b]) => (a < b ? -1 : 1))) {
    const [group, what] = name.split(': ', 2)
    groups.set(group, [...(groups.get(group) ?? []), `${what} ${times}`])
  }
  return [...groups].map(([group, counts]) => `${group}: ${counts.join(', ')}`)
}

async function brokenStorm(seed: number, everything: boolean): Promise<string> {
  const { text, end } = await replayOf(seed)
  const again = `npx skein storm --seeds 1 --from ${seed} --transcript`
  const told = everything ? text : `the last events:\n${end}`
  return `\nseed ${seed}; to replay it: ${again}\n${cleanLines(told)}`
}

async function replayOf(seed: number): Promise<Replay> {
  const { replay } = await import('../../lab/simulator/storms/replay.js')
  return replay(seed)
}

/** Returns a function that counts a finished storm, and redraws the bar with the time left. */
function progressOn(line: ProgressLine, seeds: number): (result: StormResult) => void {
  const began = performance.now()
  let [done, broken] = [0, 0]
  return (result) => {
    done++
    if (result.broken !== null) broken++
    const share = done / seeds
    const leftMs = ((performance.now() - began) / share) * (1 - share)
    line.bar(`${done} of ${seeds} storms${broken === 0 ? '' : `, ${broken} broken`}`, share, leftMs)
  }
}
