// Tells the user how other machines can join the run, or why they cannot. Each hint is given once, and again for a new ticket.
import type { EventRecord } from '../../protocol/core/reports.js'
import { isLoopbackOnly, isPublicIpv6, mayBeBlocked } from '../../protocol/ports/paths.js'
import { clean } from './format.js'
import { ticketLimitsText } from './ticket-text.js'

type Listening = Extract<EventRecord, { type: 'listening' }>

export class JoinHints {
  #invited = false
  #warned = false

  /**
   * The hint to show when another peer starts listening; null if there is nothing new to say.
   *
   * @param instead a command that prints the ticket, if there is no room for the ticket itself
   */
  next(record: Listening, instead: string | null = null): string | null {
    const { peer, ticket, addresses, allows } = record
    if ((this.#invited && !record.renewed) || ticket === null || addresses.length === 0) return null
    if (!addresses.every(isLoopbackOnly)) {
      this.#invited = true
      const files = filesFor(record).map(({ file }) => file)
      const using = files.length === 0 ? '' : `, using ${files.join(' and ')}`
      const join = (what: string) => `to join from another machine: ${joinCommand(what, record)}${using}`
      const invitation =
        instead === null ? join(clean(ticket)) : `${join('TICKET')}; ${instead} prints the ticket`
      return [
        ...(record.renewed ? ['a revocation has closed an earlier ticket or link to new machines'] : []),
        invitation,
        ...(allows === undefined ? [] : [`the ticket is ${ticketLimitsText(allows, allows.until)}`]),
        ...(record.homeOnly ? [onlyThisNetwork] : ipv6Hint(addresses)),
      ].join('\n')
    }
    if (this.#warned) return null
    this.#warned = true
    return `other machines cannot join: ${clean(peer)} only listens on this one (use --listen 0.0.0.0)`
  }
}

const onlyThisNetwork =
  'it only works on this network; to invite friends elsewhere, add --internet, --relay ADDRESS, --upnp or --announce ADDRESS'

/** Empty unless the only public addresses are IPv6. */
export const ipv6Hint = (addresses: readonly string[]): readonly string[] =>
  addresses.some(isPublicIpv6) && addresses.every(mayBeBlocked)
    ? [
        'other networks reach this machine only over IPv6, which its router may block; if so, add --internet, --relay ADDRESS, --upnp or --announce ADDRESS',
      ]
    : []

export const joinCommand = (ticket: string, record: Listening): string =>
  ['skein join', ticket, ...filesFor(record).map(({ option }) => option)].join(' ')

/** The options that a joining machine may need, each with a description of its value. */
const joinOptions = [
  ['needsKey', '--psk KEY', 'the key file of this network'],
  ['needsModel', '--model FILE', 'the model file of this run'],
  ['needsText', '--corpus PATH', "that machine's own dataset"],
  ['needsBase', '--model FOLDER', 'a copy of the model that the run starts from'],
  ['needsProgram', '-- COMMAND', 'the command of your program on that machine'],
] as const

const filesFor = (record: Listening) =>
  joinOptions.flatMap(([need, option, file]) => (record[need] ? { option, file } : []))
