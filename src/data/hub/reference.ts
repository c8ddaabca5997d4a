// Parses the address of a Hugging Face dataset or model: hf://owner/name, optionally with a part and a
// revision.
import { isMixture } from '../../protocol/swarmfile/mixture.js'
import { dataError } from '../data-error.js'
import { asGguf } from './model-formats.js'

/** A dataset or model on the hub. */
export interface Repository {
  readonly type: 'dataset' | 'model'
  /** `owner/name`. */
  readonly name: string
  readonly revision: string | null
}

export interface HubReference {
  /** `owner/name`. */
  readonly dataset: string
  /** A configuration, folder or file in it; null for its default. */
  readonly part: string | null
  /** Branch, tag or commit; null for the latest on the main branch. */
  readonly revision: string | null
}

const scheme = 'hf://'
const format = /^hf:\/\/([\w.-]+\/[\w.-]+)(?:\/([^@]+?))?\/?(?:@(.+))?$/

export const isHubReference = (corpus: string): boolean => corpus.startsWith(scheme) && !isMixture(corpus)

export const isCommit = (revision: string | null): revision is string => /^[0-9a-f]{40}$/.test(revision ?? '')

/** @throws UserError if it has another format */
export function hubReference(corpus: string): HubReference {
  const found = format.exec(corpus)
  if (found === null)
    throw dataError(
      `${corpus} is not the address of a Hugging Face dataset`,
      'write hf://OWNER/NAME, hf://OWNER/NAME/CONFIGURATION or hf://OWNER/NAME@REVISION, as in hf://roneneldan/TinyStories',
    )
  const [, dataset, part = null, revision = null] = found
  return { dataset, part, revision }
}

/** @throws UserError if it has another format */
export function hubModel(place: string): Repository {
  const [, name, part, revision = null] = format.exec(place) ?? []
  if (part?.toLowerCase().endsWith('.gguf')) {
    const { message, remedy } = asGguf(`${place} is a GGUF file`)
    throw dataError(message, remedy)
  }
  if (name === undefined || part !== undefined)
    throw dataError(
      `${place} is not the address of a Hugging Face model`,
      'write hf://OWNER/NAME or hf://OWNER/NAME@REVISION, as in hf://openai-community/gpt2',
    )
  return { type: 'model', name, revision }
}

export const formatReference = ({ dataset, part, revision }: HubReference): string =>
  [scheme, dataset, part === null ? '' : `/${part}`, revision === null ? '' : `@${revision}`].join('')

/** Removes the revision from the address of a dataset; other corpora are returned unchanged. */
export const withoutRevision = (corpus: string): string =>
  isHubReference(corpus) ? formatReference({ ...hubReference(corpus), revision: null }) : corpus
