// Checks that the storms are effective: if any one safety rule is disabled, some seed breaks a promise.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, stop } from 'esbuild'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { lawMutants, placementMutants } from './law-mutants.js'
import { type Mutant, mutants } from './mutants.js'
import { parts } from './parts.js'

/** Most mutants are found within twenty seeds. Without a mutant, none of these seeds breaks a promise. */
const mostSeeds = 150

const compiled = fileURLToPath(new URL('../../../src', import.meta.url))

describe('Storms', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-mutants-'))
  after(async () => {
    await stop()
    rmSync(folder, { recursive: true, force: true })
  })
  symlinkSync(fileURLToPath(new URL('node_modules', packageRoot)), join(folder, 'node_modules'))

  for (const [i, mutant] of mutants.entries())
    it(`detect that this rule is disabled: ${mutant.rule}`, async () => {
      const { storm } = await mutated<typeof import('../../../src/lab/simulator/storms/storm.js')>(
        mutant,
        'lab/simulator/storms/storm.js',
        join(folder, 'storms', `${i}.mjs`),
      )
      const first = mutant.seed < firstSeedWithTeams ? 0 : firstSeedWithTeams
      for (const seed of [mutant.seed, ...parts(first + 1, first + mostSeeds)])
        if ((await storm(seed)).broken !== null) return
      assert.fail(`none of ${mostSeeds} seeds broke a promise`)
    })

  for (const [i, mutant] of lawMutants.entries())
    it(`leave it to a law of teams to detect that this rule is disabled: ${mutant.rule}`, async () => {
      const { teamLaws } = await mutated<typeof import('./team-laws.js')>(
        mutant,
        '../test/protocol/swarm/team-laws.js',
        join(folder, 'laws', `${i}.mjs`),
      )
      await assert.rejects(teamLaws[mutant.law], assert.AssertionError)
    })

  for (const [i, mutant] of placementMutants.entries())
    it(`leave it to a law of placement to detect that this rule is disabled: ${mutant.rule}`, async () => {
      const { placementLaws } = await mutated<typeof import('./placement-laws.js')>(
        mutant,
        '../test/protocol/swarm/placement-laws.js',
        join(folder, 'placement', `${i}.mjs`),
      )
      await assert.rejects(placementLaws[mutant.law], assert.AssertionError)
    })
})

/** A compiled module, with one piece replaced in one file of the core. */
async function mutated<Module>(
  { file, code, instead }: Omit<Mutant, 'seed'>,
  module: string,
  outfile: string,
): Promise<Module> {
  const pieces = readFileSync(join(compiled, 'protocol', 'core', file), 'utf8').split(code)
  assert.equal(pieces.length, 2, `${file} holds this ${pieces.length - 1} times, not once: ${code}`)
  const contents = pieces.join(instead)
  await build({
    entryPoints: [join(compiled, module)],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    plugins: [
      {
        name: 'mutant',
        setup: ({ onLoad }) => onLoad({ filter: RegExp(`/core/${file}$`) }, () => ({ contents })),
      },
    ],
  })
  return await import(pathToFileURL(outfile).href)
}
