// Run folders that earlier versions stored with the recipe, with adapters, with private data and with a hierarchy still work.
// They were stopped and moved. The leader of `recipe` has only its first snapshot, so it has to apply its whole log again.
// In `hierarchy`, each of two clusters has journals, and so has the upper swarm, whose last version is in no snapshot.
import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { Workplace } from '../../cli/processes.js'
import { assertSameDigests } from '../../peer/same-digests.js'
import { withOwnCache } from '../../support/own-cache.js'

const samples = fileURLToPath(new URL('test/e2e/compat/features/', packageRoot))
const chats = ['--corpus', 'chats.jsonl']
const text = ['--corpus', 'text.txt']

/** `last` is the version at which a run was stopped, `loss` that of its chosen checkpoint in `skein eval`. */
const runs = [
  { folder: 'recipe', dataset: [], last: 6, chosen: 'version 6', loss: 4.7125 },
  { folder: 'adapters', dataset: chats, last: 3, chosen: 'version 2', loss: 4.7856 },
  { folder: 'private', dataset: chats, last: 6, chosen: 'version 6', loss: 4.4446 },
  { folder: 'hierarchy', dataset: text, last: 17, chosen: 'version 17', loss: 4.085 },
]

const recordsIn = <T extends RunRecord['type']>(log: string, type: T): (RunRecord & { type: T })[] =>
  log
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter((record) => record.type === type)

for (const { folder, dataset, last, chosen, loss } of runs)
  describe(`The stored run folder "${folder}"`, () => {
    let place: Workplace
    withOwnCache()
    beforeEach(() => {
      place = new Workplace()
      cpSync(samples, place.folder, { recursive: true })
      place.text()
    })
    afterEach(() => place.leave())

    async function skein(...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await place.start(...args).ended
      assert.equal(code, 0, stderr)
      return stdout
    }

    it('has a model that keeps its loss, also when it is exported', async () => {
      const corpus = dataset.length > 0 ? dataset : text
      const evaluate = async (model: string) => JSON.parse(await skein('eval', model, ...corpus, '--json'))
      await skein('export', folder, '--out', 'exported')
      const results = [await evaluate(folder), await evaluate('exported')]
      assert.equal(results[0].model, chosen)
      for (const result of results) assert.ok(Math.abs(result.loss - loss) < 1e-3, `loss ${result.loss}`)
    })

    if (folder === 'hierarchy') return
    it('resumes from its last version, bit for bit, and finishes', async () => {
      const stored = readFileSync(join(samples, folder, 'events.jsonl'), 'utf8')
      const end = last + 4
      const log = await skein(
        'up',
        '--resume',
        '--out',
        folder,
        ...dataset,
        '--stop-after',
        `${end}`,
        '--json',
      )
      assert.equal(recordsIn(log, 'run-started')[0].run, recordsIn(stored, 'run-started')[0].run)

      const [before, after] = [stored, log].map((lines) => recordsIn(lines, 'digest'))
      assert.ok(
        after.some(({ version }) => version === last),
        `version ${last}`,
      )
      assertSameDigests([...before, ...after])

      const [finished] = recordsIn(log, 'run-finished')
      // Sites complete a round together. If one missed a round as it started late, their last begins a version later.
      const lastRound = recordsIn(log, 'assigned').filter(({ version }) => version === end - 1)
      assert.equal(finished.versions, folder === 'private' && lastRound.length === 2 ? end + 1 : end)
      assert.ok(finished.loss !== null && finished.loss < (finished.lossBefore ?? 0), `loss ${finished.loss}`)
    })
  })
