import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runId } from '../../src/base/ids.js'
import { readTarget } from '../../src/cli/options/targets.js'
import { writeTicket } from '../../src/protocol/wire/ticket.js'
import { ownFolder } from '../network/bed/on-bed.js'

describe('A ticket given as @FILE', () => {
  const folder = ownFolder()
  const addresses = ['/ip4/127.0.0.1/tcp/4001']
  const ticket = writeTicket({ run: runId('ab'.repeat(32)), name: 'geese', addresses, invitation: null })
  const saved = (text: string, encoding: BufferEncoding = 'utf8') => {
    writeFileSync(join(folder(), 'ticket'), text, encoding)
    return `@${join(folder(), 'ticket')}`
  }

  it('is read as a shell or PowerShell saves it', () => {
    assert.deepEqual(readTarget(saved(`${ticket}\n`)), readTarget(ticket))
    assert.deepEqual(readTarget(saved(`\ufeff${ticket}\r\n`, 'utf16le')), readTarget(ticket))
  })

  it('is refused with the cause, without showing what the file contains', () => {
    assert.throws(() => readTarget(`@${join(folder(), 'absent')}`), /absent does not exist$/)
    assert.throws(() => readTarget(`@${folder()}`), /cannot be read/)
    assert.throws(() => readTarget(saved('a password')), /ticket does not contain a ticket$/)
  })
})
