// A machine of `skein bench peers` leaves no process behind.
import assert from 'node:assert/strict'
import { Machine, type Message } from '../../../src/lab/bench/peers/machine.js'

/** It starts a worker in another process group. Both print to the same pipe. */
const launcher = `
const worker = 'console.log(JSON.stringify({ type: "loading" })); setInterval(() => {}, 1000)'
require('node:child_process').spawn(process.execPath, ['-e', worker], { detached: true, stdio: 'inherit' })`

if (process.platform === 'linux')
  describe('A machine of the race', () => {
    it('is killed with a worker that has left its process group', async () => {
      const command = {
        label: 'node',
        file: process.execPath,
        arguments: ['-e', launcher],
        environment: {},
        remedy: '',
      }
      const messages: (Message | null)[] = []
      // The last message comes once no process holds the pipe open.
      await new Promise<void>((resolve) => {
        const machine: Machine = new Machine(command, (message) => {
          messages.push(message)
          if (message === null) resolve()
          else machine.kill()
        })
      })
      assert.deepEqual(messages, [{ type: 'loading' }, null])
    })
  })
