// How a peer enters its run: it founds it, continues the one in its folder, or finds it on the network.

import { once } from 'node:events'
import type { RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { keysOf } from '../../base/records.js'
import { isArray } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { type Roster, revocationsIn } from '../../protocol/core/ledger/tickets.js'
import type { Address } from '../../protocol/core/messages.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import { fitToWorkers } from '../../protocol/recipe/fitting.js'
import { isExternal, isLoop } from '../../protocol/swarmfile/external.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import { type Genesis, originOf, runIdOf } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { whyNoGroup } from '../../protocol/swarmfile/stages.js'
import type { Sign } from '../../protocol/wire/certificates.js'
import { continuationOf } from '../checkpoints/continuation.js'
import { findCustomModel } from '../checkpoints/custom-model.js'
import { checkDatasetIsChosen } from '../checkpoints/earlier-dataset.js'
import { warmStartOf } from '../checkpoints/warm-start.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { type Dataset, unknownData } from '../dataset/dataset.js'
import { CorpusCopy } from '../dataset/fetched-corpus.js'
import { type FittedText, loadCommonText } from '../dataset/fitted-run.js'
import { checkHasLayout, refusingIdleLayout } from '../dataset/idle-layout.js'
import { withRunTemplate } from '../dataset/run-template.js'
import { loadOwnText, withoutIdentity } from '../dataset/site-dataset.js'
import { storeStreamFiles } from '../dataset/stream/known-stream.js'
import { type ExternalModel, foundExternal, joinExternal } from '../external/external-model.js'
import { checkTrainerOptions } from '../external/external-options.js'
import { revokedBetweenRuns } from '../group/founder-files.js'
import { checkFounderRole } from '../holder.js'
import { checkNotOver, initialStopRule } from '../options/deadline.js'
import { checkEffects } from '../options/idle-options.js'
import type { PeerOptions } from '../options/peer-options.js'
import type { Inbox } from '../phases/inbox.js'
import { checkCanFit } from '../preflight/least-memory.js'
import { exportNotice, repetitionNotice } from '../preflight/start-notices.js'
import { cachedBase } from '../pretrained/base-file.js'
import { decoderOf } from '../pretrained/pretrained.js'
import type { Reporter } from '../reporter.js'
import { defaultCluster, runFigures, withPlan } from '../setup.js'
import { archivedLedger, isWholeRun, previousStage } from '../stages/stage-folders.js'
import { asNextStage, inheritedFrom } from '../stages/succession.js'
import { runPaths, textsBeside } from '../store/run-paths.js'
import { isRetired } from '../upgrade/stored-genesis.js'
import {
  checkSameFile,
  checkSameRun,
  effectiveGenesis,
  foundRun,
  loadGenesis,
  withModelOfRun,
  withStopRule,
} from './founding.js'
import { RunSearch } from './joining.js'
import { localBase } from './local-base.js'
import { localText, type RunFetch } from './local-text.js'
import type { Membership } from './membership.js'
import { announceCluster, findCluster } from './placement.js'

export interface JoinedRun {
  readonly run: RunId
  /** The run's original genesis; its hash is the run's id. */
  readonly genesis: Genesis
  /** The genesis with this peer's own stop rule. */
  readonly effectiveGenesis: Genesis
  readonly dataset: Dataset
  /** The path of the frozen weights, if the run has adapters and this peer trains. */
  readonly base?: string
  /** The model, if another process trains it. Whoever has entered the run closes its program. */
  readonly external?: ExternalModel
  /** Whether this peer founds the run. */
  readonly founds: boolean
  /** What the first ledger takes over, if this peer founds a later stage. */
  readonly inherited?: Roster
  /** Whether the folder already has the genesis. */
  readonly isKept: boolean
  /** The cluster that this peer is in. */
  readonly cluster: string
}

/** What a peer needs to enter its run. */
export interface JoinContext {
  readonly mesh: Mesh
  /** This peer's membership; null in a run that is open to everyone. */
  readonly membership: Membership | null
  readonly sign: Sign
  readonly reporter: Reporter
  /** The cluster that the peer was in before; null if it is new. */
  readonly before: string | null
  /** The replicas that it remembers. */
  readonly contacts?: readonly Address[]
  readonly stop: AbortSignal
}

/** Founds a run. */
export async function foundNewRun(
  options: PeerOptions,
  { mesh: { self }, membership, sign, reporter, stop }: JoinContext,
): Promise<JoinedRun> {
  const { swarm } = options
  if (swarm === null) throw new Error('Founding a run requires a swarm file.')
  checkFounderRole(options)
  checkTrainerOptions(options, swarm.run)
  checkHasLayout(swarm.run)
  checkNotOver(initialStopRule(options) ?? swarm.run.stop, Date.now())
  const listener = refusingIdleLayout(corpusReports(reporter, stop))
  const cluster = clusterFor(options, swarm, null)
  const texts = textsBeside(options.folder)
  const launch = {
    isTimed: initialStopRule(options) !== null,
    machines: options.machines ?? swarm.peers.length,
  }
  const load = (written: RunConfig) =>
    isPrivate(written)
      ? loadOwnText(written, refusingIdleLayout(corpusReports(reporter.privately, stop)), texts)
      : loadCommonText(written, listener, texts, written.data.corpus, launch)
  const text = isLoop(swarm.run)
    ? { dataset: unknownData, run: withValues(swarm.run, { 'inner.split': null, 'inner.overlap': null }) }
    : await withRunTemplate(swarm.run, load, listener)
  const { dataset } = text
  if (options.corpus === null) await checkDatasetIsChosen(swarm, dataset.manifest)
  const { run, ...continued } = await continuationOf(text, listener, launch)
  for (const notice of [exportNotice(run, dataset), repetitionNotice(run, dataset)])
    if (notice !== null) reporter.warn(notice)
  const { heldOut } = dataset.tokens
  if (dataset.stream !== undefined && !isPrivate(run) && isArray(heldOut))
    await storeStreamFiles(runPaths(options.folder), dataset.stream, heldOut)
  const external = isExternal(run) ? await foundExternal(run, options, { reporter, stop }) : undefined
  const start = external?.start ?? { ...(await warmStartOf(run, dataset, listener)), ...continued }
  const steps = options.isStopTyped ? null : external?.program?.hello.steps
  const rule = initialStopRule(options) ?? (steps ? { steps } : null)
  const manifest = isPrivate(run) ? withoutIdentity(dataset.manifest) : dataset.manifest
  // Where peers are not grouped by network, those that name no cluster join the first.
  const isListed = swarm.clusters.some(({ name }) => name === cluster)
  const clusters = isListed ? swarm.clusters : [{ name: cluster }, ...swarm.clusters]
  const founded = withStopRule(
    foundRun({ ...swarm, clusters }, manifest, start, self, fitToWorkers(run, swarm, launch.machines)),
    rule,
  )
  const planned = withPlan(founded, runFigures({ run, ...start }, dataset, external?.tensors))
  const { genesis, inherited } = await afterPreviousStage(planned, options, membership, sign)
  return {
    ...entered(genesis, options, { dataset, run }, cluster),
    inherited,
    founds: true,
    external,
    base: start.frozen && cachedBase(start.frozen),
  }
}

/** A run that is founded in the folder of a finished one is its next stage. */
async function afterPreviousStage(
  genesis: Genesis,
  { folder }: PeerOptions,
  membership: Membership | null,
  sign: Sign,
): Promise<Pick<JoinedRun, 'genesis' | 'inherited'>> {
  const place = previousStage(folder)
  if (place === null) return { genesis }
  const previous = await loadGenesis(runPaths(place).genesis)
  const ledger = await archivedLedger(place, genesis.founder)
  const isOffer = isWholeRun(place)
  if (
    previous?.founder !== genesis.founder ||
    ledger === null ||
    previous.run.membership !== genesis.run.membership ||
    (isOffer ? whyNoGroup(genesis.run) !== null : isPrivate(genesis.run))
  )
    throw new UserError(
      'usage',
      `the members of the run in ${folder} cannot follow: they need the same founder and the same kind of membership, in a run that is not federated`,
      `start a new run from its model: leave out --resume and --out, and add --from ${folder}`,
    )
  const inherited = inheritedFrom({
    ...ledger,
    revoked: { ...ledger.revoked, ...(await revokedBetweenRuns(folder)) },
  })
  const revoked = keysOf(inherited.revoked)
  if (membership !== null) membership.checks.stored = inherited
  membership?.revocations.add(revocationsIn(inherited))
  return { genesis: asNextStage(genesis, previous, sign, { isOffer, revoked }), inherited }
}

/**
 * Continues the run in the peer's own folder, which requires no other peer.
 *
 * @throws UserError if a different run was asked for
 */
export async function continueRun(
  options: PeerOptions,
  kept: Genesis,
  entering: JoinContext,
): Promise<JoinedRun> {
  const run = originOf(kept, sha256)
  if (options.run !== null && options.run !== run)
    throw new UserError(
      'refused',
      `the folder ${options.folder} contains run ${run.slice(0, 12)}, but the ticket is for run ${options.run.slice(0, 12)}`,
      "choose that run's folder with --out, or join it as a new peer without --resume",
    )
  const cluster = clusterFor(options, kept, entering.before)
  if (isRetired(kept)) return awaitNextStage(kept, cluster, entering)
  // A swarm file describes how its run began, and cannot know what the founder has changed in a handover.
  if (options.swarm !== null && kept.handover === undefined) checkSameRun(kept, options.swarm.run)
  return { ...(await equippedFor(kept, cluster, options, entering)), isKept: true }
}

/** Calls the members until one of them is in a later stage, which aborts this start. */
async function awaitNextStage(genesis: Genesis, cluster: string, entering: JoinContext): Promise<never> {
  const { reporter, stop } = entering
  reporter.note('Waiting for the founder to resume the run, which has to go on as a next stage.')
  enterAt(entering, genesis, cluster)
  if (!stop.aborted) await once(stop, 'abort')
  throw new DOMException('stopped', 'AbortError')
}

/** Looks for the run, then gets the text it trains on. */
export async function joinRun(given: PeerOptions, inbox: Inbox, entering: JoinContext): Promise<JoinedRun> {
  const { mesh, membership, reporter, stop } = entering
  const search = new RunSearch(given, reporter)
  // If the run is not open to everyone, peers are asked before they count as connected.
  const place = membership ?? inbox
  place.search = { greet: (peer) => search.greet(mesh, peer), lost: (peer) => search.lost(peer) }
  for (const peer of membership?.arrivals ?? inbox.connectedPeers) search.greet(mesh, peer)
  const genesis = await search.run(mesh, stop)
  place.search = null
  const options = { ...given, swarm: given.swarm && withModelOfRun(genesis, given.swarm) }
  // With tickets, members don't compare configurations, because that would reveal another run's.
  if (membership !== null && options.swarm !== null && genesis.handover === undefined)
    checkSameFile(genesis, options.swarm.run, options.swarm.name)
  checkEffects({ model: options.model ?? undefined }, options.listen, genesis.run)
  return equippedFor(genesis, await clusterOfJoiner(options, genesis, entering), options, entering)
}

async function clusterOfJoiner(
  options: PeerOptions,
  genesis: Genesis,
  entering: JoinContext,
): Promise<string> {
  const cluster = clusterFor(options, genesis, null)
  if (!genesis.run.outer.aggregate) return cluster
  const run = runIdOf(genesis, sha256)
  enterAt(entering, genesis, cluster)
  if (isUnplaced(options)) return findCluster(run, options.name, entering)
  announceCluster(run, options.name, cluster, entering.mesh, entering.stop)
  return cluster
}

/** The peer's cluster: the one asked for, or else that in the swarm file, its previous one, or the run's default. */
function clusterFor(
  { cluster, swarm, name }: PeerOptions,
  genesis: Pick<Genesis, 'clusters' | 'run'>,
  before: string | null,
): string {
  return (
    cluster ?? swarm?.peers.find((peer) => peer.name === name)?.cluster ?? before ?? defaultCluster(genesis)
  )
}

const isUnplaced = ({ cluster, swarm }: PeerOptions): boolean => cluster === null && swarm === null

/** Members only serve data to peers that have entered the run. */
function enterAt({ mesh, membership, contacts = [] }: JoinContext, genesis: Genesis, cluster: string): void {
  membership?.enter(genesis, () => ({ leader: null, leaderAddresses: [] }))
  mesh.enter(runIdOf(genesis, sha256), cluster, originOf(genesis, sha256))
  for (const { peer, addresses } of contacts) mesh.call(peer, addresses, 'memory')
}

/** Gets what it takes to train in an existing run: the model's code, the text, the base and an external program. */
async function equippedFor(
  genesis: Genesis,
  cluster: string,
  options: PeerOptions,
  entering: JoinContext,
): Promise<JoinedRun> {
  const { run, data: manifest } = genesis
  const paths = runPaths(options.folder)
  const wanted = { ...entering, manifest, paths, enter: () => enterAt(entering, genesis, cluster) }
  const model = await findCustomModel(
    run.model,
    [options.model, options.swarm?.run.model.module],
    paths.model,
  )
  const text = await textOf(genesis, model, options, wanted)
  return {
    ...entered(genesis, options, text, cluster),
    base: await baseOf(genesis, options, wanted),
    external: isExternal(run) ? await joinExternal(genesis, options, wanted) : undefined,
  }
}

async function baseOf(
  { frozen, run, data }: Genesis,
  { role, swarm, maxMemory }: PeerOptions,
  wanted: RunFetch,
): Promise<string | undefined> {
  if (frozen === undefined || run.adapter === undefined || role === 'holder') return undefined
  checkCanFit(decoderOf(run.model, data.vocabulary), run.adapter, maxMemory, true)
  return localBase(frozen, run.adapter.baseBits, { ...wanted, own: swarm?.run.warmStart })
}

async function textOf(
  genesis: Genesis,
  model: ModelChoice,
  options: PeerOptions,
  wanted: RunFetch,
): Promise<FittedText> {
  checkTrainerOptions(options, genesis.run)
  if (isLoop(genesis.run)) return { dataset: unknownData, run: genesis.run }
  const text = await localText(genesis, model, options, wanted)
  // Neighbours that join while this peer fetches the base model get the dataset here, and not from another cluster.
  if (!isPrivate(genesis.run)) wanted.mesh.serve(new CorpusCopy(text.dataset, genesis.run.data.shards).serve)
  return text
}

function entered(
  genesis: Genesis,
  { swarm }: PeerOptions,
  { dataset, run }: FittedText,
  cluster: string,
): JoinedRun {
  const effective = effectiveGenesis(genesis, swarm, run.model)
  return {
    run: runIdOf(genesis, sha256),
    genesis,
    effectiveGenesis: { ...effective, run: { ...effective.run, inner: run.inner } },
    dataset,
    founds: false,
    isKept: false,
    cluster,
  }
}
