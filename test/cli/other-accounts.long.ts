// What other accounts of a machine can reach through skein's processes: their command lines, and Node's debugger.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { endlessToy, onLoopback, type Running, Workplace } from './processes.js'

/** The command lines of a process and of its children. */
function commandLines({ process: { pid } }: Running): string {
  const all = execFileSync('ps', ['-A', '-ww', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).split('\n')
  return all.filter((line) => line.trim().split(/\s+/, 2).includes(`${pid}`)).join('\n')
}

describe("Other accounts on a peer's machine", () => {
  const place = new Workplace()
  let founder: Running
  let ticket: string

  before(async function () {
    if (process.platform === 'win32') this.skip()
    const file = place.swarm(['anser'])
    founder = place.start('up', file, '--out', 'run', ...onLoopback, ...endlessToy)
    await founder.shows('"type":"applied"')
    ticket = (await place.run('ticket', 'run', '--group')).stdout.trim()
  })
  after(() => place.leave())

  const ways = {
    argument: () => [ticket],
    option: () => [ticket, `--bootstrap=${ticket}`],
    stay: () => [ticket, '--stay'],
  }
  for (const [name, args] of Object.entries(ways))
    it(`see no ticket in the process list, and SIGUSR1 saves and stops (${name})`, async () => {
      const guest = place.start(
        'join',
        ...args(),
        '--name',
        name,
        '--out',
        name,
        '--role',
        'worker',
        ...onLoopback,
      )
      await guest.shows('"type":"run-started"')
      const listed = commandLines(guest)
      assert.match(listed, new RegExp(`join .*--name ${name}`))
      assert.ok(!listed.includes(ticket.slice(-20)), listed)
      guest.process.kill('SIGUSR1')
      const { code, stderr } = await guest.ended
      assert.doesNotMatch(stderr, /debugger/i)
      assert.equal(code, 130, stderr)
    })

  it('get no debugger from `skein up`, which saves and stops its peers', async () => {
    founder.process.kill('SIGUSR1')
    const { code, stderr } = await founder.ended
    assert.doesNotMatch(stderr, /debugger/i)
    assert.equal(code, 130, stderr)
  })
})
