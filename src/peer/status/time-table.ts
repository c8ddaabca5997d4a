// How the machines of a run have spent their time. The leader collects that, and tells it to those who ask.

import type { PeerId } from '../../base/ids.js'
import type { PeerState } from '../../protocol/core/state.js'
import { MAX_TIME_ROWS, shareOf, type TimeOfStart, type TimeRow } from '../../protocol/wire/time-spent.js'

export class TimeTable {
  readonly #told = new Map<PeerId, TimeRow>()
  #heard: readonly TimeRow[] = []

  /** Takes what a member tells its leader. */
  note({ lead }: PeerState, id: PeerId, time?: TimeOfStart): void {
    const member = lead?.proposed.members.get(id)
    if (member && time) this.#told.set(id, { name: member.name, ...time })
  }

  /** Takes the leader's answer. */
  hear(rows: readonly TimeRow[] = []): void {
    this.#heard = rows
    this.#told.clear()
  }

  /** Of too many machines, it has those that compute least. @param own this peer's time */
  rows({ lead, setup: { self } }: PeerState, own?: TimeOfStart): TimeRow[] {
    if (lead !== null) {
      this.#heard = []
      for (const id of this.#told.keys()) if (!lead.proposed.members.get(id)?.present) this.#told.delete(id)
    }
    const others = [...this.#heard, ...this.#told.values()].filter(({ name }) => name !== self.name)
    return [...(own ? [{ name: self.name, ...own }] : []), ...others]
      .sort((a, b) => shareOf(a.ms, 'computing') - shareOf(b.ms, 'computing'))
      .slice(0, MAX_TIME_ROWS)
  }
}
