// Chooses the codec of this worker's contributions: the run's fixed codec, or one that suits the worker's link.

import type { CodecName } from '../../../base/codec-names.js'
import { chooseCodec, transfersKept } from '../../outer/compression.js'
import { fragmentCount } from '../../outer/fragments.js'
import { codecsOf } from '../../vectors/codec.js'
import { fragmentAt, lengthOf } from '../../vectors/fragments.js'
import type { ApplyEntry, Assignment } from '../ledger/entries.js'
import type { OwnContribution } from '../state.js'
import { changeWorker, report, type StepContext } from '../step-context.js'

/** Chooses the codec for the round that is about to start. */
export function codecFor(
  ctx: StepContext,
  { steps, fragment, plan, head, team }: Pick<Assignment, 'steps' | 'fragment' | 'plan' | 'head' | 'team'>,
): CodecName {
  const { setup, worker } = ctx.state
  const { compression } = setup.run
  if (compression.codec !== 'auto') return compression.codec
  // A part stays in its cluster, and the team's average is quantized again.
  if (plan?.codec !== undefined) return (head ?? team) === undefined ? plan.codec : 'int4'
  const values = valuesIn(ctx, fragment)
  const bytes = new Map(
    [...codecsOf(compression)].map(([name, codec]) => [name, codec.encodedBytes(values)] as const),
  )
  const roundMs = worker.speed === null ? null : (steps / worker.speed) * 1000
  const { transfers, codec: current } = worker
  const choice = chooseCodec({ bytes, roundMs, transfers, current })
  if (choice.codec !== current) {
    changeWorker(ctx, { codec: choice.codec })
    report(ctx, { type: 'codec-chosen', ...choice })
  }
  return choice.codec
}

/** Records the time from publishing a contribution to its verdict, from which the link's speed is estimated. */
export function measureTransfer(ctx: StepContext, { manifest, publishedAt }: OwnContribution): void {
  if (publishedAt === null) return
  const transfer = { bytes: manifest.bytes, ms: ctx.at - publishedAt }
  changeWorker(ctx, { transfers: [...ctx.state.worker.transfers, transfer].slice(-transfersKept) })
}

/** Size in bytes of an applied contribution. Its codec was already checked to be one of the run's. */
export function payloadBytes(
  ctx: StepContext,
  { codec, fragment }: Pick<ApplyEntry, 'codec' | 'fragment'>,
): number {
  const { compression } = ctx.state.setup.run
  return codecsOf(compression).get(codec)?.encodedBytes(valuesIn(ctx, fragment)) ?? 0
}

/** Number of values in a contribution. */
function valuesIn({ state: { setup } }: StepContext, fragment = 0): number {
  return lengthOf(fragmentAt(setup.parameters, fragmentCount(setup.run), fragment))
}
