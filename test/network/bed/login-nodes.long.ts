// Compute nodes that reach nothing but their own cluster take part through its login node.
import assert from 'node:assert/strict'
import type { Check } from '../../../src/cli/output/doctor-check.js'
import type { Host } from './bed.js'
import { founder } from './labs.js'
import { LoginNodes } from './login-nodes.js'
import { flockOn, onBed } from './on-bed.js'

describe('Two clusters behind login nodes, one of which is behind NAT', () => {
  const bed = onBed()
  const flock = flockOn(bed)

  it('train while a compute node leads, and go on once it is killed', async () => {
    const sites = new LoginNodes(bed(), flock(), 32)
    const [northLogin, southLogin] = [sites.publicHost('north-login'), sites.hostBehindNat('south-login')]
    sites.addCluster('north', northLogin)
    sites.addCluster('south', southLogin)
    const first = sites.computeNode('north', founder)
    const [north, south] = ['north', 'south'].map((cluster) => sites.computeNode(cluster, `${cluster}-1`))

    await sites.found(first, 'north', { layers: 1 }, 'run.localSteps=10', 'run.adapter.rank=4')
    await sites.join(northLogin, 'north', founder, '--role', 'holder')
    await sites.join(southLogin, 'south', northLogin.name, '--role', 'holder')
    await flock().next('voters', ({ voters, next }) => voters.length === 3 && next === null)
    const leader = await leaderCheckOn(south, await flock().ticketOf(southLogin.name))
    // On a busy machine, the south's login node may have been elected.
    assert.match(
      `${leader?.ok} ${leader?.what}`,
      /^(pass|warn) (reached through a member|the member that answered)/,
    )

    // Only the founder has the base model so far, two login nodes away.
    await sites.join(south, 'south', southLogin.name)
    await applied(south)
    await sites.join(north, 'north', northLogin.name)
    await applied(north)

    bed().powerOff(first)
    await flock().kill(founder)
    await flock().next('leader', ({ leader }) => leader !== founder)
    await Promise.all([north, south].map(applied))
    flock().assertKept()
  })

  const applied = ({ name }: Host) =>
    flock().next(
      'applied',
      (record) => (record.parts ?? [record]).some(({ worker }) => worker === name),
      flock().records.length,
    )

  async function leaderCheckOn(host: Host, ticket: string): Promise<Check | undefined> {
    const lines: string[] = []
    const args = ['doctor', ticket, '--out', flock().folder('doctor'), '--engine', 'onnx-cpu', '--json']
    await flock().run(host, 'doctor', args, (line) => lines.push(line)).ended
    const { checks } = JSON.parse(lines.join('\n')) as { readonly checks: readonly Check[] }
    assert.deepEqual(
      checks.filter(({ ok }) => ok === 'fail'),
      [],
    )
    return checks.find(({ name }) => name === 'leader')
  }
})
