// Remembers the commit that each branch or tag last had, to go on with it while the hub cannot be asked.
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { writeToCache } from './cache.js'
import { type HubEndpoint, HubUnreachable } from './endpoint.js'
import { huggingFaceFolder } from './huggingface-home.js'
import { isCommit, type Repository } from './reference.js'

const refOf = (repository: Repository, { cache }: HubEndpoint): string =>
  join(huggingFaceFolder(join(cache, 'refs'), repository), encodeURIComponent(repository.revision ?? 'main'))

/**
 * Asks the hub; if there is no answer, uses what this machine has of the last known commit, with a warning.
 *
 * @param kept what this machine has of a commit; null if that is not enough
 * @throws like `ask`
 */
export async function orLastKnown<Found extends { readonly revision: string }>(
  repository: Repository,
  place: HubEndpoint,
  ask: () => Promise<Found>,
  kept: (commit: string) => Promise<Found | null>,
): Promise<Found> {
  const { name, revision } = repository
  try {
    const found = await ask()
    if (!isCommit(revision)) await writeToCache(refOf(repository, place), found.revision)
    return found
  } catch (error) {
    if (!(error instanceof HubUnreachable)) throw error
    for (const commit of isCommit(revision) ? [revision] : await knownCommits(repository, place)) {
      const found = await kept(commit)
      if (found === null) continue
      if (commit !== revision)
        place.warn(
          `Using ${name} as this machine last saw it, at commit ${commit.slice(0, 7)}, because ${error.why}. There may be a newer one.`,
        )
      return found
    }
    throw error
  }
}

/** The commits that skein and Hugging Face's libraries last saw at this revision, the latest first. */
async function knownCommits(repository: Repository, place: HubEndpoint): Promise<readonly string[]> {
  const theirs = join(
    huggingFaceFolder(place.huggingFaceCache, repository),
    'refs',
    repository.revision ?? 'main',
  )
  const seen: { readonly commit: string; readonly ms: number }[] = []
  for (const path of [refOf(repository, place), theirs]) {
    const commit = (await readFile(path, 'utf8').catch(() => '')).trim()
    const file = await stat(path).catch(() => null)
    if (file !== null && isCommit(commit)) seen.push({ commit, ms: file.mtimeMs })
  }
  return seen.sort((a, b) => b.ms - a.ms).map(({ commit }) => commit)
}
