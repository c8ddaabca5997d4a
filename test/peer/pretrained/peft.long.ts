// Folders with adapters, as PEFT saves them. That PEFT agrees is checked in test/e2e/reference.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fetchModel } from '../../../src/data/hub/model.js'
import { hubModel } from '../../../src/data/hub/reference.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { openPeft, writePeft } from '../../../src/peer/pretrained/peft.js'
import { decoderOf, openPretrained } from '../../../src/peer/pretrained/pretrained.js'
import { readSafetensors, writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { Workplace } from '../../cli/processes.js'
import { HubServer, placeAt } from '../../data/hub/hub-server.js'
import { baseModel, saveModel } from './model-folder.js'

describe('A folder of PEFT', () => {
  const place = new Workplace()
  after(() => place.remove())
  const adapter = adapterSchema.parse({ rank: 4, alpha: 6, targets: ['q_proj', 'down_proj'] })
  let folders = 0

  /** @param changes to its settings */
  async function saved(changes: object = {}) {
    const { model, vocabulary } = await openPretrained(await saveModel(join(place.folder, 'base'), baseModel))
    const theta = architectureOf(model, { vocabulary }, adapter).initial(1)
    const folder = join(place.folder, `adapter-${folders++}`)
    await writePeft(
      folder,
      { adapter, theta },
      decoderOf(model, vocabulary),
      { name: 'base' },
      { tokenizer: byteTokenizer },
    )
    const config = join(folder, 'adapter_config.json')
    writeFileSync(config, JSON.stringify({ ...JSON.parse(readFileSync(config, 'utf8')), ...changes }))
    return { folder, theta }
  }

  it('is read as it was written, with the base beside it', async () => {
    const { folder, theta } = await saved({ use_dora: false, rank_pattern: {}, layer_replication: null })
    assert.deepEqual((await openPeft(folder)).adapters, { adapter, theta })
    assert.equal((await openPeft((await saved({ use_rslora: true })).folder)).adapters.adapter.alpha, 12)
  })

  it('is read after any initialization that leaves the base as it is', async () => {
    for (const way of ['gaussian', 'nora', 'mica']) {
      const { folder, theta } = await saved({ init_lora_weights: way })
      assert.deepEqual((await openPeft(folder)).adapters, { adapter, theta })
    }
  })

  it('is fetched from Hugging Face', async () => {
    const { folder } = await saved()
    const files = Object.fromEntries(
      readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]),
    )
    const hub = new HubServer({
      name: 'geese/lora',
      isModel: true,
      revisions: { main: 'c'.repeat(40) },
      files,
    })
    const endpoint = placeAt(await hub.open(), join(place.folder, 'cache'))
    const fetched = await fetchModel(hubModel('hf://geese/lora'), endpoint, () => {}).finally(() =>
      hub.close(),
    )
    assert.deepEqual(readdirSync(fetched), readdirSync(folder))
  })

  it('is refused if it is more than plain LoRA, with a way to merge it', async () => {
    const remedy = /merge_and_unload/
    const variants = {
      peft_type: 'IA3',
      use_dora: true,
      alpha_pattern: { q_proj: 1 },
      init_lora_weights: 'pissa',
    }
    for (const [key, value] of Object.entries(variants))
      await assert.rejects(openPeft((await saved({ [key]: value })).folder), {
        message: new RegExp(`its ${key} is not`),
        remedy,
      })
    await assert.rejects(openPeft((await saved({ r: 8 })).folder), {
      message: /no tensor .* of shape \[8, /,
      remedy,
    })

    const { folder } = await saved()
    const file = join(folder, 'adapter_model.safetensors')
    const [first, ...others] = (await readSafetensors(file)).tensors.values()
    await writeSafetensors(
      file,
      [first, ...others, { ...first, name: 'base_model.model.lm_head.weight' }],
      {},
    )
    await assert.rejects(openPeft(folder), {
      message: /also has a tensor base_model\.model\.lm_head/,
      remedy,
    })
    await writeSafetensors(file, [{ ...first, name: 'other' }], {})
    await assert.rejects(openPeft(folder), { message: /also has a tensor other/, remedy })
  })

  it('says where to name a base that is not there', async () => {
    await assert.rejects(openPeft((await saved({ base_model_name_or_path: '/gone/model' })).folder), {
      message: /adapters for the model \/gone\/model, but there is no such folder/,
      remedy: /^set base_model_name_or_path in /,
    })
    await assert.rejects(openPeft((await saved({ base_model_name_or_path: null })).folder), {
      message: /does not say which model its adapters are for/,
      remedy: /^set base_model_name_or_path in /,
    })
  })
})
