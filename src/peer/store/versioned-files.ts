// Files in one folder numbered by version, `version-000012.safetensors`: naming, listing, pruning.

import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { privateFolder } from '../../base/node/owner-only.js'
import { removeFenced } from './fence.js'
import { failedTo, ifMissing } from './store-error.js'

const versionName = /^version-(\d{6,})\.safetensors$/

export interface VersionedFile {
  readonly version: number
  readonly path: string
}

export const versionPath = (folder: string, version: number): string =>
  join(folder, `version-${String(version).padStart(6, '0')}.safetensors`)

/** Newest first; empty if there is no such folder. @throws StoreError */
export const listVersions = async (folder: string): Promise<VersionedFile[]> =>
  versionsAmong(folder, await namesIn(folder))

export function versionsAmong(folder: string, names: readonly string[]): VersionedFile[] {
  const files: VersionedFile[] = []
  for (const name of names) {
    const match = versionName.exec(name)
    if (match !== null) files.push({ version: Number(match[1]), path: join(folder, name) })
  }
  return files.sort((a, b) => b.version - a.version)
}

/** The names in a folder; empty if it does not exist. @throws StoreError */
export const namesIn = (folder: string): Promise<string[]> => readdir(folder).catch(ifMissing(folder, []))

/**
 * Removes the files of all versions but the chosen ones.
 *
 * @param choose gets the versions in the folder, newest first
 * @throws StoreError
 */
export async function keepVersions(
  folder: string,
  choose: (versions: readonly number[]) => readonly number[],
): Promise<void> {
  const files = await listVersions(folder)
  const kept = choose(files.map(({ version }) => version))
  for (const { version, path } of files) if (!kept.includes(version)) await removeFenced(path)
}

/** Creates a folder and any missing parents, for their owner alone. @throws StoreError */
export async function ensureFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true, mode: privateFolder }).catch(failedTo('create', folder))
}
