// The defaults that depend on other keys. They are written into the file before it is checked, because the schema also
// reads the genesis, whose missing keys have to stay missing.

import { isObject } from '../../base/records.js'
import { allows } from './combinations.js'
import { group, type Unvalidated } from './unvalidated.js'

/**
 * A file that chooses no outer method gets the recipe. With the recipe, updates are compressed and peers keep training
 * without a leader, unless the file says otherwise.
 */
export function withRecipeDefaults(file: Unvalidated): Unvalidated {
  const written = group(file.run)
  const isOpen = group(written.outer).method === undefined && allows(written, 'recipe')
  const { recipe = isOpen ? 'auto' : 'off', compression = {} } = written
  if (recipe !== 'auto' || !isObject(compression) || (file.run !== undefined && !isObject(file.run)))
    return file
  const run = { ...written, recipe, compression: { codec: 'auto', ...compression } }
  return { ...file, run: allows(run, 'apart') ? { apart: 'train', ...run } : run }
}
