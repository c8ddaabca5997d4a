// Notes on the records that call for a command of the user.

import { quoted } from '../../base/node/shell.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { RecordOf } from '../../protocol/records.js'
import { clean } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import { lostQuorumText, neededText } from './lost-quorum.js'

export interface AdviceContext {
  readonly folder: string
  /** The peers that this command runs. */
  readonly local: readonly string[]
  /** Whether they were started by `skein join`. */
  readonly isJoiner: boolean
  readonly toResume: () => string
}

/** Null if the record needs no note. */
export function adviceOn(record: EventRecord, context: AdviceContext): string | null {
  const { folder, local, toResume } = context
  if (record.type === 'stranded') return lostQuorumText(record, folder, toResume())
  if (record.type === 'already-finished') return finishedText(record, context)
  if (record.type === 'run-stopped' && record.peer === local[0])
    return `saving and stopping, as ${clean(record.by)} has stopped the run on all machines`
  if (record.type === 'needed') return neededText(record)
  if (record.type !== 'paused') return null
  const isLocal = local.includes(record.member)
  if (isLocal && record.peer !== record.member) return null
  const name = clean(record.member)
  if (!record.paused) return `${name} continues`
  if (record.forData) return `${name} takes no rounds until its data arrives`
  return `${name} is paused${isLocal ? `; to train again: ${commandLine(['continue', folder])}` : ''}`
}

function finishedText(
  { version, reason, missing }: RecordOf<'already-finished'>,
  { folder, isJoiner, toResume }: AdviceContext,
): string {
  const finished = `This run finished at version ${version} (${clean(reason)}).`
  const alone = `To train on without the others, start a new run with --from ${quoted(folder)}`
  const others = missing.length === 0 ? 'its other members' : missing.map(clean).join(', ')
  const ways = isJoiner
    ? [
        'This peer looks for the others for a minute, in case they have continued it.',
        'Its founder can do so with `skein up --resume --out RUN`, and more data or a new end. Then come back with:',
        `  ${toResume()}`,
      ]
    : [
        `To go on, it needs more data or a new end, such as --for 2h, and enough of its voters. It waits for ${others}.`,
        'Members come back with `skein join --resume --out RUN`.',
      ]
  return [finished, ...ways, alone].join('\n')
}
