// Finds a trained model on this machine, after fetching it if it is on Hugging Face.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { silentListener } from '../../data/corpus/source.js'
import type { HubListener } from '../../data/hub/hub.js'
import { hubModel, isHubReference } from '../../data/hub/reference.js'
import { refuseUnsupportedModel } from './unsupported-model.js'

/** Loaded on demand. */
const library = () => Promise.all([import('../../data/hub/model.js'), import('../../data/hub/endpoint.js')])

/**
 * @param place hf://OWNER/NAME; anything else is returned unchanged
 * @throws UserError if it cannot be fetched, or is something that skein does not read as a model
 */
export async function ensureLocalModel(
  place: string,
  listener: HubListener = silentListener,
): Promise<string> {
  const path = isHubReference(place) ? await downloaded(place, listener) : place
  await refuseUnsupportedModel(path)
  return path
}

async function downloaded(place: string, listener: HubListener): Promise<string> {
  const [{ fetchModel }, { hubEndpoint }] = await library()
  return fetchModel(
    hubModel(place),
    await hubEndpoint(process.env, listener),
    listener.fetching,
    listener.accept,
  )
}

/**
 * The public address of a model, pinned to its current revision; null if it is only on this machine.
 *
 * @throws like `ensureLocalModel`
 */
export async function publicAddress(
  place: string,
  listener: HubListener = silentListener,
): Promise<string | null> {
  const folder = await ensureLocalModel(place, listener)
  const [{ fetchedFrom }, { cachesOf }] = await library()
  return fetchedFrom(folder, cachesOf(process.env))
}

/** The text of a model's config.json. Downloads nothing else. @throws UserError if there is none */
export async function configOf(place: string): Promise<string> {
  const [{ fetchConfig }, { hubEndpoint }] = await library()
  const text = isHubReference(place)
    ? await fetchConfig(hubModel(place), await hubEndpoint(process.env, silentListener))
    : await readFile(join(place, 'config.json'), 'utf8').catch(() => null)
  if (text !== null) return text
  throw new UserError('data', `${place} has no config.json`, 'give a whole model that transformers saved')
}
