// A run founded before the rules for reading texts changed continues with its original tokens.
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { peerId } from '../../../src/base/ids.js'
import { openTokens } from '../../../src/base/node/token-file.js'
import { silentListener } from '../../../src/data/corpus-source.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { type Dataset, loadDataset } from '../../../src/peer/dataset/dataset.js'
import { foundRun } from '../../../src/peer/join/founding.js'
import { continueRun } from '../../../src/peer/join/join-run.js'
import { parquetOf } from '../../data/files.js'
import { fakeMesh } from '../fakes.js'
import { tinySwarm } from '../peers.js'
import { withFolder } from '../store/folders.js'

const run = { ...tinySwarm().run, data: { ...tinySwarm().run.data, shards: 1 } }
const textIn = ({ tokens }: Dataset): string =>
  [tokens.train, tokens.heldOut]
    .map((part) => byteTokenizer.decode(openTokens(part).subarray(0, part.length)))
    .join('')

const lines = Array.from({ length: 60 }, (_, i) => `${i},"Goose ${i} flew."`)
const texts: Readonly<Record<string, string | Uint8Array>> = {
  'crlf.txt': lines.join('\r\n'),
  'table.csv': `id,text\n${lines.join('\n')}\n`,
  'rows.jsonl': lines.map((text) => `${JSON.stringify({ text: `${text}\r\nHonk.` })}\n`).join(''),
  'rows.parquet': parquetOf({ text: lines.map((text) => `${text}\r\n`) }),
  'parts/test.txt': lines.join('\n'),
  'parts/train.txt': lines.join('\n'),
}
const row = (text: string): string => `${text}\n\n`
/** Every text as it was read then, byte for byte, whatever the bytes mean. */
const before: Readonly<Record<string, string>> = {
  'crlf.txt': lines.join('\r\n'),
  'table.csv': `id,text\n${lines.join('\n')}\n`,
  'rows.jsonl': lines.map((text) => row(`${text}\r\nHonk.`)).join(''),
  'rows.parquet': lines.map((text) => row(`${text}\r`)).join(''),
  parts: `${lines.join('\n')}\n${lines.join('\n')}\n`,
}
const sorted = (text: string): string => [...text].sort().join('')

describe('A run founded with the legacy rules', () => {
  it('reads every kind of text as it did then', () =>
    withFolder(async (folder) => {
      for (const [name, content] of Object.entries(texts)) {
        mkdirSync(dirname(join(folder, name)), { recursive: true })
        writeFileSync(join(folder, name), content)
      }
      for (const [name, text] of Object.entries(before)) {
        const path = join(folder, name)
        const [was, is] = [
          await loadDataset(run, path, silentListener, { rules: 1 }),
          await loadDataset(run, path, silentListener),
        ]
        // The validation set comes last.
        assert.equal(sorted(textIn(was)), sorted(text), name)
        assert.notEqual(is.manifest.content, was.manifest.content, name)
      }
    }))

  it('is resumed with its own rules, while a new one uses the current ones', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'crlf.txt')
      writeFileSync(path, lines.join('\r\n'))
      const swarm = { ...tinySwarm(), run: { ...run, data: { ...run.data, corpus: path } } }
      const resumed = async (rules: 1 | 2) => {
        const { manifest } = await loadDataset(swarm.run, path, silentListener, { rules })
        const genesis = foundRun(swarm, manifest, {}, peerId('id-anser'))
        const reporter = { warn: () => {}, report: () => {} }
        const entering = { mesh: fakeMesh({ serve: () => {} }), membership: null, reporter, before: null }
        const options = {
          ...{ swarm, folder, name: 'anser', corpus: path, run: null },
          cluster: null,
          model: null,
        }
        const { dataset } = await continueRun(
          options as unknown as Parameters<typeof continueRun>[0],
          genesis,
          {
            ...entering,
            stop: new AbortController().signal,
          } as unknown as Parameters<typeof continueRun>[2],
        )
        return textIn(dataset).includes('\r')
      }
      assert.deepEqual([await resumed(1), await resumed(2)], [true, false])
    }))
})
