// Makes a ticket in a member's folder, signed with the member's key, whether or not the member is running.

import { readFile } from 'node:fs/promises'
import { basename } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { keyPairOfIdentity } from '../../network/admission/signatures.js'
import { reachabilityOf } from '../../network/reach/paths.js'
import { linkAddresses, ticketAddresses } from '../../network/reach/ticket-addresses.js'
import type { Limits } from '../../protocol/core/ledger/entries.js'
import { withSecret } from '../../protocol/ports/paths.js'
import { obstacleTo } from '../../protocol/swarmfile/combinations.js'
import { originOf } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { offerOf } from '../../protocol/swarmfile/stages.js'
import { GROUP, limitsOf, MAX_CHAIN, siteInChain } from '../../protocol/wire/certificates.js'
import { writeTicket } from '../../protocol/wire/ticket.js'
import { checkGroupRun, markGroup } from '../group/founder-files.js'
import { type PeerPaths, runPaths } from '../store/run-paths.js'
import { ifMissing } from '../store/store-error.js'
import { loadContacts } from './contacts.js'
import { loadGenesis } from './founding.js'
import { invite } from './membership.js'
import { keptAddresses } from './previous-ports.js'
import { loadSiteKey } from './site-key.js'
import { loadChain } from './stored-membership.js'

export interface Issued {
  readonly ticket: string
  /** The id of the invitation, by which it can be revoked; null in a run that is open to everyone. */
  readonly invitation: PeerId | null
  readonly run: string
  readonly expires: number | null
  /** The restrictions on its holder; empty if there are none. */
  readonly limits: Limits
}

/** The limits that a user asks for. With `site`, the ticket adds a machine to the site of its signer. */
export type AskedLimits = Omit<Limits, 'site'> & { readonly site?: true }

/**
 * Makes a ticket.
 *
 * @param addresses the peer's own addresses. The ticket includes a few of each kind, along with public
 * addresses of other members, which can also admit and relay its holder
 * @param expires ms since 1970; null for never
 * @param asked restrictions on its holder
 * @param kind a `link` is for browsers, and a ticket for the `group` also opens the founder's later runs
 * @throws UserError if the folder contains no run, or its peer is not a member
 */
export async function issueTicket(
  folder: string,
  paths: PeerPaths,
  addresses: readonly string[],
  expires: number | null,
  asked?: AskedLimits,
  kind: 'ordinary' | 'link' | 'group' = 'ordinary',
): Promise<Issued> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis === null)
    throw new UserError(
      'storage',
      `there is no ${basename(runPaths(folder).genesis)} in ${folder}: none of its peers has joined a run yet`,
      'wait until a peer in this folder has joined its run, or choose another folder',
    )
  if (asked?.site && !isPrivate(genesis.run))
    throw new UserError(
      'usage',
      'this run has no sites, as it was not started with --private',
      'leave out --site',
    )
  const obstacle = asked?.site && obstacleTo(genesis.run, 'aggregate')
  if (obstacle)
    throw new UserError(
      'usage',
      `a site of this run cannot have several machines, because ${obstacle.reason}`,
      'split the dataset between the machines, and leave out --site',
    )
  if (kind === 'group') checkGroupRun(genesis.run, '--group')
  const run = originOf(genesis, sha256)
  const contacts = await loadContacts(paths.contacts)
  const others = contacts.flatMap((contact) =>
    contact.addresses.filter((address) => reachabilityOf([address]) === 'public'),
  )
  const [all, known] = [[...addresses, ...others], keptAddresses(paths.listening)]
  // A browser only calls, which needs no relay's secret.
  const some =
    kind === 'link' ? linkAddresses(all) : ticketAddresses(all.map((one) => withSecret(one, known)))
  const toRun = { run, name: genesis.name, addresses: some }
  if (genesis.run.membership === 'open') {
    if (asked !== undefined)
      throw new UserError(
        'refused',
        'this run is open to everyone, so a ticket cannot restrict anyone',
        'leave out --role, --no-invites, --uses and --site, or found a new run with --set run.membership=ticket',
      )
    const ticket = writeTicket({ ...toRun, invitation: null })
    return { ticket, invitation: null, run, expires: null, limits: {} }
  }
  const key = await keyOf(paths.key)
  const self = keyPairOfIdentity(key)
  if (kind === 'group' && self.id !== genesis.founder)
    throw new UserError(
      'refused',
      `only the founder can invite to its later runs, and the peer in ${paths.root} did not found this one`,
      'ask the founder for a group ticket, or leave out --group for a ticket to this run alone',
    )
  const chain = self.id === genesis.founder ? [] : await loadChain(paths.membership)
  if (chain === null)
    throw new UserError(
      'refused',
      `the peer in ${paths.root} is not a member of the run: it has no certificates`,
      'let it join the run first, or use the folder of a peer that has joined',
    )
  if (limitsOf(chain)?.invites === false)
    throw new UserError(
      'refused',
      `the peer in ${paths.root} joined with a ticket that does not allow it to invite others`,
      'ask whoever issued that ticket for another one',
    )
  const { site, ...usual } = asked ?? {}
  const limits = asked && { ...usual, ...(site && { site: siteInChain(chain, self.id) }) }
  const invitation = await invite(
    run,
    self,
    chain,
    expires,
    limits,
    kind === 'group' ? GROUP : offerOf(genesis),
  )
  if (invitation === null)
    throw new UserError(
      'refused',
      `the peer in ${paths.root} is too far from the founder to invite others: its chain of certificates already has the maximum length of ${MAX_CHAIN}`,
      "use the folder of a peer that joined earlier; this peer's chain gets shorter once it connects to such a peer",
    )
  if (kind === 'group') await markGroup(folder)
  const siteKey = site && (await loadSiteKey(paths, key, limitsOf(chain)))
  const ticket = writeTicket({ ...toRun, invitation: { ...invitation, siteKey } })
  const { holder } = invitation.chain[invitation.chain.length - 1]
  return { ticket, invitation: holder, run, expires, limits: limitsOf(invitation.chain) ?? {} }
}

async function keyOf(path: string): Promise<Uint8Array> {
  const key = await readFile(path).catch(ifMissing(path, null))
  if (key !== null) return new Uint8Array(key)
  throw new UserError(
    'storage',
    `the key ${path} is missing, so the ticket cannot be signed`,
    'restore the key from a backup, or use the folder of another peer of the run',
  )
}
