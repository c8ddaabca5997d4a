// Requests that only the user who started the run may make.
import { keyHeader } from '../../questions.js'

/** From the part of the address that browsers never send. Another page that frames this one cannot know it. */
export const ownerKey = (): string | null => new URLSearchParams(location.hash.slice(1)).get('key')

/** @throws Error with the server's reason */
export async function post(path: string, body = '', signal?: AbortSignal): Promise<Response> {
  const response = await fetch(path, {
    method: 'POST',
    headers: { [keyHeader]: ownerKey() ?? '' },
    body,
    signal,
  })
  if (!response.ok) throw new Error(await response.text())
  return response
}

/** `fetch` reports a lost connection as a TypeError. */
export const failureText = (error: Error): string =>
  error instanceof TypeError ? 'The connection to the run was lost.' : error.message
