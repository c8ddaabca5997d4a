// Notices a library that the command imports, but that no test uses in the installed package.
import assert from 'node:assert/strict'
import { isBuiltin } from 'node:module'
import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { libraryUses } from './library-uses.js'
import { textOf } from './pages.js'

/** Captures the package of a static import, a dynamic import or a require, or whose file is looked up. */
const packageImport =
  /(?:^(?:import|export) (?:.* from )?|\bimport\(\s*|require\(|\.resolve\()['"]((?:@[\w-]+\/)?\w[\w.-]*)['"/]/gm

describe('The libraries that the command imports', () => {
  it('are all listed in library-uses.ts, with the test that uses them in the installed package', () => {
    const sources = globSync('src/**/*.ts', {
      cwd: fileURLToPath(packageRoot),
      ignore: ['src/peer/tab', 'src/views/web/browser', '**/*.d.ts'],
    })
    // The compiled files have no imports of mere types.
    const imported = sources
      .flatMap((path) => [...textOf(`dist/${path.replace(/ts$/, 'js')}`).matchAll(packageImport)])
      .map(([, name]) => name)
      .filter((name) => !isBuiltin(name))
    assert.deepEqual([...new Set(imported)].sort(), Object.values(libraryUses).flat().sort())
  })
})
