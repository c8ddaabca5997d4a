// A machine without a route to the internet joins through tinyproxy, which needs a password and allows only port 443.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Host } from './bed.js'
import { flockOn, onBed, ownFolder } from './on-bed.js'
import { passes, run } from './tools.js'

const PASSWORD = 'open-sesame'

describe('A machine from which only an HTTP proxy leads out', () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const folder = ownFolder()

  async function startProxy(host: Host): Promise<void> {
    // Fails at once if Debian's package tinyproxy-bin is missing.
    run('tinyproxy', ['-v'])
    const path = join(folder(), 'tinyproxy.conf')
    writeFileSync(path, `Port 3128\nListen ${host.address}\nConnectPort 443\nBasicAuth anna ${PASSWORD}\n`)
    bed().start(host, 'tinyproxy', ['-d', '-c', path]).stdout?.resume()
    while (!run('ss', ['-N', host.space, '-ltn']).includes(':3128')) await passes(0.1)
  }

  it('trains through the proxy, and is told what is wrong otherwise', async () => {
    bed().network('wan', '45.0.0')
    bed().network('office', '10.1.0')
    await startProxy(bed().between('proxy', 'office', 'wan', 1)[0])
    const desk = bed().host('desk', 'office', 2)
    run('ip', ['-n', desk.space, 'route', 'del', 'default'])
    const file = flock().swarm('web', ['anser'], { stop: { versions: 1_000_000 } }, { secondsPerStep: [0.5] })
    const listen = ['--listen', '0.0.0.0:4001', '--listen', '/ip4/0.0.0.0/tcp/443/tls/ws']
    flock().start(bed().host('anser', 'wan', 11), 'anser', ['peer', file, ...listen])
    const ticket = await flock().ticketOf('anser')
    const proxy = `http://anna:${PASSWORD}@10.1.0.1:3128`

    const printed: string[] = []
    async function warningOf(name: string, env: Host['env'], target = ticket): Promise<string> {
      const { ended } = flock().start({ ...desk, env }, name, ['join', target, '--verbose'])
      const { message } = await flock().next(
        'warning',
        (one) => one.peer === name && /^(the|this) /.test(one.message),
      )
      await flock().kill(name)
      printed.push((await ended).stderr)
      return message
    }
    assert.match(
      await warningOf('excepted', { HTTPS_PROXY: proxy, no_proxy: '45.0.0.0/24' }),
      /^this machine has no route to 45\.0\.0\.11; .* set HTTPS_PROXY/,
    )
    assert.match(
      await warningOf('mistyped', {
        HTTPS_PROXY: proxy.replace('anna', 'anne'),
        DEBUG: 'https-proxy-agent*',
      }),
      /^the proxy at 10\.1\.0\.1:3128 needs a valid user name and password/,
    )
    assert.match(
      await warningOf('forbidden', { HTTPS_PROXY: proxy }, '/ip4/45.0.0.11/tcp/4002/ws'),
      /^the proxy at 10\.1\.0\.1:3128 refuses to connect to the peer \(403 Forbidden\); .* port 443/,
    )

    flock().start({ ...desk, env: { https_proxy: proxy } }, 'branta', ['join', ticket], 4)
    await flock().next('applied', ({ worker }) => worker === 'branta')
    assert.ok(!JSON.stringify([printed, flock().records]).includes(PASSWORD))
  })
})
