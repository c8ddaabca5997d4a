// Mutation tests: if any one rule of the protocol is disabled, a storm or a targeted test has to fail.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, stop } from 'esbuild'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { scenarioOf } from '../../../src/lab/simulator/storms/scenario.js'
import { storm as unchangedStorm } from '../../../src/lab/simulator/storms/storm.js'
import { lawMutants, placementMutants } from './law-mutants.js'
import { type Mutant, mutants, mutatedCode } from './mutants.js'
import { recoveryMutants } from './recovery-mutants.js'
import { waitingMutants } from './waiting-mutants.js'

/** Most mutants are found within twenty seeds, and the rarest within a few hundred. */
const mostSeeds = 2_000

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
      for (const seed of seedsLike(mutant.seed)) {
        const { broken } = await storm(seed)
        if (broken === null || mutant.reported?.test(broken) === false || !(await passesUnchanged(seed)))
          continue
        if (seed !== mutant.seed) replaceSeed(mutant, seed)
        return
      }
      assert.fail(`none of ${mostSeeds} seeds broke a promise`)
    }).timeout(mostSeeds * 1_000)

  const lawsOf = {
    team: lawMutants,
    placement: placementMutants,
    recovery: recoveryMutants,
    waiting: waitingMutants,
  }
  for (const [topic, ofTopic] of Object.entries(lawsOf))
    for (const [i, mutant] of ofTopic.entries())
      it(`leave it to a ${topic} law to detect that this rule is disabled: ${mutant.rule}`, async () => {
        const module = await mutated<Record<string, Record<string, () => Promise<void>>>>(
          mutant,
          `../test/protocol/swarm/${topic}-laws.js`,
          join(folder, topic, `${i}.mjs`),
        )
        await assert.rejects(module[`${topic}Laws`][mutant.law], assert.AssertionError)
      })
})

/** Yields a seed and then later seeds with the same features, as any change to the core changes what a seed does. */
function* seedsLike(first: number): Generator<number> {
  const wanted = scenarioOf(first).run
  for (let seed = first, found = 0; found < mostSeeds; seed++) {
    const { run, breaksWorker } = scenarioOf(seed)
    const { data, apart } = run
    // Those storms take several times as long.
    if (breaksWorker) continue
    if (wanted.data.at !== data.at || (wanted.apart === 'train' && apart !== 'train')) continue
    found++
    yield seed
  }
}

const passingSeeds = new Set<number>()

/** Whether a storm passes on the unchanged code. If it fails there too, it says nothing about a mutant. */
async function passesUnchanged(seed: number): Promise<boolean> {
  if (!passingSeeds.has(seed) && (await unchangedStorm(seed)).broken === null) passingSeeds.add(seed)
  return passingSeeds.has(seed)
}

function replaceSeed({ rule }: Mutant, seed: number): void {
  console.log(`      the next mutant needs seed ${seed}; SKEIN_UPDATE_SEEDS=1 stores it in mutants.ts`)
  if (process.env.SKEIN_UPDATE_SEEDS !== '1') return
  const file = new URL('test/protocol/swarm/mutants.ts', packageRoot)
  const source = readFileSync(file, 'utf8')
  const at = source.indexOf(rule)
  writeFileSync(file, source.slice(0, at) + source.slice(at).replace(/seed: [\d_]+/, `seed: ${seed}`))
}

/** A compiled module, with one piece replaced in one file of the core. */
async function mutated<Module>(
  mutant: Omit<Mutant, 'seed'>,
  module: string,
  outfile: string,
): Promise<Module> {
  const contents = mutatedCode(mutant)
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
        setup: ({ onLoad }) => onLoad({ filter: RegExp(`/core/${mutant.file}$`) }, () => ({ contents })),
      },
    ],
  })
  return await import(pathToFileURL(outfile).href)
}
