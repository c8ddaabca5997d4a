// Turns the facts about the connection to a run into checks, with remedies.

import { isoMinute } from '../../base/iso-minute.js'
import type { FactAbout } from '../../peer/doctor/facts.js'
import { isByKey, unansweredRemedy } from '../../protocol/ports/paths.js'
import type { AddressProbe, Echo, ObservedAddresses } from '../../protocol/ports/probe.js'
import { CLOCK_TOLERANCE_MS } from '../../protocol/wire/certificates.js'
import { versionMismatch } from '../../protocol/wire/envelope.js'
import { bytes, clean, milliseconds } from '../../views/format/format.js'
import { type Check, fail, pass, problem, skip, warn } from './doctor-check.js'

/** Bytes per second that heartbeats and manifests alone need: half a Mbit. */
const MIN_BYTES_PER_SECOND = 0.5e6 / 8

export function ticketCheck({ run, addresses, expires, nowMs }: FactAbout<'ticket'>): Check {
  const of = `for run ${run?.slice(0, 12)}, with ${addresses} ${addresses === 1 ? 'address' : 'addresses'}`
  if (expires === null) return pass('ticket', `${of}; never expires`)
  if (nowMs > expires + CLOCK_TOLERANCE_MS)
    return fail('ticket', `${of}; expired on ${isoMinute(expires)}`, newTicket)
  if (nowMs > expires)
    return pass(
      'ticket',
      `${of}; expired on ${isoMinute(expires)}, but is still accepted for a moment, as clocks differ`,
    )
  return pass('ticket', `${of}; valid until ${isoMinute(expires)}`)
}

const newTicket =
  'ask a member of the run for a new ticket; they can create one with `skein ticket RUN-FOLDER`'

export function relayCheck({ call, hasPlace }: FactAbout<'relay'>): Check {
  const { address, peer, reason, ms } = call
  if (peer === null)
    return warn(
      'relay',
      `${address}: ${reason}`,
      'check that the relay is running, and that this is the address it printed',
    )
  return hasPlace
    ? pass('relay', `${address} answers after ${ms} ms, and has reserved a slot for this peer`)
    : warn(
        'relay',
        `${address} answers after ${ms} ms, but keeps no slot for this peer`,
        'give the whole address that `skein relay` prints, with its secret; if you did, the relay is full, so use another',
      )
}

export function reachableCheck({ by, calledBack: { at, reason } }: FactAbout<'called-back'>): Check {
  return at !== null
    ? pass('reachable', `a ${by} connected to this machine at ${clean(at)}`)
    : warn('reachable', `a ${by} cannot connect to this machine: ${clean(reason)}`, unreachableRemedy)
}

const unreachableRemedy =
  'others can still reach this peer through a relay; for direct connections, forward a port and announce it with --announce, or use --upnp'

export function dialChecks({ calls, withKey, home }: FactAbout<'calls'>): readonly Check[] {
  const isReached = calls.some(({ peer }) => peer !== null)
  const cause = home === null ? [] : [problem('address', home)]
  const isExplained = home !== null && calls.some(({ address }) => isByKey(address))
  const checks = [...cause, ...calls.map((call) => addressCheck(call, isReached, isExplained))]
  if (isReached)
    return [
      ...checks,
      pass('key', withKey ? 'the run uses the same private network key' : 'the run needs no key'),
    ]
  const opens = calls.some(({ portAnswers }) => portAnswers === true)
  if (!opens) return [...checks, skip('key', 'no peer was reached to compare it with')]
  const what = withKey
    ? 'a port is open, but no peer with this key answers there'
    : 'a port is open, but no peer answers there; the run may be on a private network that needs a key'
  return [...checks, fail('key', what, 'use --psk with the same key file as the other peers of the run')]
}

function addressCheck(
  { address, peer, kind, reason, portAnswers, isSilent, callsBack, ms }: AddressProbe,
  others: boolean,
  isExplained: boolean,
): Check {
  if (callsBack)
    return pass(
      'address',
      `${address} (${kind}) does not answer, but its peer has found this machine on the local network and called it`,
    )
  if (peer !== null) return pass('address', `${address} (${kind}) answers after ${ms} ms`)
  const port =
    portAnswers === null
      ? ''
      : portAnswers
        ? '; its port is open'
        : isSilent
          ? '; its port is silent, as behind a firewall'
          : '; its port refuses connections'
  const what = `${address} (${kind}) does not answer: ${reason}${port}`
  return others
    ? warn('address', what, 'nothing, as the run can be reached at another address')
    : fail(
        'address',
        what,
        isExplained
          ? 'see the cause above'
          : 'check that the member is running, that the address is up to date, and that no firewall blocks it',
      )
}

export function admissionCheck({ answer, hasTicket }: FactAbout<'admission'>): Check {
  switch (answer.kind) {
    case 'accepted':
      return pass(
        'admission',
        `run ${clean(answer.name)} (${answer.run.slice(0, 12)}) would let this peer in`,
      )
    case 'silent':
      return fail(
        'admission',
        `${answer.by} gave no readable answer: ${clean(answer.reason)}`,
        /time|abort/i.test(answer.reason)
          ? unansweredRemedy
          : 'use the same version of skein on both sides, and check that this is the address of a peer in a run',
      )
    case 'refused': {
      const what = `${answer.by} does not let this peer in: ${clean(answer.reason)}`
      if (answer.later)
        return warn('admission', what, 'wait a few seconds, until it has entered its run and knows a leader')
      return fail('admission', what, hasTicket ? newTicket : `use a ticket: ${newTicket}`)
    }
  }
}

export function versionCheck({ own, theirs }: FactAbout<'version'>): Check {
  if (theirs === own) return pass('version', `both sides use protocol version ${own}`)
  return theirs === null
    ? warn('version', `the member does not report its protocol version; this one uses ${own}`, sameVersion)
    : fail(
        'version',
        `the member uses protocol version ${theirs}, this program ${own}`,
        versionMismatch(theirs, own).remedy,
      )
}

const sameVersion = 'use the same version of skein on both sides'

export function pathCheck({ kind, address, stays }: FactAbout<'path'>): Check {
  if (kind !== 'relayed') return pass('path', `${kind}, through ${address}`)
  return warn(
    'path',
    `relayed, through ${address}${stays === null ? '' : `; no direct connection: ${clean(stays)}`}`,
    'this works at the speed of the relay; for a direct connection, forward a port and announce it with --announce, or use --upnp',
  )
}

const waysToLeader = {
  lan: 'on a private network',
  direct: 'directly',
  punched: 'by hole punching',
  relayed: 'through a relay',
  detour: 'through a member',
} as const

export function leaderCheck({ way }: FactAbout<'leader'>): Check {
  switch (way.kind) {
    case 'member':
      return pass('leader', 'the member that answered is the leader')
    case 'unknown':
      return warn(
        'leader',
        'the member knows of no leader at the moment, so a new peer would wait for one',
        "try again in a few seconds; `skein status` on the member's machine shows which voters are missing",
      )
    case 'reached': {
      const speed = speedCheck(way.echo)
      return { ...speed, name: 'leader', what: `reached ${waysToLeader[way.path]}; ${speed.what}` }
    }
    case 'refused':
      return fail('leader', `the leader does not let this peer in: ${clean(way.reason)}`, newTicket)
    case 'unreachable':
      return fail(
        'leader',
        `the leader cannot be reached: ${clean(way.reason)}`,
        "check with `skein status` on the member's machine that it is connected to the leader, and start both with --listen 0.0.0.0",
      )
  }
}

export function speedCheck({ roundTripMs, bytes: burst, ms }: Echo): Check {
  const trip = `round trip ${milliseconds(roundTripMs)}`
  // The time beyond the round trip is the transfer itself. If that is too short to measure, we only know a lower bound.
  const isMeasured = ms > 2 * roundTripMs
  const rate = (1000 * burst) / (isMeasured ? ms - roundTripMs : ms)
  const what = `${trip}; ${isMeasured ? '' : 'at least '}${bytes(Math.round(rate))}/s (${bytes(burst)} echoed in ${milliseconds(ms)})`
  return rate < MIN_BYTES_PER_SECOND
    ? warn(
        'speed',
        what,
        'use a faster connection, or a member closer by; `run.compression` reduces the amount of data',
      )
    : pass('speed', what)
}

export function clocksCheck({ aheadMs, roundTripMs }: FactAbout<'clocks'>): Check {
  const seconds = Math.abs(aheadMs) / 1000
  const side = aheadMs < 0 ? 'behind' : 'ahead'
  const what = `the member's clock is ${seconds.toFixed(seconds < 10 ? 2 : 0)} s ${side}, give or take ${milliseconds(roundTripMs / 2)}`
  return Math.abs(aheadMs) > CLOCK_TOLERANCE_MS
    ? warn(
        'clocks',
        what,
        'synchronise both clocks with network time; otherwise, tickets expire too early or too late',
      )
    : pass('clocks', what)
}

export function natCheck({ sightings, seenAs }: FactAbout<'nat'>): Check {
  const seen = sightings.sightings.flatMap((one) => (one.seen === null ? [] : [one.seen]))
  const told = seenAs === null ? '' : `; the member sees ${seenAs}`
  if (sightings.sightings.length === 0) return seenCheck(sightings, seenAs ?? '')
  if (seen.length === 0)
    return warn(
      'nat',
      `no answer from ${sightings.sightings.map(({ responder }) => responder).join(', ')}${told}`,
      'allow outgoing UDP; without it, peers behind routers can only be reached through a relay',
    )
  const ports = [...new Set(seen.map(({ port }) => port))]
  const at = seen.map(({ address, port }) => `${address}:${port}`).join(', ')
  const measured = `local port ${sightings.localPort} appears as ${at}${told}`
  if (seen.every(({ address }) => sightings.own.includes(address)))
    return pass('nat', `no address translation: ${measured}`)
  if (ports.length > 1) return warn('nat', `a symmetric NAT: ${measured}`, symmetricRemedy)
  if (ports[0] === sightings.localPort) return pass('nat', `a NAT that keeps ports: ${measured}`)
  if (seen.length > 1) return pass('nat', `a NAT that uses the same port for everyone: ${measured}`)
  return warn('nat', `a NAT that changes ports, perhaps a symmetric one: ${measured}`, symmetricRemedy)
}

/** Detects a NAT from the address that a member sees. This is the fallback if no responder is known. */
function seenCheck({ own }: ObservedAddresses, seenAs: string): Check {
  const ip = /^\/ip[46]\/([^/]+)/.exec(seenAs)?.[1] ?? ''
  const isOwn = own.includes(ip) || ip.startsWith('127.') || ip === '::1'
  return isOwn
    ? pass('nat', `no address translation: the member sees this peer at ${seenAs}`)
    : pass(
        'nat',
        `there is a NAT in between: the member sees this peer at ${seenAs}; with a relay, its kind could be tested`,
      )
}

const symmetricRemedy =
  'use --relay with a relay, so that others can reach this peer, or forward a port and announce it with --announce'
