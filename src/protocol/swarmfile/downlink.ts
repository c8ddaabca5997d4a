// `run.compression.downlink`: whether workers that are no replicas get the model exactly, or as coded changes.
import type { CodecName } from '../../base/codec-names.js'
import type { RunConfig } from './run-schema.js'

/** What rules out a coded downlink. Their workers start from other versions than the newest, or from parts of it. */
export const needExactDownlink = ['fragments', 'hierarchy', 'roundsAhead'] as const

export function downlinkOf(run: RunConfig): CodecName | 'auto' {
  if (needExactDownlink.some((key) => run[key])) return 'fp32'
  return run.compression.downlink ?? (run.recipe === undefined ? 'fp32' : 'auto')
}
