// Checks the swarm files and programs that the docs show.
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { outerOptimizerNames } from '../../../src/protocol/outer/optimizer.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { isOfLanguage } from '../../../src/training/model/config.js'
import { blocksIn, pages, textOf } from './pages.js'

const rest = [
  'name: one',
  'clusters: [{ name: a }, { name: b }]',
  'peers: [{ name: c, cluster: a }, { name: d, cluster: b }]',
]

/** A block with a name is a complete file. Otherwise each `run:` in it makes one, with the missing parts added. */
function filesOf(block: string): readonly string[] {
  if (/^name:/m.test(block)) return [block]
  const lacking = rest.filter((line) => !new RegExp(`^${line.split(':')[0]}:`, 'm').test(block)).join('\n')
  const [first, ...others] = block.split(/^(?=run:)/m)
  return others.length > 1
    ? others.map((one) => `${lacking}\n${one}`)
    : [`${lacking}\n${first}${others.join('')}`]
}

describe('Swarm files in the docs', () => {
  for (const page of pages)
    for (const file of blocksIn(page, 'yaml').flatMap(filesOf))
      it(`${page}: ${file
        .replace(/^(name|clusters|peers|#).*\n/gm, '')
        .slice(0, 80)
        .replaceAll('\n', ' ')}`, () => {
        assert.doesNotThrow(
          () =>
            /^sweep:/m.test(file)
              ? parseSweep(new SwarmDocument(file, page), false)
              : parseSwarmFile(file, page),
          file,
        )
      })
})

describe('The example of an outer optimizer', () => {
  const page = 'src/protocol/outer/optimizers/README.md'
  const [, section] = textOf(page).split('# Add an outer optimizer\n')

  it('is an unchanged copy of an existing file', () => {
    const [path] = section.match(/src\/protocol\/outer\/optimizers\/[a-z-]+\.ts/) ?? []
    assert.ok(path !== undefined)
    assert.deepEqual(blocksIn(page, 'ts'), [textOf(path)])
    assert.ok(
      outerOptimizerNames.includes(path.slice('src/protocol/outer/optimizers/'.length, -'.ts'.length)),
    )
  })
  it('names files that exist, in fewer than thirty lines', () => {
    for (const [path] of section.matchAll(/src\/protocol\/outer\/[a-z-]+\.ts/g))
      assert.ok(textOf(path).length > 0)
    assert.ok(section.trim().split('\n').length < 30)
  })
  // A new method needs no row in the table. It changes only its own file, the list and a test.
  it('is among the methods in the manual, which all exist', () => {
    const [, table = ''] = /^\| `run\.outer\.method` .*?\n(.*?)\n\n/ms.exec(textOf('docs/swarms.md')) ?? []
    const rows = table.match(/^\|.*?\|/gm) ?? []
    const named = rows.flatMap((row) => [...row.matchAll(/`([a-z-]+)`/g)].map(([, name]) => name))
    assert.ok(named.includes('momentum'))
    for (const name of named) assert.ok(outerOptimizerNames.includes(name), name)
  })
})

describe('Ready-made swarms', () => {
  const files = readdirSync(new URL('peers/', packageRoot)).filter((name) => name.endsWith('.yaml'))

  it('send at most 4 bits per value if they train a language model and are no experiment or storm', () => {
    const trained = files.flatMap((name) => {
      const text = textOf(`peers/${name}`)
      const run = /^(sweep|faults):/m.test(text) ? null : parseSwarmFile(text, name).run
      return run !== null && isOfLanguage(run.model) ? [[name, run.compression.codec]] : []
    })
    assert.deepEqual(
      trained,
      ['crowd', 'finetune', 'hierarchy', 'own-model', 'pretrain', 'race', 'solo', 'trio', 'two-clusters'].map(
        (name) => [`${name}.yaml`, /crowd|finetune|hierarchy|own-model/.test(name) ? 'int4' : 'auto'],
      ),
    )
  })
})
