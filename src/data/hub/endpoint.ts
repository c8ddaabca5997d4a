// The address of the Hugging Face hub, access to it, and the meaning of its errors.
import { HubApiError } from '@huggingface/hub'
import { proxySettings } from '../../base/node/proxy-settings.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { UserError } from '../../base/user-error.js'
import { dataError, Outage } from '../data-error.js'
import { huggingFaceCache, isEnabled, loginToken } from './huggingface-home.js'
import { type Waiting, withRetries } from './rate-limit.js'
import type { Repository } from './reference.js'

/** The hub's address, the user's token, and the folder for downloads. */
export interface HubEndpoint extends Pick<Waiting, 'isStreaming'> {
  readonly endpoint: string
  readonly token: string | undefined
  readonly cache: string
  /** The cache of Hugging Face's own libraries. */
  readonly huggingFaceCache: string
  /** Whether the user wants no requests at all. */
  readonly isOffline: boolean
  /** Wait before the first retry; doubles each time. */
  readonly pauseMs: number
  readonly fetch: typeof fetch
  readonly warn: (message: string) => void
}

const pauseMs = 250
/** Enough to connect to another continent and lose a packet on the way. Node would wait for 10 s. */
const briefConnectMs = 3_000
/** A connection is given up after this long without data. Node would wait for five minutes. */
const usualSilenceMs = 30_000

/**
 * Reads the environment variables that Hugging Face's own libraries use.
 *
 * @throws UserError for an invalid proxy
 */
export async function hubEndpoint(
  env: NodeJS.ProcessEnv,
  waiting: Waiting,
  silenceMs?: number,
): Promise<HubEndpoint> {
  const warn = (message: string) => waiting.warn(message)
  const given = (env.HF_TOKEN || env.HUGGING_FACE_HUB_TOKEN)?.trim() || undefined
  const login = given === undefined ? await loginToken(env, warn) : undefined
  const connectMs = waiting.hasOtherSource ? briefConnectMs : undefined
  const ask = withRetries(await fetchOf(env, connectMs, silenceMs), waiting, pauseMs)
  return {
    endpoint: (env.HF_ENDPOINT || 'https://huggingface.co').replace(/\/$/, ''),
    token: given ?? login,
    ...cachesOf(env),
    isOffline: isEnabled(env.HF_HUB_OFFLINE || env.TRANSFORMERS_OFFLINE),
    pauseMs,
    isStreaming: waiting.isStreaming,
    fetch: login === undefined ? ask : orAnonymously(ask),
    warn,
  }
}

export type Caches = Pick<HubEndpoint, 'cache' | 'huggingFaceCache'>

export const cachesOf = (env: NodeJS.ProcessEnv): Caches => ({
  cache: skeinCache(env, 'datasets'),
  huggingFaceCache: huggingFaceCache(env),
})

/** Retries without the token after a 401, so that an expired login does not block access to public files. */
const orAnonymously =
  (ask: typeof fetch): typeof fetch =>
  async (input, init) => {
    const answer = await ask(input, init)
    if (answer.status !== 401) return answer
    await answer.body?.cancel()
    const headers = [...new Headers(init?.headers)].filter(([name]) => name !== 'authorization')
    return ask(input, { ...init, headers })
  }

/** Access options for the library. @throws UserError for an invalid token */
export function accessTo({ endpoint, token, fetch }: HubEndpoint) {
  if (token === undefined) return { hubUrl: endpoint, fetch }
  if (token.startsWith('hf_')) return { hubUrl: endpoint, fetch, accessToken: token }
  throw dataError(
    'HF_TOKEN is not a Hugging Face access token',
    'create one in your account settings there (it begins with hf_), or unset HF_TOKEN for public datasets',
  )
}

export const pageOf = (
  { type, name }: Pick<Repository, 'type' | 'name'>,
  { endpoint }: HubEndpoint,
): string => `${endpoint}${type === 'dataset' ? '/datasets' : ''}/${name}`

/** @param repository must name a commit as its revision */
export const addressOf = (repository: Repository, path: string, place: HubEndpoint): string =>
  `${pageOf(repository, place)}/resolve/${repository.revision}/${path.split('/').map(encodeURIComponent).join('/')}`

/** The hub was not asked, or could not answer. */
export class HubUnreachable extends Outage {
  /** @param why the same in a few words */
  constructor(
    readonly why: string,
    message: string,
    remedy: string,
    cause?: unknown,
  ) {
    super(message, remedy, cause)
  }
}

/** @throws HubUnreachable if the user wants no requests */
export function checkOnline(what: string, { isOffline }: HubEndpoint): void {
  if (!isOffline) return
  const why = 'HF_HUB_OFFLINE or TRANSFORMERS_OFFLINE is set'
  throw new HubUnreachable(
    why,
    `${what} is not on this machine, and ${why}`,
    'set HF_HUB_OFFLINE=0 to download it',
  )
}

export const LOG_IN = 'log in with `hf auth login`, or set HF_TOKEN to an access token'

/** The error for a gated repository, whose files can be listed but not downloaded without access. */
export const gated = (repository: Repository, place: HubEndpoint, cause?: HubApiError): Outage =>
  new Outage(
    `${repository.name} is only available to users who have accepted its conditions${place.token === undefined ? '' : ', and your access token does not show that you have'}`,
    `accept them at ${pageOf(repository, place)} and wait until access is granted; then ${LOG_IN} of that account that may read gated repositories`,
    cause,
  )

/** Whether the hub has refused a request, so that retrying is pointless. */
export const isRefusal = (error: unknown): error is HubApiError =>
  error instanceof HubApiError && error.statusCode < 500 && ![408, 429].includes(error.statusCode)

/** Whether to stop retrying: the user has been told what to do, or has aborted. */
export const isFinal = (error: unknown): boolean =>
  error instanceof UserError || (error as Error).name === 'AbortError'

export const isTimeout = (error: unknown): boolean =>
  error instanceof Error &&
  (/^UND_ERR_\w+_TIMEOUT$/.test((error as NodeJS.ErrnoException).code ?? '') || isTimeout(error.cause))

/** The reason for a failed fetch is in its cause; if a proxy refused, in the cause of that. */
export function reasonOf(error: unknown): string {
  let cause = error as Error
  while (cause.cause instanceof Error) cause = cause.cause
  const { message } = error as Error
  return cause === error ? message : `${message} (${cause.message || cause.name})`
}

/**
 * A fetch that uses the proxy in the environment, which Node's own ignores, and that gives up on silent connections.
 *
 * @param connectTimeout in ms, including the name lookup and the TLS handshake
 * @throws UserError for an invalid proxy
 */
export async function fetchOf(
  env: NodeJS.ProcessEnv,
  connectTimeout?: number,
  silenceMs = usualSilenceMs,
): Promise<typeof fetch> {
  // Loaded only when needed. Once bundled, the package has only a default export.
  const { default: undici } = await import('undici')
  // Few proxies allow tunnels to unencrypted addresses.
  const options = {
    ...proxySettings(env),
    proxyTunnel: false,
    connectTimeout,
    headersTimeout: silenceMs,
    bodyTimeout: silenceMs,
  }
  try {
    const dispatcher = new undici.EnvHttpProxyAgent(options)
    const ask = (input: string, init?: object) => undici.fetch(input, { ...init, dispatcher })
    // undici's fetch is Node's, except that its types belong to another version.
    return ask as unknown as typeof fetch
  } catch (cause) {
    throw dataError(
      `HTTPS_PROXY or HTTP_PROXY is not the address of a proxy: ${(cause as Error).message}`,
      'write it like http://proxy.example:3128, or unset it',
      cause,
    )
  }
}
