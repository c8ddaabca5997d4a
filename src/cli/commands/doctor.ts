// `skein doctor`: whether this machine can train or join a run, and what to do if it cannot.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { isHubReference } from '../../data/hub/reference.js'
import type { DoctorRequest } from '../../peer/doctor/doctor.js'
import type { Fact } from '../../peer/doctor/facts.js'
import { readPsk } from '../../peer/options/psk.js'
import { deviceOf, type EngineOptions } from '../../peer/options/resolve.js'
import { readSwarmFile } from '../../peer/options/swarm-source.js'
import { type GivenOptions, optionTable } from '../../peer/options/table.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import { type DataLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { isTicket } from '../../protocol/wire/ticket.js'
import { cleanLines } from '../../views/format/format.js'
import type { CommandContext, ExitCode } from '../context.js'
import { addEngineOptions, addLayoutOptions, collect, optionFor, threadsFor } from '../options/run-options.js'
import { expandTicketFile, readTarget, type Target } from '../options/targets.js'
import { type Check, firstReason, wouldWork } from '../output/doctor-check.js'
import { checksOf } from '../output/doctor-checks.js'
import { withProgress } from '../output/progress.js'
import { looksLikeAddress } from './status.js'

interface DoctorOptions
  extends DataLayout,
    EngineOptions,
    Pick<GivenOptions, 'corpus' | 'microBatch' | 'maxMemory'> {
  readonly model?: string
  readonly out: string
  readonly relay: readonly string[]
  readonly listen: readonly string[]
  readonly upnp: boolean
  readonly psk?: string
  readonly gpu: boolean
  readonly json: boolean
  readonly verbose: boolean
}

/** Where peers listen by default. */
const LISTENS: readonly string[] = ['/ip4/0.0.0.0/tcp/0', '/ip4/0.0.0.0/tcp/0/ws']

export function addDoctor(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = addLayoutOptions(program.command('doctor'))
    .argument(
      '[file-ticket-or-address]',
      'swarm file, ticket, multiaddr of a peer, or a model to fine-tune: its folder or hf://OWNER/NAME',
    )
    .summary('checks whether this machine can train or join a run')
    .description(
      'Checks Node, network, engine, memory and disk on this machine. Given a swarm file, it also checks the model and the dataset. Given a trained model, it says what fine-tuning it needs and how fast that would be, without downloading it. Given a ticket or an address, it also checks whether the run and its leader can be reached, by which path and how fast, and whether it would let this peer in, without joining it. Exits with 0 if training or joining would work, otherwise with 1.',
    )
    .option('--corpus <path>', 'dataset to train on, read the way a peer would; example: --corpus ~/books')
    .option(
      '--model <file>',
      'model file, if the ticket is for a run that trains a custom model; example: --model own-model.mjs',
    )
    .option('--out <dir>', 'folder that runs would be written to; example: --out /data/runs', 'runs')
    .option(
      '--relay <address>',
      'multiaddr of a relay to check; may be repeated; example: --relay /ip4/203.0.113.5/tcp/4001/secret/5f3c.../p2p/12D3Koo...',
      collect,
      [],
    )
    .addOption(
      optionFor('listen', {
        help: `address that a peer would listen on, as for \`skein up\`; may be repeated; example: --listen 0.0.0.0:4001 (default: ${LISTENS.join(' and ')})`,
      }),
    )
    .option('--upnp', 'asks the router whether it forwards ports by UPnP; example: --upnp', false)
    .option('--psk <file>', 'key of a private network (a swarm.key file); example: --psk swarm.key')
    .addOption(optionFor('microBatch'))
    .addOption(optionFor('maxMemory'))
    .option(
      '--gpu',
      `only tries the GPU: checks each engine's results, times a step, and prints a report for the issue form "GPU report" in skein's repository; example: --gpu`,
      false,
    )
    .option('--json', 'prints one JSON document and nothing else; example: --json > doctor.json', false)
    .action(async (given?: string) => exit(await doctor(context, given, command.optsWithGlobals())))
  addEngineOptions(command).addHelpText(
    'after',
    '\nExamples:\n  skein doctor\n  skein doctor --gpu\n  skein doctor peers/trio.yaml --corpus ~/books\n  skein doctor hf://HuggingFaceTB/SmolLM2-360M-Instruct\n  skein doctor skein1...',
  )
}

async function doctor({ io }: CommandContext, typed: string | undefined, options: DoctorOptions) {
  const given = typed === undefined ? null : expandTicketFile(typed)
  const { json } = options
  const checks: Check[] = []
  const tell = (fact: Fact) => {
    const told = checksOf(fact)
    checks.push(...told)
    if (!json) io.stdout.write(`${checkLines(told).join('\n')}\n`)
  }
  if (options.gpu && given !== null)
    throw new UserError(
      'usage',
      '--gpu examines only this machine',
      `leave out ${isTicket(given) ? 'the ticket' : given}`,
    )
  const request = requestOf(options, readGiven(given, tell))
  const { examine, examineGpu } = await import('../../peer/doctor/doctor.js')
  await (options.gpu ? examineGpu : examine)(request, tell, (doing, task) =>
    json ? task() : withProgress(io, doing, task),
  )
  if (
    options.gpu &&
    wouldWork(checks) &&
    !checks.some(({ name, ok }) => ok === 'pass' && !['system', 'gpu'].includes(name))
  )
    tell({
      about: 'engine',
      engine: { what: 'none can use the GPU', remedy: 'follow the advice for one of them' },
    })
  const works = wouldWork(checks)
  if (json) io.stdout.write(`${JSON.stringify({ checks, wouldWork: works }, null, 2)}\n`)
  else io.stdout.write(`\n${verdict(options.gpu ? 'training on the GPU' : subjectOf(given), checks)}\n`)
  return works ? 0 : 1
}

type Given = Pick<DoctorRequest, 'swarm' | 'addresses' | 'run' | 'invitation' | 'trained'>

const nothingGiven: Given = { swarm: null, addresses: [], run: null, invitation: null }

/** An unreadable argument counts as a failed check; the machine is examined anyway. */
function readGiven(given: string | null, tell: (fact: Fact) => void): Given {
  if (given === null) return nothingGiven
  if (isHubReference(given) || existsSync(join(given, 'config.json')))
    return { ...nothingGiven, swarm: readSwarmFile('finetune', []), trained: given }
  const name = isTicket(given) ? 'ticket' : looksLikeAddress(given) ? 'address' : 'file'
  try {
    if (name === 'file') {
      const swarm = readSwarmFile(given, [])
      const { name: run, peers, clusters } = swarm
      tell({ about: 'file', path: given, run, peers: peers.length, clusters: clusters.length })
      return { ...nothingGiven, swarm }
    }
    const target = readTarget(given)
    if (name === 'ticket') tell(ticketFact(target))
    return { ...nothingGiven, ...target }
  } catch (error) {
    if (!(error instanceof UserError)) throw error
    tell({ about: 'unreadable', name, problem: { what: error.message, remedy: error.remedy } })
    return nothingGiven
  }
}

function ticketFact({ run, addresses, invitation }: Target): Fact {
  const expires =
    invitation?.chain.map((certificate) => certificate.expires).filter((at) => at !== null) ?? []
  return {
    about: 'ticket',
    run,
    addresses: addresses.length,
    expires: expires.length === 0 ? null : Math.min(...expires),
    nowMs: Date.now(),
  }
}

function requestOf(options: DoctorOptions, given: Given): DoctorRequest {
  const { corpus, model, out, relay, listen, upnp, psk, engine, microBatch, verbose } = options
  const { swarm } = given
  const local = swarm?.peers.filter((peer) => peer.local) ?? []
  const listens = local.length === 0 ? LISTENS : [...new Set(local.flatMap((peer) => peer.listen))]
  const relays = [...(swarm?.relays ?? []), ...relay]
  // Default addresses don't count as a request to reach other machines.
  const asked = listen.length === 0 && local.length > 0 ? listens : listen
  return {
    ...given,
    relays,
    staysHere: !upnp && [...given.addresses, ...relays, ...asked].every(isLoopbackOnly),
    listen: listen.length === 0 ? listens : listen,
    upnp,
    psk: readPsk(psk),
    corpus: corpus ?? null,
    layout: layoutOf(options),
    model: model ?? null,
    folder: out,
    engine,
    device: deviceOf(options),
    threads: threadsFor(undefined, Math.max(1, local.length)),
    microBatch: microBatch ?? null,
    maxMemory: options.maxMemory === undefined ? null : optionTable.maxMemory.convert(options.maxMemory),
    log: (line) => {
      if (verbose) process.stderr.write(`doctor: ${line}\n`)
    },
  }
}

const NAME_COLUMNS = 11

/** Checks that were skipped for the same reason share a line. */
function checkLines(checks: readonly Check[]): string[] {
  const skipped = checks.filter(({ ok }) => ok === 'skip')
  const shared = skipped.length > 1 && skipped.length === checks.length
  if (shared) return [`skip  ${checks.map(({ name }) => name).join(', ')}: ${cleanLines(checks[0].what)}`]
  return checks.flatMap(({ name, ok, what, remedy }) => [
    `${ok}  ${`${name} `.padEnd(NAME_COLUMNS)}${cleanLines(what)}`,
    ...(remedy === null ? [] : [`${' '.repeat(6 + NAME_COLUMNS)}what to do: ${cleanLines(remedy)}`]),
  ])
}

const subjectOf = (given: string | null): string =>
  given === null || !(isTicket(given) || looksLikeAddress(given)) ? 'training here' : 'joining'

function verdict(subject: string, checks: readonly Check[]): string {
  const reason = firstReason(checks)
  return reason === null ? `${subject} would work` : `${subject} would not work: ${cleanLines(reason)}`
}
