// The folder in which this user's programs keep their caches.
import { homedir } from 'node:os'
import { join } from 'node:path'
import { closeToOthers } from './owner-only.js'

export const userCache = (env: NodeJS.ProcessEnv): string => env.XDG_CACHE_HOME || join(homedir(), '.cache')

/** A path in skein's own cache, which this closes to other accounts. */
export function skeinCache(env: NodeJS.ProcessEnv, ...names: string[]): string {
  const root = join(userCache(env), 'skein')
  closeToOthers(root)
  return join(root, ...names)
}
