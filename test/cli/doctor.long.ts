// `skein doctor`: every kind of problem with its remedy, and a run that can be joined.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { runId } from '../../src/base/ids.js'
import type { Check } from '../../src/cli/output/doctor-check.js'
import { writeTicket } from '../../src/protocol/wire/ticket.js'
import { closeAll } from '../network/raw.js'
import { hosting } from '../peer/doctor/doctors.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

const hour = 3_600_000
/** Needs no trial against others. */
const quick = ['--engine', 'onnx-cpu']

interface Examined {
  readonly checks: readonly Check[]
  readonly wouldWork: boolean
  readonly code: number | null
}

describe('skein doctor', () => {
  const place = new Workplace()
  after(() => place.remove())
  afterEach(closeAll)

  const doctor = async (...args: string[]): Promise<Examined> => {
    const { code, stdout, stderr } = await answer(['doctor', ...args, '--json'], place)
    assert.equal(stderr, '')
    return { ...JSON.parse(stdout), code }
  }
  const check = ({ checks }: Examined, name: string) =>
    checks.find((one) => one.name === name) ?? assert.fail(`there is no check ${name}`)
  const fails = (examined: Examined, name: string, what: RegExp, remedy: RegExp) => {
    const { ok, what: told, remedy: advised } = check(examined, name)
    assert.equal(ok, 'fail', told)
    assert.match(told, what)
    assert.match(advised ?? '', remedy)
  }

  it('reports all problems at once: a dead address, a port in use, a missing text, a folder that is a file', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const busy = `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
    writeFileSync(join(place.folder, 'file'), '')
    const dead = '/ip4/127.0.0.1/tcp/1'
    const wrong = ['--listen', busy, '--corpus', 'nowhere.txt', '--out', 'file/runs']
    const examined = await doctor(dead, ...wrong, ...quick)
    server.close()
    fails(examined, 'address', /tcp\/1 \(lan\) does not answer: .*ECONNREFUSED/, /that the member is running/)
    fails(examined, 'listen', /the port is in use/, /--listen/)
    fails(examined, 'corpus', /there is no corpus at nowhere.txt/, /--corpus/)
    fails(examined, 'disk', /cannot write to the folder .*file\/runs/, /--out/)
    assert.equal(check(examined, 'admission').ok, 'skip')
    assert.deepEqual([examined.wouldWork, examined.code], [false, 1])
  })

  it('reports that a run would let this peer in, by which path and how fast, without joining it', async () => {
    const { mesh, ticket } = await hosting()
    const examined = await doctor(await ticket(Date.now() + hour), ...quick)
    const told = Object.fromEntries(examined.checks.map(({ name, ok, what }) => [name, `${ok} ${what}`]))
    assert.match(told.ticket, /^pass .*with 1 address; valid until/)
    assert.match(told.address, /^pass .*\(lan\) answers after \d+ ms/)
    assert.match(told.admission, /^pass run trio/)
    assert.match(told.version, /^pass /)
    assert.match(told.path, /^pass lan/)
    assert.match(told.speed, /^pass round trip [\d.]+ ms; .*B\/s/)
    assert.match(told.corpus, /^pass 1000 tokens, which members provide/)
    assert.match(told.step, /^pass [\d.]+ steps per second/)
    assert.match(told.nat, /^pass no address translation/)
    assert.deepEqual([examined.wouldWork, examined.code], [true, 0])
    assert.equal(mesh.peers().length, 0)
  })

  it('counts a damaged ticket as a failed check', async () => {
    const text = writeTicket({
      run: runId('ab'.repeat(32)),
      name: 'trio',
      addresses: ['/ip4/10.0.0.1/tcp/1'],
      invitation: null,
    })
    const { code, stdout } = await answer(['doctor', text.slice(0, -1), ...quick], place)
    assert.equal(code, 1)
    assert.match(stdout, /^fail {2}ticket .*\n +what to do: copy the whole ticket again/)
    assert.match(stdout, /\njoining would not work: ticket: .*\n$/)
  })
})
