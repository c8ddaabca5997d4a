// The expected digests of outer steps come from a program in another language.
import assert from 'node:assert/strict'
import { outerBits } from '../../protocol/paper/outer-bits.js'
import { runPython, whyNoPython } from './python.js'

describe('Outer steps in another language', function () {
  this.timeout(3_600_000)
  it('give the same bits', function () {
    const reason = whyNoPython()
    if (reason === null) return assert.deepEqual(JSON.parse(runPython('bits.py')), outerBits)
    console.log(`    skipped: ${reason}`)
    this.skip()
  })
})
