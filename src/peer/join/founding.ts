// The start of a run: its genesis, made once by the founder and stored by every peer, and who may join.

import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { builtinName } from '../../data/corpus/corpus.js'
import { isHubReference, withoutRevision } from '../../data/hub/reference.js'
import { isBuiltinTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import type { Hello, HelloAnswer } from '../../protocol/ports/mesh.js'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import { valuesBefore, withValues } from '../../protocol/swarmfile/fitted.js'
import {
  type DataManifest,
  type Genesis,
  genesisText,
  originOf,
  type Start,
} from '../../protocol/swarmfile/genesis.js'
import { type ModelChoice, modelSchema } from '../../protocol/swarmfile/model-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { portableModel } from '../../training/model/custom/load.js'
import { writeFileAtomically } from '../store/atomic.js'
import type { RunPaths } from '../store/run-paths.js'
import { errorCode } from '../store/store-error.js'
import { runDifference } from '../upgrade/run-difference.js'
import { parseStoredGenesis } from '../upgrade/stored-genesis.js'

/**
 * Founds a run from a swarm file. Two runs founded from the same file differ in founder and nonce.
 *
 * @param start the digest of the initial parameters and where every peer can get them; empty if they come
 * from the seed
 * @param run the file's, fitted to the data
 */
export function foundRun(
  swarm: SwarmFile,
  data: DataManifest,
  start: Start,
  founder: PeerId,
  run = swarm.run,
): Genesis {
  const { name, clusters } = swarm
  const genesis = { format: 1, name, run: portableRun(run), data, clusters, founder } as const
  const written = valuesBefore(swarm.run, run)
  const fitted = Object.keys(written).length === 0 ? {} : { written }
  return { ...genesis, ...start, ...fitted, nonce: randomUUID() }
}

/** The genesis with a stop rule that replaces the file's; unchanged for null. */
export const withStopRule = (genesis: Genesis, stop: StopConfig | null): Genesis =>
  stop === null ? genesis : { ...genesis, run: { ...genesis.run, stop }, stopOfFile: genesis.run.stop }

export async function saveGenesis(path: string, genesis: Genesis): Promise<void> {
  await writeFileAtomically(path, [new TextEncoder().encode(genesisText(genesis))])
}

/** The genesis in a run folder; null if there is none. */
export const loadGenesis = async (path: string): Promise<Genesis | null> => storedGenesis(path)

/** The same, for callers that cannot wait. */
export function storedGenesis(path: string): Genesis | null {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null
    throw error
  }
  try {
    return parseStoredGenesis(text)
  } catch (error) {
    throw new UserError(
      'storage',
      `${path} is damaged: ${(error as Error).message}`,
      'restore the file from a backup, or start a new run from the latest checkpoint of this one (run.warmStart)',
      { cause: error },
    )
  }
}

/**
 * Checks that a folder contains a run before anything is written to it.
 *
 * @throws UserError if there is no run to resume
 */
export async function checkHoldsRun({ root, genesis }: RunPaths): Promise<void> {
  if ((await loadGenesis(genesis)) !== null) return
  throw new UserError(
    'storage',
    `there is no run to resume in ${root}: the file ${basename(genesis)}, which every run folder has, is missing`,
    "choose the folder of the run's first peer with --out, or start a new run in another folder without --resume",
  )
}

/**
 * A resumed run keeps its configuration, except for the stop rule.
 *
 * @throws UserError that names the differences
 */
export function checkSameRun(genesis: Genesis, run: RunConfig): void {
  const difference = differenceFrom(genesis, run)
  if (difference === '') return
  throw new UserError(
    'refused',
    `the run in this folder was founded with a different configuration: ${difference}`,
    'undo the change to continue the run, or omit --resume to start a new one',
  )
}

/**
 * A peer that joins with a swarm file must find the run that the file describes.
 *
 * @throws UserError that names the differences
 */
export function checkSameFile(genesis: Genesis, run: RunConfig, name = genesis.name): void {
  const difference = differenceFrom(genesis, run)
  if (difference === '') return
  // With --row, each name ends with that of the row.
  const what =
    name === genesis.name
      ? "the run's configuration differs from the swarm file's"
      : `the run is ${genesis.name}, but you gave ${name}`
  throw new UserError(
    'refused',
    `${what}: ${difference}`,
    "use that run's swarm file, --row, seed and corpus, or join it without a file: skein join TICKET",
  )
}

/** A file that describes no model takes from a fine-tune what `--from` gave its founder, and what follows from it. */
export function withModelOfRun(genesis: Genesis, swarm: SwarmFile): SwarmFile {
  const { run } = swarm
  const isDefault = (kind: string) => canonicalJson(run.model) === canonicalJson(modelSchema.parse({ kind }))
  if (genesis.warmStart === undefined || !['gpt', 'llama'].some(isDefault)) return swarm
  if (differenceFrom(genesis, run) === '') return swarm
  const { model, stop, inner, data: founded } = withValues(genesis.run, genesis.written)
  const { tokenizer, template, specialTokens } = founded
  const data = {
    ...(template && { template }),
    ...(specialTokens && { specialTokens }),
    ...run.data,
    tokenizer,
  }
  const { method } = recipeChooses(run, 'inner.method') ? inner : run.inner
  return { ...swarm, run: { ...run, model, data, stop, inner: { ...run.inner, method } } }
}

/** Compares everything except the stop rule, which each peer chooses for itself. */
export function differenceFrom(genesis: Genesis, run: RunConfig, where = 'on this machine'): string {
  const { stop: _, ...kept } = withValues(genesis.run, genesis.written)
  const { stop: __, ...asked } = portableRun(run)
  return runDifference(canonicalJson(kept), canonicalJson(asked), ['in the run', where])
}

/** The configuration as canonical JSON, which peers compare to tell whether they mean the same run. */
export function comparableRun(run: RunConfig): string {
  return canonicalJson(portableRun(run))
}

/**
 * The run's configuration as it applies with this swarm file, which may set a different stop rule.
 *
 * @param model the model with the path of its file on this machine
 */
export function effectiveGenesis(genesis: Genesis, swarm: SwarmFile | null, model: ModelChoice): Genesis {
  const stop = swarm === null || isReplaced(genesis, swarm.run.stop) ? genesis.run.stop : swarm.run.stop
  return { ...genesis, run: { ...genesis.run, model, stop } }
}

/** Whether the founder's `--for` or `--until` replaced this rule. Peers with the same file must not bring it back. */
const isReplaced = ({ stopOfFile }: Genesis, stop: StopConfig): boolean =>
  stopOfFile !== undefined && canonicalJson(stop) === canonicalJson(stopOfFile)

/** What a member tells a peer that joins: the leader, if known, and its addresses. */
export interface KnownLeader {
  readonly leader: PeerId | null
  readonly leaderAddresses: readonly string[]
}

/** Admits peers that ask for this run, or for no particular run with a matching configuration. */
export function answerHello(
  genesis: Genesis,
  run: RunConfig,
  known: () => KnownLeader,
  hello: Hello,
): HelloAnswer {
  const reason = refusalReason(genesis, run, hello)
  if (reason !== null) return { accepted: false, reason, later: false }
  return { accepted: true, genesis: genesisText(genesis), ...known() }
}

/** @param inUse the run's configuration as it applies here */
function refusalReason(genesis: Genesis, inUse: RunConfig, { run, config }: Hello): string | null {
  const id = originOf(genesis, sha256)
  if (run !== null && run !== id)
    return `this is run ${id.slice(0, 12)} ('${genesis.name}'), not run ${run.slice(0, 12)}`
  if (config === null) return null
  const difference = runDifference(
    comparableRun({ ...withValues(inUse, genesis.written), stop: ruleOfFile(genesis, inUse.stop) }),
    config,
    [`in the run ${genesis.name}`, 'on the joining machine'],
  )
  return difference === '' ? null : `the configurations differ: ${difference}`
}

/** The stop rule in use, or that of the swarm file if the founder's `--for` or `--until` stands in its place. */
export const ruleOfFile = ({ run, stopOfFile }: Genesis, inUse: StopConfig): StopConfig =>
  stopOfFile !== undefined && canonicalJson(inUse) === canonicalJson(run.stop) ? stopOfFile : inUse

/** Stands for a corpus or tokenizer file in a run's configuration, as its path differs between machines. */
export const ownFile = 'file'

/** Whether a corpus is a path on some machine, and not available everywhere. */
export const isOwnCorpus = (corpus: string): boolean => corpus !== builtinName && !isHubReference(corpus)

/**
 * The configuration without anything specific to this machine: the paths of corpus, tokenizer and initial
 * checkpoint. The revision is in the data manifest.
 */
export function portableRun(run: RunConfig): RunConfig {
  const { warmStart: _, ...rest } = run
  const { corpus: given } = run.data
  const corpus = isOwnCorpus(given) || isPrivate(run) ? ownFile : withoutRevision(given)
  // Each site's dataset has its own layout.
  const data = isPrivate(run) ? withoutLayout(run.data) : run.data
  const tokenizer = isBuiltinTokenizer(run.data.tokenizer) ? run.data.tokenizer : ownFile
  return { ...rest, model: portableModel(run.model), data: { ...data, corpus, tokenizer } }
}

/** A ticket asks to join a run, so whoever gives one never wants another. */
export const ticketForFounder = (name: string): UserError =>
  new UserError(
    'usage',
    `a ticket joins an existing run, but ${name} is the first peer of the swarm file and would start a new one`,
    "join with skein join TICKET, or start another of the file's peers with skein peer FILE --name NAME --ticket TICKET; for a new run, leave the ticket out",
  )
