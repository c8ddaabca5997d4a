// Releases up to 0.24 stored the validation set of a streamed dataset among the checkpoints, which users pass on.

import { rename } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { RunPaths } from '../store/run-paths.js'
import { errorCode, storeError } from '../store/store-error.js'

export const moveValidationSet = ({ checkpoints, validationSet }: RunPaths): Promise<void> =>
  rename(join(checkpoints, basename(validationSet)), validationSet).catch((error) => {
    if (errorCode(error) !== 'ENOENT') throw storeError('write', validationSet, error)
  })
