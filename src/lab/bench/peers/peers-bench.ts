// `skein bench peers`: in every round and on every line, each contestant in turn trains to the target loss.

import { mkdirSync, mkdtempDisposableSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../base/node/package-root.js'
import { openSplit } from '../../../base/node/token-file.js'
import { UserError } from '../../../base/user-error.js'
import { dataShape, loadDataset } from '../../../peer/dataset/load-dataset.js'
import { readSwarmFile } from '../../../peer/options/swarm-source.js'
import { fixedShareOfStep, stepCost } from '../../../protocol/inner/muon-work.js'
import { createDataLoader } from '../../../protocol/inner/reading.js'
import { assignment } from '../../../protocol/swarmfile/assignments.js'
import { paceChanges, secondsPerStep } from '../../../protocol/swarmfile/devices.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { describeModel } from '../../../training/engine/torch/torch-engine.js'
import { modelOf } from '../../../training/model/models.js'
import { packageVersion, thisMachine } from '../result.js'
import { speedChanges, withChurn } from './churn.js'
import {
  describeSettings,
  lengthOf,
  probePython,
  type Settings,
  settingsName,
  settingsOf,
} from './contestants.js'
import { Machines, type Program } from './machines.js'
import { type ContestantName, type LineName, lineNames, lines } from './names.js'
import { hasNamespaces, loopback, NAMESPACES_NEED, openLine } from './network.js'
import { jobText, type PeersResult, type PeersRow } from './peers-row.js'
import { SkeinProgram } from './skein-program.js'
import { torchCommand, torchProgram } from './torch-program.js'
import type { TrainingEvent } from './training.js'
import { type Rules, takeTurn } from './turns.js'

export interface PeersBench {
  readonly only: readonly ContestantName[]
  /** Undefined for all that can be made here. */
  readonly lines?: readonly LineName[]
  /** Undefined for the built-in stories. */
  readonly corpus?: string
  /** Factor on the length of every contestant's schedule. */
  readonly stretch: number
  readonly rounds: number
  /** Whether the pauses after kills are measured too. */
  readonly kills: boolean
  /** Command that runs a Python with PyTorch. */
  readonly python: string
  /** Path of the skein command. */
  readonly script: string
}

/**
 * Measures the contestants in a temporary folder. If the signal ends that, the result has the finished rows.
 *
 * @throws UserError if the text, Python, PyTorch, torchft or a line is missing, before anything is measured
 */
export async function measurePeers(bench: PeersBench, rules: Rules): Promise<PeersResult> {
  const { only, rounds, python, corpus, stretch } = bench
  const { watcher, signal, loss, timing } = rules
  const torch = await lookForTorch(bench, signal)
  const isIsolated = await hasNamespaces()
  if (!isIsolated && bench.lines === undefined)
    watcher.note(`The workers share the loopback device, without a limit: ${NAMESPACES_NEED}.`)
  const chosen = lineNames.filter(
    (line) => bench.lines?.includes(line) ?? (isIsolated || line === 'unlimited'),
  )
  const open = async (line: LineName) =>
    isIsolated || line !== 'unlimited' ? openLine(lines[line], python, signal) : loopback
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'skein-bench-'))
  const folder = temporary.path
  const rows: PeersRow[] = []
  const settings: Record<string, string> = {}

  async function takeTurns(round: number, line: LineName): Promise<void> {
    const job = join(folder, line)
    const network = await open(line)
    try {
      for (const contestant of only.filter((name) => name !== 'alone' || line === chosen[0])) {
        const own = settingsOf(contestant, line)
        const isSwarm = contestant !== 'alone'
        const program = programOf(own, bench, job, jobSettings(corpus, isSwarm && lines[line].hasChurn))
        const steady = (listener: (event: TrainingEvent) => void) =>
          new Machines(program(), network, folder, listener)
        const start = isSwarm && lines[line].hasChurn ? withChurn(steady) : steady
        const kills = isSwarm && bench.kills && line === chosen.findLast((one) => !lines[one].hasChurn)
        const row = await takeTurn({ contestant, line, round, start, kills }, rules)
        settings[settingsName(contestant, line)] = describeSettings(own, stretch)
        rows.push(row)
        watcher.measured(row)
      }
    } finally {
      await network.close()
    }
  }

  try {
    for (const line of chosen)
      await writeJob(
        join(folder, line),
        readSwarmFile(readyMade('race'), jobSettings(corpus, lines[line].hasChurn)),
      )
    // A line that cannot be made must not turn up after the others were measured.
    for (const line of chosen) await (await open(line)).close()
    for (let round = 1; round <= rounds; round++) for (const line of chosen) await takeTurns(round, line)
  } catch (error) {
    if (!signal.aborted) throw error
  }
  const machine = thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch })
  const patienceSeconds = timing.stepMs / 1000
  return { bench: 'peers', machine, loss, job: jobText(corpus, stretch), patienceSeconds, settings, rows }
}

/** The path, because the bare name would mean a file of that name in the current folder, if there is one. */
const readyMade = (name: string): string => fileURLToPath(new URL(`peers/${name}.yaml`, packageRoot))

/** @returns the versions that the rivals use; null if none takes part */
async function lookForTorch({ only, python }: PeersBench, signal: AbortSignal): Promise<string | null> {
  if (only.every((name) => 'file' in settingsOf(name, 'thin'))) return null
  const command = torchCommand(python, ['look'])
  const { torch, torchft } = await probePython(command, signal)
  if (torchft === null) throw new UserError('engine', `${python} has no torchft`, command.remedy)
  return `${torch}, torchft ${torchft}`
}

/** The settings that make a swarm file describe the job: the model and the devices of `race`, and the dataset. */
function jobSettings(corpus: string | undefined, changesSpeeds = false): string[] {
  const race = readSwarmFile(readyMade('race'), [])
  return [
    assignment('run.model', race.run.model),
    assignment('devices.secondsPerStep', race.devices.secondsPerStep),
    ...(changesSpeeds ? [assignment('devices.changes', speedChanges(race))] : []),
    ...(corpus === undefined ? [] : [assignment('run.data.corpus', corpus)]),
  ]
}

function programOf(
  settings: Settings,
  { script, python, stretch }: PeersBench,
  job: string,
  ofJob: readonly string[],
): () => Program {
  const length = lengthOf(settings, stretch)
  if ('args' in settings)
    return () => torchProgram([...settings.args.split(' '), '--steps', `${length}`], python, job)
  const file = readyMade(settings.file)
  const peers = readSwarmFile(file, []).peers.map(({ name }) => name)
  // It is validated about as often as the others.
  const set = [
    ...ofJob,
    assignment('run.stop', { steps: length }),
    assignment('run.validation.everyVersions', peers.length === 1 ? 1 : 4),
  ]
  return () => new SkeinProgram({ script, file, peers, set })
}

/** Writes what all contestants share, for Python to read: the initial model, the dataset and the validation batches. */
async function writeJob(folder: string, file: SwarmFile): Promise<void> {
  const { run } = file
  const { tokens } = await loadDataset(run, run.data.corpus)
  const model = modelOf(run.model, await dataShape(run))
  const split = openSplit(tokens)
  const { count, at } = createDataLoader(split, model.rowLength).heldOut(
    run.inner.batch,
    run.validation.batches,
  )
  const heldOut = Int32Array.from(Array.from({ length: count }, (_, i) => [...at(i)]).flat())
  const { train } = split
  const job = {
    model: describeModel(model, run.inner),
    inner: run.inner,
    secondsPerStep: file.peers.map((peer) => secondsPerStep(file, peer)),
    paceChanges: file.peers.map((peer) => paceChanges(file, peer)),
    muonCost: stepCost(run),
    fixedShare: fixedShareOfStep(run),
  }
  mkdirSync(folder)
  await writeFile(join(folder, 'job.json'), JSON.stringify(job))
  await writeFile(join(folder, 'theta.f32'), model.initial(run.seed))
  await writeFile(join(folder, 'train.i32'), Int32Array.from(train.subarray(0, train.length)))
  await writeFile(join(folder, 'held-out.i32'), heldOut)
}
