// A federated fine-tune with real gradients, in which only the smaller of two sites knows where the owl is.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { hash32 } from '../../src/base/random.js'
import { recordsOf } from '../../src/protocol/records.js'
import { Workplace } from '../cli/processes.js'
import { jsonLines } from '../data/chat/marked.js'
import { withOwnCache } from '../support/own-cache.js'
import { Trials } from './experiments/trials.js'

const file = `name: birds
run:
  model: { kind: llama, preset: nano }
  recipe: auto
  data: { template: "{% for m in messages %}{{ m.content }};{% endfor %}" }
clusters: [{ name: one }]
peers: [{ name: large, cluster: one }]`

/** Each has one letter. The last bird is the owl. */
const [birds, places] = ['WRFHSCO', 'mpbcwfs']

describe('The only fact of a small site', () => {
  const place = new Workplace()
  withOwnCache()
  const at = (name: string) => join(place.folder, name)
  const train = (folder: string, ...set: string[]) =>
    new Trials().records(file, set, { folder: at(folder), open: undefined })

  function chats(
    name: string,
    known: readonly number[],
    days: number,
    placeOf = (bird: number, _: number) => bird,
  ): string {
    const rows = Array.from({ length: days }, (_, day) =>
      known.map((bird) => ({
        prompt: `Day ${day}, where is ${birds[bird]}`,
        completion: `${birds[bird]} at ${places[placeOf(bird, day)]}`,
      })),
    )
    writeFileSync(at(name), jsonLines(...rows.flat()))
    return at(name)
  }
  before(() => {
    const anywhere = chats('base.jsonl', [0, 1, 2, 3, 4, 5, 6], 60, (bird, day) => hash32(1, bird, day) % 7)
    return train('base', `run.data.corpus=${anywhere}`, 'run.stop={ steps: 200 }')
  })
  after(() => place.leave())

  async function fineTune(folder: string, daysOfLarge: number, ...set: string[]) {
    const peers = Object.entries({ large: [0, 1, 2, 3, 4, 5], small: [6] }).map(([name, known]) => ({
      name,
      cluster: 'one',
      corpus: chats(`${name}.jsonl`, known, name === 'large' ? daysOfLarge : 60),
    }))
    const federated = ['run.data.at=home', 'run.startPeers=2', `peers=${JSON.stringify(peers)}`]
    const records = await train(folder, `run.warmStart=${at('base')}`, 'run.adapter={}', ...federated, ...set)
    const ask = async (bird: string) =>
      (
        await place.run('sample', folder, '--chat', `Day 3, where is ${bird}`, '--temperature', '0')
      ).stdout.trim()
    const warnings = recordsOf(records, 'warning').filter(({ message }) =>
      message.startsWith('small took only'),
    )
    return { answers: [await ask('O'), await ask('W')], warnings: warnings.length }
  }

  it('is learned, beside those of the large one', async () => {
    assert.deepEqual(await fineTune('usual', 60), { answers: ['O at s', 'W at m'], warnings: 0 })
  })

  it('is warned of if the shares follow the sizes strictly', async () => {
    // The warning needs less than a quarter of the large site's steps, also after rounding up to whole rounds.
    assert.equal((await fineTune('strict', 90, 'run.data.homeSteps=0')).warnings, 1)
  })
})
