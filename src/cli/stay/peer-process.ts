// A machine that stays takes part in each run through a process of its own, whose end frees all its memory.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { groupPaths } from '../../peer/store/run-paths.js'
import type { CommandContext } from '../context.js'
import { PEER_PROCESS } from '../context.js'
import { encodePlan, type ViewOptions } from '../launch/peer-plan.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'

/**
 * The founder chooses what is downloaded, and members can fetch it from this machine. So the peer gets neither the
 * owner's login at Hugging Face nor the owner's caches.
 */
export function isolatedEnvironment(env: NodeJS.ProcessEnv, folder: string): NodeJS.ProcessEnv {
  const { HF_TOKEN, HUGGING_FACE_HUB_TOKEN, HF_TOKEN_PATH, HF_HUB_CACHE, HUGGINGFACE_HUB_CACHE, ...rest } =
    env
  const cache = resolve(groupPaths(folder).cache)
  return { ...rest, XDG_CACHE_HOME: cache, HF_HOME: join(cache, 'huggingface') }
}

export interface PeerProcess {
  readonly pid: number | undefined
  /** Resolves with how it failed, or with null. */
  readonly ended: Promise<string | null>
  /** Lets it save and end. */
  stop(): void
}

/** It shares the terminal, so it shows the run itself, and gets Ctrl-C from there. */
export function startPeerProcess(
  { script, io }: CommandContext,
  peer: PeerOptions,
  view: ViewOptions,
): PeerProcess {
  const env = isolatedEnvironment(io.env, peer.folder)
  const child = fork(script, [PEER_PROCESS, peer.name], { env, stdio: ['pipe', 'inherit', 'inherit', 'ipc'] })
  child.stdin?.on('error', () => {}).end(encodePlan({ kind: 'stay', peer, view }))
  return {
    pid: child.pid,
    ended: once(child, 'exit').then(([code, signal]) =>
      code === 0 || code === INTERRUPTED ? null : (signal ?? `exit code ${code}`),
    ),
    stop: () => void (child.connected && child.disconnect()),
  }
}
