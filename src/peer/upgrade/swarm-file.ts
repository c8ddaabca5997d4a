// Makes a swarm file for a run folder of an early release, which kept none. The genesis overrules its `run`.

import { isDeepStrictEqual } from 'node:util'
import { stringify } from 'yaml'
import type { PeerId } from '../../base/ids.js'
import { sets } from '../../protocol/swarmfile/assignments.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { readSwarmText } from '../options/swarm-source.js'
import { readStatus } from '../status/last-status.js'
import { peerPaths } from '../store/run-paths.js'

interface StoredRun {
  readonly folder: string
  readonly genesis: Genesis
  /** The stored values of `--set`. */
  readonly set: readonly string[]
  /** The peers in the folder, with the owners of their logs. */
  readonly peers: readonly { readonly name: string; readonly id: PeerId | null }[]
}

interface Made {
  readonly text: string
  readonly set: readonly string[]
  readonly note: string
}

/** @param readyMade the file with the run's name, which is used if it has the run's clusters and peers */
export function missingSwarmFile(run: StoredRun, readyMade: SwarmFile | null): Made {
  const { name, clusters } = run.genesis
  const local = new Set(readyMade?.peers.flatMap((peer) => (peer.local ? [peer.name] : [])))
  const stored = new Set(run.peers.map((peer) => peer.name))
  return isDeepStrictEqual([readyMade?.clusters, local], [clusters, stored])
    ? {
        text: readSwarmText(name),
        set: run.set,
        note: `using the ready-made ${name}, which has the same peers`,
      }
    : fromFolder(run)
}

/** The order of the peers is lost, and so are values that refer to it. */
const stillApplies = sets('run.model', 'run.data', 'run.stop', 'run.warmStart', 'bootstrap', 'relays')

function fromFolder({ folder, genesis, set, peers: stored }: StoredRun): Made {
  const { name, clusters, founder, run } = genesis
  const peers = stored.map(({ name: peer }) => ({
    name: peer,
    cluster: readStatus(peerPaths(folder, peer).status)?.cluster ?? clusters[0].name,
  }))
  // The first peer of a file is the founder, wherever it is.
  const first = peers[stored.findIndex(({ id }) => id === founder)] ?? {
    name: `founder-${founder.slice(-6)}`,
    cluster: clusters[0].name,
    local: false,
  }
  const { model, data, recipe } = run
  const all = [first, ...peers.filter((peer) => peer !== first)]
  const named = new Set([...clusters.map(({ name }) => name), ...all.map(({ cluster }) => cluster)])
  return {
    text: stringify({
      name,
      run: { model, data, recipe: recipe ?? 'off' },
      clusters: [...named].map((name) => ({ name })),
      peers: all,
    }),
    set: set.filter(stillApplies),
    note: 'using the peers in the run folder, without the addresses, speeds and links that a file may have given them',
  }
}
