// What a peer without a swarm file was asked to join. Its lock says so, long before it has found the run.

import { resolve } from 'node:path'
import type { PeerOptions } from '../options/peer-options.js'
import type { JoinRequest } from '../store/folder-lock.js'

export const joinRequestOf = ({
  run,
  bootstrap,
  corpus,
}: Pick<PeerOptions, 'run' | 'bootstrap' | 'corpus'>): JoinRequest => ({
  target: run ?? bootstrap.join(),
  corpus: corpus && resolve(corpus),
})
