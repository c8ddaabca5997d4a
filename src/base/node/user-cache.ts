// The folder in which this user's programs keep their caches.
import { homedir } from 'node:os'
import { join } from 'node:path'
import { closeToOthers } from './owner-only.js'

export const userCache = (env: NodeJS.ProcessEnv): string => env.XDG_CACHE_HOME || join(homedir(), '.cache')

/** A path in skein's own cache. Earlier releases left that open to other accounts, so it is closed here. */
export function skeinCache(env: NodeJS.ProcessEnv, ...names: string[]): string {
  const root = join(userCache(env), 'skein')
  closeToOthers(root)
  return join(root, ...names)
}
