// `run.compression.downlink`: whether workers that are not replicas get the exact model or compressed updates.

import type { CodecName } from '../../base/codec-names.js'
import { allows } from './combinations.js'
import type { RunConfig } from './run-schema.js'

export function downlinkOf(run: RunConfig): CodecName | 'auto' {
  const wanted = run.compression.downlink ?? (run.recipe === undefined ? 'fp32' : 'auto')
  return wanted === 'fp32' || allows(run, 'downlink') ? wanted : 'fp32'
}
