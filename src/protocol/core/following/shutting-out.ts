// What any peer does when it learns of a revocation.

import type { Revocation } from '../../wire/fields.js'
import { changeWorker, emit, type StepContext } from '../step-context.js'

/** Has the network refuse these peers. The worker remembers them too, because an open run refuses no connection. */
export function shutOut(ctx: StepContext, revocations: readonly Revocation[]): void {
  for (const { who, alone } of revocations) {
    const { distrusted } = ctx.state.worker
    if (!distrusted?.[who]) changeWorker(ctx, { distrusted: { ...distrusted, [who]: true } })
    emit(ctx, { type: 'shut-out', who, ...(alone && { alone }) })
  }
}
