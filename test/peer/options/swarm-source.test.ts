// Swarm files from disk: the user's own, and those that come with the program.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { UserError } from '../../../src/base/user-error.js'
import { loadSavedOptions, saveOptions } from '../../../src/cli/launch/saved-options.js'
import { lastingPath, readSwarmFile } from '../../../src/peer/options/swarm-source.js'

describe('A swarm file', () => {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'skein-'))]
  beforeEach(() => process.chdir(folder))
  afterEach(() => process.chdir(before))
  after(() => rmSync(folder, { recursive: true }))

  it('that comes with the program can be given by name from any folder', () => {
    for (const name of ['trio', 'trio.yaml', 'peers/trio.yaml'])
      assert.equal(readSwarmFile(name, []).peers.length, 3, name)
  })

  it('that comes with the program finds its model file from any folder, unless the user names another', () => {
    const moduleOf = (...set: string[]) => readSwarmFile('own-model', set).run.model.module
    assert.equal(moduleOf(), join(before, 'peers', 'own-model.mjs'))
    assert.equal(moduleOf('run.model.module=mine.mjs'), 'mine.mjs')
  })

  it("of the user's own takes precedence, but a folder with that name does not", () => {
    mkdirSync('solo')
    assert.equal(readSwarmFile('solo', []).name, 'solo')
    writeFileSync(
      'trio.yaml',
      'name: mine\nclusters: [{ name: home }]\npeers: [{ name: anser, cluster: home }]\n',
    )
    assert.equal(readSwarmFile('trio.yaml', []).name, 'mine')
  })

  it('can be saved as on Windows: in UTF-16, with a byte order mark or carriage returns', () => {
    const text =
      '\ufeffname: mine\r\nclusters: [{ name: home }]\r\npeers: [{ name: anser, cluster: home }]\r\n'
    for (const bytes of [
      Buffer.from(text, 'utf16le'),
      Buffer.from(text, 'utf16le').swap16(),
      Buffer.from(text),
    ]) {
      writeFileSync('saved.yaml', bytes)
      assert.equal(readSwarmFile('saved.yaml', []).name, 'mine')
    }
  })

  it('can be found again from another folder through the path stored by its run, whether it came with the program or not', () => {
    const given = join(folder, 'given.json')
    const asked = ['trio', 'own.yaml']
    writeFileSync(
      'own.yaml',
      'name: own\nclusters: [{ name: home }]\npeers: [{ name: anser, cluster: home }]\n',
    )
    const names = asked.map((file) => {
      saveOptions(given, {}, { original: lastingPath(file), content: '', corpus: 'builtin' })
      process.chdir(tmpdir())
      const { name } = readSwarmFile(loadSavedOptions(given)?.file ?? '', [])
      process.chdir(folder)
      return name
    })
    assert.deepEqual(names, ['trio', 'own'])
  })

  it('that does not exist is reported as it was typed', () => {
    assert.throws(() => readSwarmFile('quartet', []), /the swarm file quartet does not exist/)
    assert.throws(() => readSwarmFile('../trio.yaml', []), /the swarm file \.\.\/trio\.yaml does not exist/)
  })

  it('cannot be a text or a model, and the error explains how to give those', () => {
    writeFileSync('my book.txt', 'Chapter one: the goose\n\nShe flew: north.\n')
    writeFileSync('typo.yaml', 'name: [own\n')
    mkdirSync('model')
    writeFileSync(join('model', 'config.json'), '{}')
    const remedies = ['my book.txt', '.', 'model', 'hf://openai-community/gpt2', 'typo.yaml'].map((given) => {
      try {
        readSwarmFile(given, [])
      } catch (error) {
        return (error as UserError).remedy
      }
      return null
    })
    assert.deepEqual(remedies.slice(0, 4), [
      'to train on it: skein up solo --corpus "my book.txt"',
      'to train on it: skein up solo --corpus .',
      'to continue training this model: skein up finetune --from model',
      'to train on it: skein up solo --corpus hf://openai-community/gpt2; to continue training this model: skein up finetune --from hf://openai-community/gpt2',
    ])
    assert.doesNotMatch(remedies[4] ?? '', /--corpus/)
  })
})
