// What Hugging Face's own libraries keep on this machine: the token of `hf auth login`, and their cache. It is
// only read.
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { userCache } from '../../base/node/user-cache.js'
import type { Repository } from './reference.js'

/** Parses a boolean environment variable as Hugging Face's libraries do. */
export const isEnabled = (value = ''): boolean => /^(1|on|yes|true)$/i.test(value)

/** Expands `~` and variables as Hugging Face's libraries do, since paths from an `.env` file never pass a shell. */
const expanded = (path: string, env: NodeJS.ProcessEnv): string =>
  path
    .replace(/^~(?=$|[/\\])/, () => homedir())
    .replace(/\$(?:(\w+)|\{(\w+)\})/g, (whole, bare, braced) => env[bare ?? braced] ?? whole)

const theirHome = (env: NodeJS.ProcessEnv): string => env.HF_HOME || join(userCache(env), 'huggingface')

export const huggingFaceCache = (env: NodeJS.ProcessEnv): string =>
  expanded(env.HF_HUB_CACHE || env.HUGGINGFACE_HUB_CACHE || join(theirHome(env), 'hub'), env)

/** Reads the token of `hf auth login`, if any. An unusable one only causes a warning, as most models need none. */
export async function loginToken(
  env: NodeJS.ProcessEnv,
  warn: (message: string) => void,
): Promise<string | undefined> {
  if (isEnabled(env.HF_HUB_DISABLE_IMPLICIT_TOKEN)) return undefined
  const path = expanded(env.HF_TOKEN_PATH || join(theirHome(env), 'token'), env)
  try {
    const token = (await readFile(path, 'utf8')).trim()
    if (/^hf_[!-~]+$/.test(token)) return token
    if (token !== '') warn(`${path} holds no Hugging Face access token, so none is sent.`)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT') warn(`The access token in ${path} cannot be read (${code}), so none is sent.`)
  }
  return undefined
}

/** A repository's folder in Hugging Face's cache, with `refs/BRANCH`, `snapshots/COMMIT/PATH` and `blobs/HASH`. */
export const huggingFaceFolder = (cache: string, { type, name }: Pick<Repository, 'type' | 'name'>): string =>
  join(cache, `${type}s--${name.replace('/', '--')}`)
