// What a peer knows of revocations when it starts.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { peerId } from '../../../src/base/ids.js'
import { revokeBetweenRuns } from '../../../src/peer/group/founder-files.js'
import { Contacts } from '../../../src/peer/join/contacts.js'
import { openRevocations } from '../../../src/peer/join/stored-revocations.js'
import { PeerDisk } from '../../../src/peer/state/peer-disk.js'

const [one, other] = ['A', 'B'].map((letter) => peerId(letter.repeat(52)))

describe('Stored revocations', () => {
  let disk: PeerDisk
  const open = (warn: (message: string) => void = assert.fail) => openRevocations(disk, true, warn)
  beforeEach(() => {
    disk = new PeerDisk(mkdtempSync(join(tmpdir(), 'skein-')), 'anser')
    mkdirSync(disk.paths.root, { recursive: true })
  })
  afterEach(() => rmSync(disk.run.root, { recursive: true }))

  it('survive a restart, and never become weaker', async () => {
    const before = await open()
    before.add([{ who: one }, { who: one, alone: true }, { who: other, alone: true }])
    assert.deepEqual((await open()).all(), [{ who: one }, { who: other, alone: true }])
  })

  it('include those made between runs, except of a replica that an election may need', async () => {
    for (const who of [one, other]) await revokeBetweenRuns(disk.run.root, who, 'stolen')
    new Contacts(disk.paths.contacts).keep([{ peer: other, addresses: [] }])
    assert.deepEqual((await open()).all(), [{ who: one }])
  })

  it('cause a warning if their file is damaged', async () => {
    const warnings: string[] = []
    writeFileSync(disk.paths.revoked, '[{')
    await open((message) => warnings.push(message))
    assert.match(warnings.join(), /revoked\.json is damaged/)
  })
})
