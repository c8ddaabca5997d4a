// A resumed run uses the copies in its folder if the files that it was founded with are gone or have changed.
import { existsSync } from 'node:fs'
import { UserError } from '../../base/user-error.js'
import { isHubReference } from '../../data/hub/reference.js'
import { isBuiltinTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { contentOfModule } from '../../training/model/custom/load.js'
import { type RunPaths, runPaths } from '../store/run-paths.js'
import { withClassNumbers } from '../upgrade/class-numbers.js'
import { isOwnCorpus, ownFile } from './founding.js'

/** Replaces paths that no longer lead to the run's files. */
export function withStoredFiles(
  run: RunConfig,
  genesis: Genesis,
  paths: RunPaths,
  tell: (text: string) => void,
): RunConfig {
  const { model, data, warmStart } = run
  const founded = genesis.run
  const isGone = warmStart !== undefined && !isHubReference(warmStart) && !existsSync(warmStart)
  const content = founded.model.module
  return {
    ...run,
    warmStart: isGone ? undefined : warmStart,
    model:
      content === undefined
        ? model
        : { ...model, module: moduleOf(model.module, content, paths.model, tell) },
    data: {
      ...data,
      ...(founded.data.corpus === ownFile && !isOwnCorpus(data.corpus) && { corpus: ownFile }),
      ...(founded.data.tokenizer === ownFile &&
        isBuiltinTokenizer(data.tokenizer) && { tokenizer: paths.tokenizer }),
    },
  }
}

/** A run's settings with other data, and with the tokenizer and the model's code that its folder has. */
export function withData(folder: string, { run, data: manifest }: Genesis, data = run.data): RunConfig {
  const paths = runPaths(folder)
  const placed = {
    ...run,
    model: { ...run.model, ...(run.model.module && { module: paths.model }) },
    data: { ...data, tokenizer: run.data.tokenizer === ownFile ? paths.tokenizer : run.data.tokenizer },
  }
  return withClassNumbers(placed, manifest)
}

/** The user's file comes first, because it may import others beside it. @throws UserError if there is none */
function moduleOf(
  path: string | undefined,
  content: string,
  kept: string,
  tell: (text: string) => void,
): string {
  const isThere = path !== undefined && existsSync(path)
  if (isThere && contentOfModule(path) === content) return path
  const what =
    path === undefined || path === content
      ? "the file of the run's own model is unknown"
      : `the run's own model ${path} ${isThere ? 'has changed since the run was founded' : 'is gone'}`
  if (!existsSync(kept))
    throw new UserError('config', `${what}, and its folder has no copy`, `copy the original file to ${kept}`)
  if (isThere) tell(`${what}; using the copy in ${kept}`)
  return kept
}
