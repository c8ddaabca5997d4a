// The interface through which a worker records how it spends its time.

import type { StepProgress } from '../../protocol/ports/trainer.js'

export interface TimeTracker {
  /** Called at the start of every round; time counts from the first. */
  begin(): void
  stepped(report: StepProgress): void
  roundDone(emulatedMs: number): void
}
