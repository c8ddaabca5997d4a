// Labs that train together with one command a machine, while machines come and go.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { founder, Labs, labOf } from './labs.js'
import { flockOn, onBed } from './on-bed.js'

describe('Two labs of three machines', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('take in a third lab, lose a head and then the leader, and all end with the same model', async () => {
    const labs = new Labs(bed(), flock())
    const lost: string[] = []
    const leader = () => flock().of('leader').at(-1)?.leader ?? assert.fail('nobody leads')
    const everyLabVotesAndTrains = async () => {
      await labs.voteIn(/east north south/, lost)
      await Promise.all(['north', 'south', 'east'].map((lab) => labs.versionBy(lab)))
    }
    const lose = async (name: string) => {
      lost.push(name)
      await labs.kill(name)
      await everyLabVotesAndTrains()
    }

    const corpus = flock().folder('chats.jsonl')
    const chats = Array.from({ length: 1_000 }, (_, i) => ({
      prompt: `Goose ${i}?`,
      completion: `It follows ${i + 1}.`,
    }))
    writeFileSync(corpus, chats.map((chat) => JSON.stringify(chat)).join('\n'))
    await labs.found(corpus, 'run.localSteps=10', `run.validation.by=${founder}`)
    const joined = await labs.join(['north-2', 'north-3', 'south-1', 'south-2', 'south-3'])
    await labs.voteIn(/north .*south/)
    await labs.versionBy('south')
    joined.push(...(await labs.join(['east-1', 'east-2'])))
    await everyLabVotesAndTrains()

    const average = await flock().next(
      'applied',
      ({ worker, parts }) => labOf(worker) === 'south' && parts !== undefined,
    )
    await lose(average.worker)
    await lose(leader())
    // On a busy machine, another peer may have been elected before.
    if (!lost.includes(founder)) await lose(founder)

    // Only a replica can end the run, and the validator always is one.
    const { version } = await labs.versionBy('north')
    const resumed = labs.up('--resume', '--stop-after', `${version}`)
    const survivors = [resumed, ...joined.filter(({ name }) => !lost.includes(name))]
    for (const { name, ended } of survivors) {
      const { code, stderr } = await ended
      assert.equal(code, 0, `${name}: ${stderr}`)
    }
    const { versions } = await flock().next('run-finished')
    const digests = survivors.map(
      ({ name }) =>
        flock()
          .of('digest')
          .find((one) => one.peer === name && one.version === versions)?.digest ??
        assert.fail(`${name} lacks the last version`),
    )
    assert.equal(new Set(digests).size, 1)
    flock().assertKept()
  })
})
