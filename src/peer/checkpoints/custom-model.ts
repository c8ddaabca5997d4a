// Finds the module of a run's custom model on this machine. The module is executable code, so it must come from this
// machine's user and never from other peers.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { UserError } from '../../base/user-error.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { contentOfModule, loadCustomModel } from '../../training/model/custom/load.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'

/**
 * Loads a run's custom model from a local file, and copies the file into the run folder for the next start.
 *
 * @param model the run's model, whose `module` identifies the content of the file if it is a custom model
 * @param given the paths that this machine's user has supplied
 * @param copyPath the path of the copy in the run folder
 * @throws UserError if the file is missing or has different content
 */
export async function findCustomModel(
  model: ModelChoice,
  given: readonly (string | null | undefined)[],
  copyPath: string,
): Promise<ModelChoice> {
  const named = given.flatMap((path) => path ?? [])
  const candidates = existsSync(copyPath) ? [...named.filter((path) => existsSync(path)), copyPath] : named
  const resolved = await customModelAmong(candidates, model)
  if (resolved.module !== undefined && resolved.module !== copyPath)
    await saveCustomModel(resolved.module, copyPath)
  return resolved
}

/** Like `findCustomModel`, but only looks at the given paths and stores no copy. */
export async function customModelAmong(
  candidates: readonly string[],
  model: ModelChoice,
): Promise<ModelChoice> {
  if (model.module === undefined) return model
  const content = contentOfModule(model.module)
  const found = candidates.find((path) => contentOfModule(path) === content)
  if (found === undefined && candidates.length > 0)
    throw new UserError(
      'refused',
      `the run trains a different model from the one in ${candidates[0]}`,
      'copy the file from the founder of the run, byte for byte, and pass it with --model',
    )
  const resolved = { ...model, module: found ?? model.module }
  await loadCustomModel(resolved)
  return resolved
}

/** Copies a custom model's module, without which its checkpoints cannot be loaded. An existing copy is kept. */
export async function saveCustomModel(path: string, copyPath: string): Promise<void> {
  if (existsSync(copyPath)) return
  await ensureFolder(dirname(copyPath))
  await writeFileAtomically(copyPath, [await readFile(path)])
}
