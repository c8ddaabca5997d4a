// Where a run's files are on disk.
import { dirname, join, resolve } from 'node:path'

export interface RunPaths {
  readonly root: string
  /** events.jsonl, shared by the local peers. */
  readonly events: string
  /** What the run's leaders and validators have reported, on any machine. */
  readonly history: string
  readonly checkpoints: string
  /** The metrics of each local peer, in a folder of its name. */
  readonly tensorboard: string
  readonly genesis: string
  /** The options with which `skein up` started the run. */
  readonly given: string
  /** The secret by which the peers of `skein up` know each other. */
  readonly teamKey: string
  /** The last address of the live page, its secrets, and the links for browsers that join the training. */
  readonly page: string
  /** The error that ended the latest start, if one did. */
  readonly failure: string
  /** The results of the latest `skein eval --compare`. */
  readonly comparison: string
  /** The tokens of the corpus, if they were fetched from other members. */
  readonly corpus: string
  /** The files of a streamed dataset. The list is beside the checkpoints, for runs that continue this one. */
  readonly fileList: string
  /** Its validation set. That is text, so it is not among the checkpoints, which people pass on. */
  readonly validationSet: string
  /** When this machine's copies of those files were last modified. */
  readonly fileTimes: string
  /** The run's tokenizer, if not every machine has it. It is beside the checkpoints, which need it. */
  readonly tokenizer: string
  /** The file of the run's own model, if it trains one; also beside the checkpoints. */
  readonly model: string
}

export interface PeerPaths {
  readonly root: string
  /** Names the peer that owns the journal. Written before the journal's first record. */
  readonly replica: string
  readonly journal: string
  readonly payloads: string
  readonly snapshots: string
  /** The vectors of a large outer state, while the peer runs. */
  readonly vectors: string
  readonly lock: string
  /** The options with which the peer was started, if it was started on its own. */
  readonly given: string
  /** The addresses on which it last listened. */
  readonly listening: string
  readonly key: string
  /** The certificates that make the key's holder a member of the run. */
  readonly membership: string
  /** The revocations that it has heard of. */
  readonly revoked: string
  /** The site's key from the peer's ticket, if that was for a site. */
  readonly siteKey: string
  /** The conversations for replay. */
  readonly replay: string
  /** The latest blocks of a streamed dataset. */
  readonly blocks: string
  /** Where the blocks of a site's own stream begin. */
  readonly cursors: string
  /** Unfinished downloads. */
  readonly partial: string
  /** Folder of the worker's rounds. */
  readonly worker: string
  /** What the codec has not sent of a large model, while the peer runs. */
  readonly residuals: string
  /** The output of a trainer in another process, and the vectors that pass to and from it. */
  readonly trainer: string
  /** Replicas of the run and their last known addresses. */
  readonly contacts: string
  /** The members that a plain worker dials if its relay is gone. */
  readonly relayCandidates: string
  /** What this machine's user has asked the running peer to do. */
  readonly orders: string
  /** The running peer does not train while this file exists. */
  readonly paused: string
  /** The running peer stops when this file is written. */
  readonly stop: string
  /** The running peer stops the run on all machines when this file is written, and then answers in the next. */
  readonly stopRun: string
  readonly stopRunAnswer: string
  /** The peer's current state, written once a second for other programs. */
  readonly status: string
}

/** What the stages of a run share, and what commands have made of its results. */
export const OF_WHOLE_RUN =
  /^(given\.(json|yaml)|team\.key|export(-.+)?|\.skein-report|report\.html|plots|table\.md|curves\.csv|tensorboard)$/

/** Tokens of large texts, shared by all runs in the same folder. */
export const textsBeside = (root: string): string => join(dirname(resolve(root)), '.texts')

/** The keys of peers that took a use of this invitation, but ended before they had joined. */
export const spareKeysBeside = (root: string, invitation: string): string =>
  join(dirname(resolve(root)), `.ticket-${invitation}`)

export const streamPaths = (checkpoints: string) => ({
  fileList: join(checkpoints, 'files.json'),
  validationSet: join(checkpoints, '..', 'validation.tokens'),
  fileTimes: join(checkpoints, '..', 'file-times.json'),
})

export function runPaths(root: string): RunPaths {
  return {
    root,
    events: join(root, 'events.jsonl'),
    history: join(root, 'history'),
    checkpoints: join(root, 'checkpoints'),
    tensorboard: join(root, 'tensorboard'),
    genesis: join(root, 'genesis.json'),
    given: join(root, 'given.json'),
    teamKey: join(root, 'team.key'),
    page: join(root, 'page.json'),
    failure: join(root, 'failure.txt'),
    comparison: join(root, 'comparison.json'),
    corpus: join(root, 'corpus.tokens'),
    ...streamPaths(join(root, 'checkpoints')),
    tokenizer: join(root, 'checkpoints', 'tokenizer.json'),
    model: join(root, 'checkpoints', 'model.mjs'),
  }
}

/** @param peer the peer's name: letters, digits and hyphens */
export function peerPaths(root: string, peer: string): PeerPaths {
  const own = join(root, 'peers', peer)
  return {
    root: own,
    lock: join(own, 'lock'),
    given: join(own, 'given.json'),
    listening: join(own, 'listening.json'),
    key: join(own, 'key'),
    membership: join(own, 'membership'),
    revoked: join(own, 'revoked.json'),
    siteKey: join(own, 'site-key'),
    replica: join(own, 'replica'),
    journal: join(own, 'journal'),
    payloads: join(own, 'payloads'),
    snapshots: join(own, 'snapshots'),
    vectors: join(own, 'vectors'),
    replay: join(own, 'replay'),
    blocks: join(own, 'blocks'),
    cursors: join(own, 'cursors.txt'),
    partial: join(own, 'partial'),
    worker: join(own, 'worker'),
    residuals: join(own, 'residuals'),
    trainer: join(own, 'trainer'),
    contacts: join(own, 'contacts.json'),
    relayCandidates: join(own, 'relay-candidates.json'),
    orders: join(own, 'orders.json'),
    paused: join(own, 'paused'),
    stop: join(own, 'stop'),
    stopRun: join(own, 'stop-run'),
    stopRunAnswer: join(own, 'stop-run.json'),
    status: join(own, 'status.json'),
  }
}

/** The files of a group, which belong to no single run. */
export const groupPaths = (root: string) => ({
  /** In the founder's folder, once it has issued a group ticket: whom it has revoked between runs. */
  revoked: join(root, 'group.json'),
  /** Held by `skein join --stay` for as long as it runs. */
  lock: join(root, 'stay.lock'),
  /** That command ends when this file is written. */
  stop: join(root, 'stay.stop'),
  /** Its downloads, which are kept here so that they count towards its disk limit. */
  cache: join(root, 'cache'),
})
