// The founder hands a stopped run over to its next stage, which has another genesis and goes on from the same state.
// Afterwards the folder is resumed like any other.

import { mkdir, readFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { quoted } from '../../base/node/shell.js'
import { keysOf } from '../../base/records.js'
import { isArray } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { keyPairOfIdentity } from '../../network/admission/signatures.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { storeStreamFiles } from '../dataset/stream/known-stream.js'
import { revokedBetweenRuns } from '../group/founder-files.js'
import { entryCodec } from '../state/durable-log.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ReplicaLog } from '../store/replica-log.js'
import { peerPaths, runPaths } from '../store/run-paths.js'
import { saveSnapshot } from '../store/snapshot.js'
import { flattenedState } from '../upgrade/hierarchy.js'
import { nextStage, type StageChange } from './next-stage.js'
import { changeStage } from './stage-change.js'
import { peersIn } from './stage-folders.js'
import { furthestReplica, type LastState, lastState, stateOfCheckpoint } from './stored-replica.js'
import { asNextStage } from './succession.js'

/** The founder's name and key, if it is among the peers of a folder. */
export async function founderIn(folder: string, { founder }: Genesis) {
  for (const paths of peersIn(folder)) {
    const key = await readFile(paths.key)
    if (keyPairOfIdentity(key).id === founder) return { name: basename(paths.root), key }
  }
  return null
}

/**
 * Begins the next stage. If the process is killed meanwhile, the folder has one of the two stages whole.
 *
 * @returns the new genesis
 * @throws UserError if the folder lacks the founder or the run's state, or one of its peers is running
 */
export async function handOver(folder: string, previous: Genesis, change: StageChange): Promise<Genesis> {
  const founder = await founderIn(folder, previous)
  if (founder === null) throw cannotHandOver(folder, 'its founder', "do this in the founder's folder")
  return changeStage(folder, async (next) => {
    const { snapshot, close } = await stateIn(folder, previous, change)
    try {
      const { genesis, ledger, fileList } = await nextStage(folder, previous, snapshot.ledger, change)
      const own = peerPaths(next, founder.name)
      await mkdir(own.root, { recursive: true })
      await saveSnapshot(own.snapshots, { ...snapshot, ledger })
      await writeFileAtomically(own.replica, [new TextEncoder().encode(`${previous.founder}\n`)])
      const { log } = await ReplicaLog.open(own.journal, entryCodec)
      await log.persist({ term: ledger.term, vote: null, epoch: ledger.configuration.epoch }, [])
      await log.close()
      const { stream, tokens } = change.dataset ?? {}
      if (stream && tokens && isArray(tokens.heldOut) && !isPrivate(genesis.run))
        await storeStreamFiles(
          runPaths(next),
          { fileList: fileList ?? stream.fileList, times: stream.times },
          tokens.heldOut,
        )
      const { sign } = keyPairOfIdentity(founder.key)
      const revoked = keysOf({ ...ledger.revoked, ...(await revokedBetweenRuns(folder)) })
      return asNextStage(genesis, previous, sign, { revoked })
    } finally {
      await close()
    }
  })
}

async function stateIn(folder: string, genesis: Genesis, { backTo }: StageChange): Promise<LastState> {
  const flattened = backTo ? null : await flattenedState(folder, genesis)
  if (flattened !== null) return flattened
  const replica = await furthestReplica(peersIn(folder))
  if (replica !== null)
    return backTo ? stateOfCheckpoint(replica, genesis.run, backTo.path) : lastState(replica, genesis.run)
  throw cannotHandOver(folder, "the run's state", "copy a replica's folder into its folder peers")
}

const cannotHandOver = (folder: string, lacks: string, remedy: string): UserError =>
  new UserError(
    'usage',
    `the run in ${folder} cannot go on as a next stage, because that folder does not have ${lacks}`,
    `${remedy}, or start a new run from its model with --from ${quoted(folder)}`,
  )
