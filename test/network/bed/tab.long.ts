// Friends who train in a browser at home, using a page from a web host that knows nothing about the run.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { keyHeader } from '../../../src/views/questions.js'
import type { Host } from './bed.js'
import { homesOn } from './homes.js'
import { flockOn, onBed } from './on-bed.js'
import { visitorsOn } from './visitors.js'

describe('Browsers of friends', () => {
  const { need, site, visit } = visitorsOn(
    () => bed(),
    () => flock(),
  )
  const bed = onBed()
  const flock = flockOn(bed)
  const { home, relayOutside } = homesOn(bed, flock)
  const run = { localSteps: 20, membership: 'ticket', stop: { versions: 1_000_000 } }

  it('train with three peers from behind routers, and with the remaining ones after the first is killed', async function () {
    need(this)
    const page = await site()
    const [first, second] = ['anser', 'branta'].map((name, i) => bed().host(name, 'wan', 20 + i))
    const third = home(3)
    const file = flock().swarm('homes', ['anser'], { ...run, startPeers: 3 })
    flock().start(first, 'anser', ['peer', file, '--link'])
    const ticket = await flock().ticketOf('anser')
    flock().start(second, 'branta', ['join', ticket, '--listen', '0.0.0.0', '--link'])
    flock().start(third, 'cygnus', ['join', ticket, '--listen', '0.0.0.0'])
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    const names = ['maria', 'jonas']
    for (const [i, name] of names.entries()) await visit(home(i + 1), page, 'anser', name)
    await Promise.all(names.map((name) => flock().next('applied', ({ worker }) => worker === name)))
    const since = flock().records.length
    await flock().kill('anser')
    const { time } = await flock().next('leader', ({ term }) => term > 1, since)
    const isLater = (record: { readonly time: string }) => record.time > time
    for (const name of names)
      await flock().next('applied', (one) => one.worker === name && isLater(one), since)
    flock().assertKept()
  })

  for (const browser of ['chromium', 'firefox'] as const)
    it(`train through a relay if no peer can be dialed: ${browser}`, async function () {
      need(this, browser)
      const relay = await relayOutside()
      const [here, there] = [home(1), home(2)]
      flock().start(here, 'anser', [
        'peer',
        flock().swarm('homes', ['anser'], run),
        '--relay',
        relay,
        '--link',
      ])
      await visit(there, await site(), 'anser', 'maria', browser)
      await flock().next('applied', ({ worker }) => worker === 'maria')
    })
})

describe('The live page on a network', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  /** @returns the status and the text of the answer */
  function request(host: Host, url: string, key?: string): Promise<string> {
    const options = key === undefined ? {} : { method: 'POST', headers: { [keyHeader]: key } }
    const script = `const answer = await fetch('${url}', ${JSON.stringify(options)})
      console.log(answer.status, await answer.text())`
    return text(bed().node(host, '-e', [script]).stdout!)
  }

  it('lets another host watch with the token, and join with the invitation that only the owner gets', async () => {
    bed().network('lan', '192.168.1')
    const [owner, friend] = ['anser', 'branta'].map((name, i) => bed().host(name, 'lan', 20 + i))
    const file = flock().swarm('homes', ['anser'], { membership: 'ticket', stop: { versions: 1_000_000 } })
    const { process: anser } = flock().start(owner, 'anser', [
      'peer',
      file,
      '--listen',
      '0.0.0.0',
      '--web-at',
      '0.0.0.0:7070',
    ])
    let printed = ''
    while (!/#key=.*\n/.test(printed)) printed += (await once(anser.stderr!, 'data'))[0]
    const [, token, key] = /(\?token=\S+)#key=(\S+)/.exec(printed)!
    const page = `http://${owner.address}:7070`
    await flock().next('applied', () => true)
    assert.match(await request(friend, `${page}/metrics`), /^403/)
    assert.match(await request(friend, `${page}/metrics${token}`), /^200/)
    assert.match(await request(friend, `${page}/ticket${token}`, key), /^403/)
    const invitation = await request(owner, `${page}/ticket${token}`, key)
    flock().start(
      friend,
      'branta',
      /join skein1\S+/.exec(invitation)?.[0].split(' ') ?? assert.fail(invitation),
    )
    await flock().next('applied', ({ worker }) => worker === 'branta')
  })
})
