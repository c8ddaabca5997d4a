// Gets the conversations for replay from the cheapest source: the peer's folder, another peer, or its own trainer.

import type { PeerId } from '../../base/ids.js'
import type { Trainer, TrainerSetup } from '../../protocol/ports/trainer.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { unlessStopped } from '../options/alarm.js'
import type { EnteredPeer } from '../phases/enter-run.js'
import { prepareReplay } from './prepare-replay.js'
import { fetchFinishedReplay, fetchReplay } from './shared-replay.js'
import { loadReplay, saveReplay } from './stored-replay.js'

/**
 * Loads the stored conversations, or begins to download them while the engine is being prepared.
 *
 * @returns a function that hands them to the trainer, or has it generate them
 */
export async function beginReplay(
  { entered, disk, mesh, membership, reporter }: EnteredPeer,
  setup: TrainerSetup['replay'],
) {
  const { effectiveGenesis: genesis } = entered
  const { vocabulary } = entered.dataset.tokens
  // A site's conversations may quote its dataset, which stays out of the run folder.
  const storable = isPrivate(genesis.run) ? undefined : setup
  const stored = storable && (await loadReplay(disk.paths.replay, storable, vocabulary))
  const fetched = stored
    ? Promise.resolve(stored)
    : fetchReplay(genesis, mesh, setup, vocabulary, (text) => reporter.note(text))
  const isTrusted = (peer: PeerId) => membership?.invitationOf(peer)?.limits?.role !== 'worker'
  const askOthers =
    storable && (() => fetchFinishedReplay(mesh, mesh.peers().filter(isTrusted), storable, vocabulary))
  return async (trainer: Trainer, stop: AbortSignal) => {
    const replayed = fetched.then((given) => prepareReplay(genesis, trainer, reporter, given, askOthers))
    const conversations = await unlessStopped(replayed, stop)
    if (storable && conversations && !stored) await saveReplay(disk.paths.replay, storable, conversations)
    return conversations
  }
}
