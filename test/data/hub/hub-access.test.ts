// The hub as its own libraries' users know it: their login, their cache, gated repositories, and no connection.
import assert from 'node:assert/strict'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { cachesOf, hubEndpoint } from '../../../src/data/hub/endpoint.js'
import { openHubDataset } from '../../../src/data/hub/hub.js'
import { fetchedFrom, fetchModel } from '../../../src/data/hub/model.js'
import { hubModel, hubReference } from '../../../src/data/hub/reference.js'
import { expiredToken, gitHash, HubServer, lfsHash, type MadeDataset } from './hub-server.js'

const [older, newer] = ['a'.repeat(40), 'b'.repeat(40)]
const files = { 'config.json': '{}', 'tokenizer.json': '{"model": {}}', 'model.safetensors': 'weights' }
const tiny = {
  name: 'geese/tiny',
  isModel: true,
  revisions: { main: newer },
  files,
  large: /safetensors|txt/,
}
const stories = { ...tiny, name: 'geese/stories', isModel: false, files: { 'a.txt': 'geese' } }

describe('The hub', () => {
  let [home, endpoint] = ['', '']
  let server: HubServer
  let warnings: string[]
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'skein-hub-'))
    warnings = []
  })
  afterEach(async () => {
    await server?.close()
    rmSync(home, { recursive: true })
  })

  const serve = async (made: MadeDataset) => {
    server = new HubServer(made)
    endpoint = await server.open()
  }
  const place = (env: NodeJS.ProcessEnv = {}) =>
    hubEndpoint(
      { HF_ENDPOINT: endpoint, XDG_CACHE_HOME: home, ...env },
      { warn: (text) => warnings.push(text) },
    )
  const model = async (env?: NodeJS.ProcessEnv, address = 'hf://geese/tiny') =>
    fetchModel(hubModel(address), await place(env), () => {})
  const text = async (env?: NodeJS.ProcessEnv) => {
    const { train } = await openHubDataset(hubReference('hf://geese/stories'), await place(env), () => {})
    return Buffer.from(await train[0].read(0, 5)).toString()
  }
  const write = (path: string, content: string) => {
    mkdirSync(dirname(join(home, path)), { recursive: true })
    writeFileSync(join(home, path), content)
  }
  const contentOf = (folder: string) =>
    Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]))
  /** Fills the cache the way huggingface_hub does, with links or, as on Windows, without. */
  const cache = (commit: string, content: Readonly<Record<string, string>>, hasLinks: boolean) => {
    const folder = 'huggingface/hub/models--geese--tiny'
    write(`${folder}/refs/main`, commit)
    mkdirSync(join(home, folder, 'snapshots', commit), { recursive: true })
    for (const [name, bytes] of Object.entries(content)) {
      const blob = `blobs/${(tiny.large.test(name) ? lfsHash : gitHash)(bytes)}`
      const path = `${folder}/snapshots/${commit}/${name}`
      write(hasLinks ? `${folder}/${blob}` : path, bytes)
      if (hasLinks) symlinkSync(`../../${blob}`, join(home, path))
    }
  }
  const offline = { HF_HUB_OFFLINE: '1' }

  describe('with a gated repository', () => {
    for (const [made, open] of [
      [tiny, model],
      [stories, text],
    ] as const)
      it(`asks to accept the conditions of ${made.name}, keeps nothing, and gives it after a login`, async () => {
        await serve({ ...made, isGated: true })
        await assert.rejects(open(), {
          message: `${made.name} is only available to users who have accepted its conditions`,
          remedy: new RegExp(`^accept them at ${endpoint}.*/${made.name} .*hf auth login.*HF_TOKEN`),
        })
        assert.deepEqual(readdirSync(home), [])
        write('huggingface/token', 'hf_mine\n')
        assert.ok(await open())
      })
  })

  describe('gets the token', () => {
    it('from where huggingface_hub looks, in its order', async () => {
      for (const path of ['huggingface/token', 'home/token', 'own']) write(path, ` hf_${path}\r\n`)
      const steps = [
        [{}, 'hf_huggingface/token'],
        [{ HF_HOME: '$XDG_CACHE_HOME/home' }, 'hf_home/token'],
        [{ HF_TOKEN_PATH: join(home, 'own') }, 'hf_own'],
        [{ HF_HUB_DISABLE_IMPLICIT_TOKEN: 'yes' }, undefined],
        [{ HUGGING_FACE_HUB_TOKEN: 'hf_old' }, 'hf_old'],
        [{ HF_TOKEN: 'hf_new\n' }, 'hf_new'],
      ] as const
      const env = {}
      for (const [more, token] of steps) assert.equal((await place(Object.assign(env, more))).token, token)
      assert.deepEqual(warnings, [])
    })

    it('only if it is one, and gives public models whatever is wrong with it', async () => {
      await serve(tiny)
      write('huggingface/token', expiredToken)
      assert.deepEqual(contentOf(await model()), files)
      write('huggingface/token', 'a password')
      assert.equal((await place()).token, undefined)
      assert.match(String(warnings), /token holds no Hugging Face access token, so none is sent\.$/)
    })
  })

  describe('is not asked for files that its own libraries have cached', () => {
    it('at the same commit', async () => {
      await serve(tiny)
      cache(newer, files, false)
      assert.deepEqual(contentOf(await model()), files)
      assert.deepEqual(server.ranges, [])
    })

    it('at another commit, but for those that have changed', async () => {
      await serve(tiny)
      cache(older, { ...files, 'config.json': '{"old": 1}' }, true)
      const folder = await model()
      rmSync(join(home, 'huggingface'), { recursive: true })
      assert.deepEqual(contentOf(folder), files)
      assert.deepEqual(server.ranges, ['0-1'])
    })

    it('unless they are damaged', async () => {
      await serve(tiny)
      cache(newer, { ...files, 'model.safetensors': 'weighty' }, false)
      assert.deepEqual(contentOf(await model()), files)
      assert.deepEqual(server.ranges, ['0-6'])
    })
  })

  describe('is not needed', () => {
    it('for what was downloaded before, if the user says so or it does not answer', async () => {
      await serve(tiny)
      const folder = await model()
      const { requests } = server
      assert.equal(await model(offline), folder)
      assert.equal(await model({ TRANSFORMERS_OFFLINE: 'True' }, 'hf://geese/tiny@main'), folder)
      assert.equal(server.requests, requests)
      server.busy.push([502, {}])
      assert.equal(await model(), folder)
      await server.close()
      assert.equal(await model(), folder)
      assert.equal(await model(offline, `hf://geese/tiny@${newer}`), folder)
      assert.equal(warnings.length, 4)
      assert.match(warnings[0], /^Using geese\/tiny .* at commit bbbbbbb, because HF_HUB_OFFLINE/)
      assert.match(warnings[3], /because http.* gave no answer/)
    })

    it('for the parts of a dataset that were read before', async () => {
      await serve(stories)
      await openHubDataset(hubReference('hf://geese/stories'), await place(), () => {})
      await assert.rejects(text(offline), { message: /^geese\/stories\/a\.txt is not on this machine/ })
      await text()
      await server.close()
      assert.equal(await text(), 'geese')
    })

    it('for a model whose newer commit was not downloaded to the end', async () => {
      const revisions = { main: older }
      await serve({ ...tiny, revisions })
      const folder = await model()
      revisions.main = newer
      server.broken = Number.POSITIVE_INFINITY
      await assert.rejects(model(), { message: /stopped after/ })
      assert.equal(await model(offline), folder)
    })

    it('for a model that only its own libraries have cached', async () => {
      cache(older, files, true)
      const folder = await model(offline)
      assert.deepEqual(contentOf(folder), files)
      assert.equal(fetchedFrom(folder, cachesOf({ XDG_CACHE_HOME: home })), `hf://geese/tiny@${older}`)
    })

    it('to say that a model or its revision is not on this machine', async () => {
      await serve(tiny)
      const refusal = { message: /^the model geese\/tiny is not on this machine/, remedy: /HF_HUB_OFFLINE=0/ }
      cache(newer, { 'config.json': '{}' }, true)
      await assert.rejects(model(offline), refusal)
      await model({ HF_HUB_OFFLINE: '0', TRANSFORMERS_OFFLINE: '1' })
      await assert.rejects(model(offline, 'hf://geese/tiny@v1'), refusal)
    })
  })
})
