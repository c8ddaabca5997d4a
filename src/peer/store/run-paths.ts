// Where a run's files are on disk.
import { dirname, join, resolve } from 'node:path'

export type RunPaths = Readonly<ReturnType<typeof runPaths>>
export type PeerPaths = Readonly<ReturnType<typeof peerPaths>>

/** What the stages of a run share, and what commands have made of its results. */
export const OF_WHOLE_RUN =
  /^(given\.(json|yaml)|team\.key|export(-.+)?|\.skein-report|report\.html|plots|table\.md|curves\.csv|tensorboard)$/

/** Tokens of large texts, shared by all runs in the same folder. */
export const textsBeside = (root: string): string => join(dirname(resolve(root)), '.texts')

/** The keys of peers that took a use of this invitation, but ended before they had joined. */
export const spareKeysBeside = (root: string, invitation: string): string =>
  join(dirname(resolve(root)), `.ticket-${invitation}`)

export const streamPaths = (checkpoints: string) => ({
  /** The files of a streamed dataset. The list is beside the checkpoints, for runs that continue this one. */
  fileList: join(checkpoints, 'files.json'),
  /** Its validation set. That is text, so it is not among the checkpoints, which people pass on. */
  validationSet: join(checkpoints, '..', 'validation.tokens'),
  /** When this machine's copies of those files were last modified. */
  fileTimes: join(checkpoints, '..', 'file-times.json'),
})

export const runPaths = (root: string) => ({
  root,
  /** events.jsonl, shared by the local peers. */
  events: join(root, 'events.jsonl'),
  /** What the run's leaders and validators have reported, on any machine. */
  history: join(root, 'history'),
  checkpoints: join(root, 'checkpoints'),
  /** The metrics of each local peer, in a folder of its name. */
  tensorboard: join(root, 'tensorboard'),
  genesis: join(root, 'genesis.json'),
  /** The options with which `skein up` started the run. */
  given: join(root, 'given.json'),
  /** The secret by which the peers of `skein up` know each other. */
  teamKey: join(root, 'team.key'),
  /** The last address of the live page, its secrets, and the links for browsers that join the training. */
  page: join(root, 'page.json'),
  /** The error that ended the latest start, if one did. */
  failure: join(root, 'failure.txt'),
  /** The results of the latest `skein eval --compare`. */
  comparison: join(root, 'comparison.json'),
  /** The tokens of the corpus, if they were fetched from other members. */
  corpus: join(root, 'corpus.tokens'),
  ...streamPaths(join(root, 'checkpoints')),
  /** The run's tokenizer, if not every machine has it. It is beside the checkpoints, which need it. */
  tokenizer: join(root, 'checkpoints', 'tokenizer.json'),
  /** The file of the run's own model, if it trains one; also beside the checkpoints. */
  model: join(root, 'checkpoints', 'model.mjs'),
})

/** @param peer the peer's name: letters, digits and hyphens */
export function peerPaths(root: string, peer: string) {
  const own = join(root, 'peers', peer)
  return {
    root: own,
    lock: join(own, 'lock'),
    /** The options with which the peer was started, if it was started on its own. */
    given: join(own, 'given.json'),
    /** The addresses on which it last listened. */
    listening: join(own, 'listening.json'),
    key: join(own, 'key'),
    /** The certificates that make the key's holder a member of the run. */
    membership: join(own, 'membership'),
    /** The revocations that it has heard of. */
    revoked: join(own, 'revoked.json'),
    /** The site's key from the peer's ticket, if that was for a site. */
    siteKey: join(own, 'site-key'),
    /** Names the peer that owns the journal. Written before the journal's first record. */
    replica: join(own, 'replica'),
    journal: join(own, 'journal'),
    payloads: join(own, 'payloads'),
    snapshots: join(own, 'snapshots'),
    /** The vectors of a large outer state, while the peer runs. */
    vectors: join(own, 'vectors'),
    /** The conversations for replay. */
    replay: join(own, 'replay'),
    /** The latest blocks of a streamed dataset. */
    blocks: join(own, 'blocks'),
    /** Where the blocks of a site's own stream begin. */
    cursors: join(own, 'cursors.txt'),
    /** Unfinished downloads. */
    partial: join(own, 'partial'),
    /** Folder of the worker's rounds. */
    worker: join(own, 'worker'),
    /** What the codec has not sent of a large model, while the peer runs. */
    residuals: join(own, 'residuals'),
    /** The output of a trainer in another process, and the vectors that pass to and from it. */
    trainer: join(own, 'trainer'),
    /** Replicas of the run and their last known addresses. */
    contacts: join(own, 'contacts.json'),
    /** The members that a plain worker dials if its relay is gone. */
    relayCandidates: join(own, 'relay-candidates.json'),
    /** What this machine's user has asked the running peer to do. */
    orders: join(own, 'orders.json'),
    /** The running peer does not train while this file exists. */
    paused: join(own, 'paused'),
    /** The running peer stops when this file is written. */
    stop: join(own, 'stop'),
    /** The running peer stops the run on all machines when this file is written, and then answers in the next. */
    stopRun: join(own, 'stop-run'),
    stopRunAnswer: join(own, 'stop-run.json'),
    /** The peer's current state, written once a second for other programs. */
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
