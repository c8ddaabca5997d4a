// The interface that all views of a run implement.
import type { RunRecord } from '../protocol/records.js'
import type { SwarmState } from './state/swarm-state.js'

/** Shows a stream of records, given the latest record and the state after it. */
export interface View {
  record(state: SwarmState, record: RunRecord): void
  /**
   * Shows something that no peer reports, such as the death of a process.
   *
   * @param gone the peer whose process has ended, if the note is about that
   */
  note(text: string, gone?: string): void
  /** For a view with plots over time: draws them again from all records, as older ones have arrived. */
  redraw?(read: () => Promise<readonly RunRecord[]>): Promise<void>
  /** Prints anything still held back, and restores the terminal. @param failure why the run could not go on here */
  close(failure?: string): void
}
