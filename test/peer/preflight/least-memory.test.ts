// What is said of a model's memory before it is downloaded.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { checkCanFit } from '../../../src/peer/preflight/least-memory.js'
import { decoderOf, sizesIn } from '../../../src/peer/pretrained/pretrained.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { answer } from '../../cli/answers.js'
import { Workplace } from '../../cli/processes.js'
import { HubServer } from '../../data/hub/hub-server.js'

/** 0.44B parameters. */
const config = JSON.stringify({
  ...{ model_type: 'llama', hidden_size: 1024, intermediate_size: 4096, num_hidden_layers: 26 },
  ...{ num_attention_heads: 16, vocab_size: 4096, max_position_embeddings: 512, tie_word_embeddings: true },
})

describe('A model that cannot fit in memory', () => {
  const { choice, vocabulary } = sizesIn(config, 'large')
  const decoder = decoderOf(choice, vocabulary)
  const adapter = adapterSchema.parse({ rank: 1 })

  it('is refused with the most precise run that would', () => {
    checkCanFit(decoder, adapter, 1e9)
    const remedies = [
      [0.8e9, /finetune --set run\.adapter\.baseBits=8, which/],
      [0.4e9, /finetune --set run\.adapter\.baseBits=4, which/],
      [0.2e9, /^choose a smaller model/],
    ] as const
    for (const [limit, remedy] of remedies)
      assert.throws(() => checkCanFit(decoder, adapter, limit), {
        message: /^training adapters .* --max-memory allows only/,
        remedy,
      })
  })

  it('is refused to a peer that has joined with a remedy that leaves the run as it is', () => {
    assert.throws(() => checkCanFit(decoder, adapter, 0.8e9, true), {
      remedy: 'allow more with --max-memory, or join from a machine with more memory',
    })
  })

  it('is refused before its weights are downloaded', async () => {
    const place = new Workplace()
    const files = { 'config.json': config, 'model.safetensors': 'never read' }
    const hub = new HubServer({
      name: 'geese/large',
      isModel: true,
      revisions: { main: 'c'.repeat(40) },
      files,
    })
    const given = process.env
    process.env = {
      ...given,
      HF_ENDPOINT: await hub.open(),
      XDG_CACHE_HOME: place.folder,
      HF_HOME: place.folder,
    }
    try {
      const { code, stderr } = await answer(['up', '--from', 'hf://geese/large', '--max-memory', '2'], place)
      assert.equal(code, 7, stderr)
      assert.match(stderr, /training all weights .*\nwhat to do: start the run with skein up finetune, which/)
      assert.ok(!existsSync(join(place.folder, 'skein', 'models')))
    } finally {
      process.env = given
      await hub.close()
      place.remove()
    }
  })
})
