// Options of `up`, `peer`, `join` and `relay` for connections with other machines.
import { type Command, Option } from 'commander'
import { listenAddress } from '../../peer/options/listening.js'
import { optionTable } from '../../peer/options/table.js'
import type { Role } from '../../protocol/core/ledger/entries.js'
import { addOptions, optionFor } from './run-options.js'

export interface RoleOptions {
  readonly role: Role | 'relay'
}

/** Where a command listens by default. */
interface ListenDefault {
  readonly words: string
  /** Port for an IP address that is given without one; 0 means any free port. */
  readonly port: number
}

/** Adds `--listen`, `--announce`, `--upnp`, `--tls-certificate` and `--tls-key`. */
export function addListenOptions(command: Command, { words, port }: ListenDefault): Command {
  const help = `${optionTable.listen.help} (default: ${words})`
  command.addOption(optionFor('listen', { help, parse: (text) => listenAddress(text, port) }))
  return addOptions(command, ['announce', 'upnp', 'tlsCertificate', 'tlsKey'])
}

/** Describes where the peers of a swarm file listen by default. */
export const SWARM_FILE_LISTEN_DEFAULT = 'as the file says, otherwise on this machine only'

/** Adds all options for connections with other machines. */
export function addNetworkOptions(command: Command, listens: string): Command {
  return addOptions(addListenOptions(command, { words: listens, port: 0 }), [
    'internet',
    'internetBootstrap',
    'relay',
    'link',
  ])
}

/** Adds `--role`. */
export function addRole(command: Command): Command {
  return command.addOption(
    new Option(
      '--role <role>',
      'worker only trains; replica also holds the state of the run if needed, and may lead it; holder holds the state but does not train, for a machine that is always on; relay only relays, like `skein relay`; example: --role worker',
    )
      .choices(['worker', 'replica', 'holder', 'relay'])
      .default('replica'),
  )
}
