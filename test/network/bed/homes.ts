// Machines behind routers of their own, and a relay that all of them can reach on the network `wan`.
import assert from 'node:assert/strict'
import type { Bed, Host } from './bed.js'
import type { Flock } from './flock.js'

/** Call this in a `describe`, after `onBed`. */
export function homesOn(bed: () => Bed, flock: () => Flock) {
  beforeEach(() => bed().network('wan', '45.0.0'))
  return {
    /** Adds a machine behind its own router. */
    home(number: number): Host {
      bed().network(`home${number}`, `192.168.${number}`)
      bed().nat(`router${number}`, 'preserving', `home${number}`, 'wan', number)
      return bed().host(`machine${number}`, `home${number}`, 7)
    },

    /** Founds a run with this command, lets branta and cygnus join it, and resolves when all have ended well. */
    async trainTogether(
      founder: string,
      here: Host,
      founding: readonly string[],
      there: readonly Host[],
    ): Promise<void> {
      const command = (name: string) => ['--json', '--out', flock().folder(name), '--threads', '1']
      const up = flock().follow(here, founder, [...founding, ...command(founder)])
      const ticket = await flock().ticketOf(founder)
      const friends = there.map((host, i) => {
        const name = ['branta', 'cygnus'][i]
        return flock().follow(host, name, ['join', ticket, '--name', name, ...command(name)])
      })
      for (const { name, ended } of [up, ...friends]) assert.equal((await ended).code, 0, name)
    },

    /** Starts a relay outside and returns its address. */
    relayOutside(): Promise<string> {
      const host = bed().host('relay', 'wan', 10)
      return new Promise((resolve) => {
        const args = [
          'relay',
          '--out',
          flock().folder('relay'),
          '--listen',
          '0.0.0.0:4001',
          '--listen',
          '/ip4/0.0.0.0/udp/4002/webrtc-direct',
        ]
        flock().run(host, 'relay', args, (line) => {
          const address = /\/ip4\/45[^"\s]+/.exec(line)?.[0]
          if (address !== undefined) resolve(address)
        })
      })
    },
  }
}
