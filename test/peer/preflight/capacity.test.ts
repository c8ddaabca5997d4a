// Models that are too large for the disk.
import assert from 'node:assert/strict'
import { judgeDisk } from '../../../src/peer/preflight/capacity.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { Workplace } from '../../cli/processes.js'

describe('A large model', () => {
  const place = new Workplace()
  after(() => place.leave())

  it('is refused by a disk that cannot hold it, and gets a warning on one that may fill up', () => {
    const judged = (room: number) => judgeDisk(runSchema.parse({}), 1.7e9, 'runs/big', room)
    assert.throws(() => judged(13e9), {
      kind: 'storage',
      message: /room for 13\.00 GB, .* between 13\.60 GB/,
    })
    assert.match(judged(100e9) ?? '', /^The disk may fill up: runs\/big has room for 100\.00 GB.*--out/)
    assert.equal(judged(1e12), null)
  })

  it('is refused as soon as a program has introduced it', async () => {
    const tensors = [{ name: 'weight', shape: [2 ** 24, 2 ** 24] }]
    const hello = JSON.stringify({ protocol: 1, ranks: 1, device: 'abacus', tensors })
    const program = `const [host, port, secret] = process.env.SKEIN_TRAINER.split(':')
      net.connect(port, host).resume().write(secret + '\\n${hello}\\n')`
    const { code, stderr } = await place.run('up', '--out', 'big', '--', process.execPath, '-e', program)
    assert.match(stderr, /big has room for/)
    assert.equal(code, 8)
  })
})
