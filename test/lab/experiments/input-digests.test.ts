// Files that a run reads are identified by their content.
import assert from 'node:assert/strict'
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { InputDigests } from '../../../src/lab/experiments/input-digests.js'
import { Plan } from '../../../src/lab/experiments/plan.js'
import { SwarmDocument } from '../../../src/protocol/swarmfile/document.js'
import { parseSweep } from '../../../src/protocol/swarmfile/parse-sweep.js'
import { withFolder } from '../../peer/store/folders.js'
import { small } from '../../protocol/swarmfile/swarm-files.js'

describe('A run with its own dataset', () => {
  const keyOn = (corpus: string): string => {
    const sweep = parseSweep(new SwarmDocument(small, 'test.yaml', [`run.data.corpus=${corpus}`]), false)
    return new Plan(sweep, 'test').next(new Map()).wanted[0].key
  }

  it('changes its key if the text changes, but not if the text moves', () =>
    withFolder(async (place) => {
      const [first, second] = ['first.txt', 'second.txt'].map((name) => join(place, name))
      writeFileSync(first, 'one text')
      const key = keyOn(first)
      renameSync(first, second)
      assert.equal(keyOn(second), key)
      writeFileSync(second, 'one more')
      assert.notEqual(keyOn(second), key)
    }))
})

describe('The content of a pattern', () => {
  it('includes every file that matches', () =>
    withFolder(async (place) => {
      const contents = ['', 'a', 'b'].map((text) => {
        writeFileSync(join(place, '1.txt'), 'same')
        writeFileSync(join(place, '2.txt'), text)
        return new InputDigests().at(join(place, '*.txt'))
      })
      assert.equal(new Set(contents).size, 3)
    }))
})

describe('The content of a folder', () => {
  it('includes all files below it, and does not follow circular links', () =>
    withFolder(async (place) => {
      const below = join(place, 'below')
      mkdirSync(below)
      symlinkSync(place, join(below, 'back'))
      const contents = ['', 'a', 'b'].map((text) => {
        writeFileSync(join(below, 'text'), text)
        return new InputDigests().at(place)
      })
      assert.equal(new Set(contents).size, 3)
      assert.match(contents[0], /^[0-9a-f]{64}$/)
    }))
})
