// Hugging Face models, from a server that answers like the hub.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { UserError } from '../../../src/base/user-error.js'
import { blockBytes, readAhead } from '../../../src/data/hub/cached-file.js'
import { fetchedFrom, fetchModel } from '../../../src/data/hub/model.js'
import { hubModel } from '../../../src/data/hub/reference.js'
import { withFiles } from '../files.js'
import { HubServer, type MadeDataset, placeAt } from './hub-server.js'

const commit = 'c'.repeat(40)
const weights = new Uint8Array(blockBytes + 5).fill(7)
const made: MadeDataset = {
  name: 'geese/tiny',
  isModel: true,
  revisions: { main: commit },
  files: {
    'README.md': '# Tiny',
    'config.json': '{}',
    'tokenizer.json': '{"model": {}}',
    'model.safetensors': weights,
    'pytorch_model.bin': 'the same again',
  },
}

async function withHub(
  model: MadeDataset,
  use: (
    fetch: (place: string) => Promise<string>,
    server: HubServer,
    told: number[],
    cache: string,
    warnings: readonly string[],
  ) => Promise<void>,
): Promise<void> {
  const server = new HubServer(model)
  const endpoint = await server.open()
  const told: number[] = []
  const warnings: string[] = []
  try {
    await withFiles({}, (folder) => {
      const place = placeAt(endpoint, folder, { warn: (message) => warnings.push(message) })
      return use(
        (name) => fetchModel(hubModel(name), place, (_, bytes) => told.push(bytes)),
        server,
        told,
        place.cache,
        warnings,
      )
    })
  } finally {
    await server.close()
  }
}

const refusal = (message: RegExp) => (error: unknown) =>
  error instanceof UserError && message.test(error.message) && error.remedy !== ''

describe('A model of the hub', () => {
  it('is fetched once per commit, as a folder with the files that a model needs', () =>
    withHub(made, async (fetch, server, told) => {
      const folder = await fetch('hf://geese/tiny')
      assert.deepEqual((await readdir(folder)).sort(), [
        'README.md',
        'config.json',
        'model.safetensors',
        'tokenizer.json',
      ])
      assert.deepEqual(new Uint8Array(await readFile(join(folder, 'model.safetensors'))), weights)
      assert.equal(told.at(-1), weights.length + 21)
      const asked = server.ranges.length
      assert.equal(await fetch('hf://geese/tiny@main'), folder)
      await server.close()
      assert.equal(await fetch(`hf://geese/tiny@${commit}`), folder)
      assert.equal(server.ranges.length, asked)
    }))

  it('is recognised by its folder, unless the folder came from elsewhere', () =>
    withHub({ ...made, name: 'geese/tiny--2' }, async (fetch, _server, _told, cache) => {
      const folder = await fetch('hf://geese/tiny--2')
      const caches = { cache, huggingFaceCache: join(cache, 'hub') }
      assert.equal(fetchedFrom(folder, caches), `hf://geese/tiny--2@${commit}`)
      assert.equal(fetchedFrom(join(folder, '..'), caches), null)
      assert.equal(fetchedFrom(join(cache, commit), caches), null)
    }))

  it('is fetched from a mirror that describes single files but lists none', () => {
    const hashes = (content: string | Uint8Array) => createHash('sha256').update(content).digest('hex')
    return withHub({ ...made, hashes }, async (fetch, server) => {
      const folder = await fetch('hf://geese/tiny')
      assert.deepEqual(new Uint8Array(await readFile(join(folder, 'model.safetensors'))), weights)
      // Not of each file that it has.
      assert.deepEqual(server.named.sort(), [
        'README.md',
        'config.json',
        'model.safetensors',
        // Once more for its link, as it is read in ranges.
        'model.safetensors',
        'tokenizer.json',
      ])
    })
  })

  it('is fetched from a mirror that gives no hashes, with a warning', () =>
    withHub({ ...made, hashes: () => '1-2024' }, async (fetch, _server, _told, _cache, warnings) => {
      const folder = await fetch('hf://geese/tiny')
      assert.deepEqual(new Uint8Array(await readFile(join(folder, 'model.safetensors'))), weights)
      assert.match(
        String(warnings),
        /^http.* gives no hash for model\.safetensors, tokenizer\.json, README\.md, config\.json/,
      )
    }))

  it('is read four blocks at a time, and in order even if later ones arrive or fail first', async () => {
    const waiting: (() => void)[] = []
    let most = 0
    const read = async (start: number) => {
      await new Promise<void>((arrive) => {
        most = Math.max(most, waiting.push(arrive))
        setImmediate(() => waiting.pop()?.())
      })
      if (start === 6 * blockBytes) throw new Error('cut off')
      return Uint8Array.of(start / blockBytes)
    }
    const taken: number[] = []
    await assert.rejects(async () => {
      for await (const [index] of readAhead({ name: 'weights', bytes: 9 * blockBytes, read }))
        taken.push(index)
    }, /cut off/)
    assert.deepEqual([taken, most, waiting], [[0, 1, 2, 3, 4, 5], 4, []])
  })

  it('resumes an interrupted download', () =>
    withHub(made, async (fetch, server) => {
      // The second block and all that try it again.
      const first = `0-${blockBytes - 1}`
      server.broken = 5
      server.brokenFrom = blockBytes
      await assert.rejects(fetch('hf://geese/tiny'), refusal(/tiny\/model\.safetensors stopped/))
      server.broken = 0
      const folder = await fetch('hf://geese/tiny')
      assert.ok(existsSync(join(folder, 'config.json')))
      assert.equal(server.ranges.filter((range) => range === first).length, 1)
    }))

  it('is fetched again if part of it is damaged', () =>
    withHub(made, async (fetch, _server, _told, cache) => {
      const id = createHash('sha1').update('blob 2\0{}').digest('hex')
      await mkdir(join(cache, id), { recursive: true })
      await writeFile(join(cache, id, '0'), '[]')
      await assert.rejects(fetch('hf://geese/tiny'), refusal(/^config\.json was damaged in the download/))
      assert.equal(await readFile(join(await fetch('hf://geese/tiny'), 'config.json'), 'utf8'), '{}')
    }))

  it('is refused if it has no safetensors, does not exist, or has an invalid address', async () => {
    const { 'model.safetensors': _, 'pytorch_model.bin': __, ...files } = made.files
    await withHub({ ...made, files }, async (fetch) => {
      await assert.rejects(fetch('hf://geese/tiny'), refusal(/tiny has no safetensors weights/))
      await assert.rejects(fetch('hf://geese/other'), refusal(/no model geese\/other that you can access/))
      await assert.rejects(fetch('hf://geese/tiny@v9'), refusal(/model geese\/tiny has no revision v9/))
    })
    await withHub({ ...made, isGated: true }, async (fetch) => {
      await assert.rejects(
        fetch('hf://geese/tiny'),
        refusal(/only available to users who have accepted its conditions/),
      )
    })
    assert.throws(() => hubModel('hf://geese'), refusal(/is not the address of a Hugging Face model/))
    assert.throws(
      () => hubModel('hf://geese/tiny/folder'),
      refusal(/is not the address of a Hugging Face model/),
    )
  })
})
