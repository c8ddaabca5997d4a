// The lines between the clusters of `skein bench peers`.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { lines } from '../../../src/lab/bench/peers/names.js'
import { openLine, type Place } from '../../../src/lab/bench/peers/network.js'
import { onBed } from './on-bed.js'
import { run } from './tools.js'

const BYTES = 1_000_000

const sink = `const server = require('net').createServer((socket) => socket.resume().on('end', () => server.close()))
  server.listen(7000)`
/** Prints the ms until it is connected, and until everything has arrived. */
const source = (host: string) => `(function send() {
  const began = performance.now(), tell = () => console.log(performance.now() - began)
  const socket = require('net').connect(7000, '${host}').on('error', () => setTimeout(send, 50))
  socket.on('connect', () => (tell(), socket.end(Buffer.alloc(${BYTES})))).resume().on('end', tell)
})()`

const node = ({ namespace }: Place, code: string) =>
  promisify(execFile)('ip', ['netns', 'exec', `${namespace}`, process.execPath, '-e', code])

describe('The slow link of skein bench peers', () => {
  onBed()

  it('delays and limits what passes, counts it, and leaves nothing behind', async () => {
    const network = await openLine(lines.slow, 'python3', new AbortController().signal)
    try {
      const sent = network.counter()
      const [from, to] = [network.places[0], network.places[7]]
      const [{ stdout }] = await Promise.all([node(from, source(to.address)), node(to, sink)])
      // Only lower limits, which hold on a machine of any speed. The first 32 kB pass at once.
      const [connectedMs, arrivedMs] = stdout.split('\n').map(Number)
      assert.ok(connectedMs >= 40 && arrivedMs >= 750, stdout)
      const bytes = sent() ?? 0
      assert.ok(bytes > BYTES && bytes < 1.5 * BYTES, String(bytes))
    } finally {
      await network.close()
    }
    assert.doesNotMatch(run('ip', ['netns']), new RegExp(`skein${process.pid}c`))
  })
})
