// Friends who train together from their homes, each behind a router.
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { homesOn } from './homes.js'
import { flockOn, onBed } from './on-bed.js'

/** Several peers share this machine. */
const quick = ['--threads', '1', '--engine', 'wasm']

describe('Friends at home', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const { home, relayOutside } = homesOn(bed, flock)
  const run = { localSteps: 10, stop: { versions: 1_000_000 } }

  it('continue within seconds after the founder has switched to another Wi-Fi', async () => {
    const relay = await relayOutside()
    const [here, there] = [home(1), home(2)]
    home(3)
    const file = flock().swarm('homes', ['anser'], run)
    flock().start(here, 'anser', ['peer', file, '--relay', relay])
    flock().start(there, 'branta', ['join', await flock().ticketOf('anser')])
    await flock().next('applied', ({ worker }) => worker === 'branta')
    const since = flock().records.length
    const movedMs = performance.now()
    bed().move(here, 'home3', 9)
    const isNew = (round: string) =>
      flock()
        .of('assigned')
        .some((told) => told.assignment === round && flock().records.indexOf(told) >= since)
    await flock().next('applied', ({ worker, assignment }) => worker === 'branta' && isNew(assignment), since)
    const tookMs = performance.now() - movedMs
    console.log(`      the friend's next round was applied ${Math.round(tookMs)} ms later`)
    // Without an explicit notification, the silence would have been noticed only after this time.
    assert(tookMs < 20_000)
  })

  it('find each other again after both have stopped, with only their run folders, and both have the model', async () => {
    const relay = await relayOutside()
    const [here, there] = [home(1), home(2)]
    const file = flock().swarm('homes', ['anser'], run)
    const up = ['up', file, '--relay', relay, '--json']
    const founder = flock().follow(here, 'anser', [...up, '--out', flock().folder('anser'), ...quick])
    const joining = ['join', await flock().ticketOf('anser'), '--name', 'branta', '--json']
    const friend = flock().follow(there, 'branta', [...joining, '--out', flock().folder('branta'), ...quick])
    await flock().next('applied', ({ worker }) => worker === 'branta')
    // Before that, the only model is the initial one.
    await flock().next('digest', ({ peer, version }) => peer === 'branta' && version > 0)
    for (const { process, ended } of [friend, founder]) {
      process.kill('SIGINT')
      assert.equal((await ended).code, 130)
    }
    for (const name of ['anser', 'branta'])
      assert.notDeepEqual(readdirSync(join(flock().folder(name), 'checkpoints')), [], name)
    const since = flock().records.length
    const again = (command: string, name: string) => [
      command,
      '--resume',
      '--out',
      flock().folder(name),
      '--json',
    ]
    flock().follow(there, 'branta', again('join', 'branta'))
    const founderAgain = flock().follow(here, 'anser', again('up', 'anser'))
    await flock().next('applied', ({ worker }) => worker === 'branta', since)
    // If `up` were killed, its peers would outlive the test bed.
    founderAgain.process.kill('SIGINT')
    await founderAgain.ended
  })

  it('are told at once that a ticket works only in the other home, and how to get a better one', async () => {
    const [here, there] = [home(1), home(2)]
    flock().start(here, 'anser', ['peer', flock().swarm('homes', ['anser'], run)])
    const { homeOnly, ticket } = await flock().next('listening')
    assert.equal(homeOnly, true)
    const beganMs = performance.now()
    flock().start(there, 'branta', ['join', ticket as string])
    const { message } = await flock().next('warning', ({ peer }) => peer === 'branta')
    console.log(`      told ${Math.round(performance.now() - beganMs)} ms after the command was given`)
    assert.match(message, /^the ticket only leads to another home network: 192\.168\.1\.7; ask for/)
    const lines: string[] = []
    const args = ['doctor', ticket as string, '--out', flock().folder('doctor'), '--engine', 'wasm']
    const { code } = await flock().run(there, 'doctor', args, (line) => lines.push(line)).ended
    assert.equal(code, 1)
    assert.match(
      lines.at(-1) ?? '',
      /^joining would not work: address: the ticket only leads to another home network: 192\.168\.1\.7$/,
    )
  })

  it('on one network need only the ticket, and are told nothing about other homes', async () => {
    const [here, there] = [home(1), bed().host('sofa', 'home1', 8)]
    flock().start(here, 'anser', ['peer', flock().swarm('homes', ['anser'], run)])
    flock().start(there, 'branta', ['join', await flock().ticketOf('anser')])
    await flock().next('applied', ({ worker }) => worker === 'branta')
    const warnings = flock().of('warning')
    assert.deepEqual(
      warnings.filter(({ message }) => message.includes('home')),
      [],
    )
  })
})
