// The table of hosts that is printed before a run starts, and the error if some cannot take part.

import { UserError } from '../../base/user-error.js'
import { clean } from '../../views/format/format.js'
import { tableLines } from '../../views/terminal/table.js'
import { left } from '../output/columns.js'
import type { HostCheck } from './checks.js'
import { labelOf } from './host-list.js'

function statusOf({ problem, sameAs, route, isJumpHost, isThisMachine }: HostCheck): string {
  if (problem !== undefined) return `FAILED: ${problem.message}`
  if (sameAs !== undefined) return `the same as ${labelOf(sameAs)}`
  if (isJumpHost) return 'ok, jump host, does not train'
  if (isThisMachine) return 'ok, this machine'
  if (route?.kind === 'through') return `ok, through ${labelOf(route.member.host)}`
  if (route?.kind === 'unchecked') return 'needs the relay or forwarded port'
  return route?.kind === 'dialed' ? 'ok, dialed from here' : 'ok'
}

/** Counts the GPUs of each kind, and leaves out their driver. */
function gpuSummary(listed: string | null): string {
  const gpus = listed?.split('; ').map((gpu) => gpu.replace(/, driver .*/, '')) ?? []
  const counted = [...new Set(gpus)].map((kind) => `${gpus.filter((gpu) => gpu === kind).length} x ${kind}`)
  return counted.join('; ') || '-'
}

/** @param peerOf the name of a host's peer */
export function checkTable(
  checks: readonly HostCheck[],
  peerOf: (check: HostCheck) => string | undefined,
): string {
  const cells: Record<string, (check: HostCheck) => string | undefined> = {
    host: ({ host }) => labelOf(host),
    cluster: ({ host }) => host.cluster,
    peer: peerOf,
    system: ({ agent }) => agent?.system,
    skein: ({ agent }) => agent?.source,
    engine: ({ findings: { engine } = {} }) => (typeof engine === 'string' ? engine : undefined),
    memory: ({ findings }) => findings && `${(findings.memory / 1e9).toFixed(1)} GB`,
    GPUs: ({ findings }) => findings && gpuSummary(findings.gpus),
    status: statusOf,
  }
  const columns = Object.entries(cells)
    .filter(([, cell]) => checks.some(cell))
    .map(([title, cell]) => left(title, (check: HostCheck) => clean(cell(check) ?? '-')))
  const warnings = checks.flatMap(({ host, problem, findings: { warning } = {} }) =>
    warning && !problem ? clean(`warning: ${labelOf(host)}: ${warning.what}; ${warning.remedy}`) : [],
  )
  return `${[...tableLines(checks, columns, Number.POSITIVE_INFINITY), ...warnings].join('\n')}\n`
}

const labelsOf = (checks: readonly HostCheck[]): string => checks.map(({ host }) => labelOf(host)).join(', ')

/** Null if all hosts are fine. Hosts with the same remedy share a line. */
export function checkError(checks: readonly HostCheck[]): UserError | null {
  const failed = checks.filter(({ problem }) => problem !== undefined)
  if (failed.length === 0) return null
  const lines = [...new Set(failed.map(({ problem }) => problem?.remedy))].map(
    (remedy) => `\n  ${labelsOf(failed.filter(({ problem }) => problem?.remedy === remedy))}: ${remedy}`,
  )
  return new UserError(
    'network',
    `${labelsOf(failed)} cannot take part`,
    `change --hosts, or else${lines.join('')}`,
  )
}
