// The revocations that a peer knows of.

import type { PeerId } from '../../base/ids.js'
import type { Revocation } from '../../protocol/wire/fields.js'

export class Revocations {
  readonly #known = new Map<PeerId, Revocation>()

  /** @param keep stores the whole list for the next start, whenever it has changed */
  constructor(private readonly keep: (all: readonly Revocation[]) => void = () => {}) {}

  add(revocations: readonly Revocation[]): void {
    const news = revocations.filter(({ who, alone }) => !(alone ? this.has(who) : this.voids(who)))
    for (const { who, alone } of news)
      if (!this.voids(who)) this.#known.set(who, { who, ...(alone && { alone }) })
    if (news.length > 0) this.keep(this.all())
  }

  has(who: PeerId): boolean {
    return this.#known.has(who)
  }

  /** Whether the certificates of and by this peer or invitation are void. */
  readonly voids = (who: PeerId): boolean => this.has(who) && this.#known.get(who)?.alone !== true

  /** Oldest first. */
  all(): readonly Revocation[] {
    return [...this.#known.values()]
  }
}
