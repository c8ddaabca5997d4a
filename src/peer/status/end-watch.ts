// Reports when the run will end. Only its leader can tell, so every other peer asks. The answer also tells a
// mere worker what the recipe chose.
import type { PeerId } from '../../base/ids.js'
import type { EndForecast, Report, Tuned } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { World } from '../runtime/world.js'
import { Forecast } from './forecast.js'

/** The leader has many to answer, so the pauses between questions grow to this. */
const longestPauseMs = 30_000
/** The questions also keep the table of clusters up to date, so a small run with clusters asks more often. */
const pauseWithClustersMs = 10_000
/** The end is reported again once it has moved by this share of the time left, and at least by this time. */
const moved = { share: 0.02, ms: 2_000 }

type Answer = Pick<PeerStatus, 'outlook' | 'tuned' | 'committed' | 'byCluster'>

export class EndWatch {
  readonly #forecast = new Forecast()
  #known: { readonly outlook: EndForecast; readonly date: number } | null = null
  #told: { readonly rule: string; readonly endMs: number } | null = null
  /** `about` is the leader and the rule that this peer knew when it last asked. */
  #asked = { about: '', at: 0, pauseMs: 0 }
  /** What this peer last learned while it had no ledger. */
  tuned: Tuned | null = null
  #isClosed = false

  constructor(
    private readonly world: Pick<World, 'now' | 'date'>,
    private readonly ask: (peer: PeerId) => Promise<Answer>,
    private readonly report: (report: Report) => void,
  ) {}

  /** What this peer knows, as of now. */
  get outlook(): EndForecast | null {
    if (this.#known === null) return null
    const { outlook, date } = this.#known
    const agoMs = Math.max(0, this.world.date() - date)
    const leftMs = outlook.leftMs === null ? null : Math.max(0, outlook.leftMs - agoMs)
    return { ...outlook, elapsedMs: outlook.elapsedMs + agoMs, leftMs }
  }

  /** Called once a second. */
  look(state: PeerState): void {
    const { lead, leader, finishing, setup, replica } = state
    const at = this.world.now()
    if (leader === null || finishing !== null) return
    if (lead !== null) {
      if (Object.keys(setup.stop).length > 0)
        this.#learn(this.#forecast.outlook(state, at, this.world.date()))
      return
    }
    const about = canonicalJson([leader, replica?.ledger.stop ?? null])
    const before = about === this.#asked.about ? this.#asked : { at, pauseMs: 0 }
    if (at - before.at < before.pauseMs) return
    this.#asked = { about, at, pauseMs: Math.min(longestPauseMs, 2 * before.pauseMs + 500) }
    // The leader may just have left; then the next one is asked.
    this.ask(leader).then(
      (answer) => {
        if (answer.byCluster?.every(({ size, machines }) => size === machines.length))
          this.#asked.pauseMs = Math.min(this.#asked.pauseMs, pauseWithClustersMs)
        this.#learn(answer.outlook ?? null)
        if (replica === null) this.#learnTuned(answer)
      },
      () => {},
    )
  }

  /** An answer that is still on its way is no longer reported. */
  close(): void {
    this.#isClosed = true
  }

  #learnTuned({ tuned, committed: index }: Answer): void {
    if (tuned === undefined || this.#isClosed || canonicalJson(tuned) === canonicalJson(this.tuned)) return
    this.tuned = tuned
    this.report({ type: 'tuned', index, ...tuned })
  }

  #learn(outlook: EndForecast | null): void {
    if (outlook === null || this.#isClosed) return
    const date = this.world.date()
    this.#known = { outlook, date }
    const { stop, pass = null, leftMs } = outlook
    const [rule, endMs] = [canonicalJson([stop, pass]), leftMs === null ? 0 : date + leftMs]
    const leastMs = Math.max(moved.ms, outlook.isEstimate ? moved.share * (leftMs ?? 0) : 0)
    if (this.#told?.rule === rule && Math.abs(endMs - this.#told.endMs) < leastMs) return
    this.#told = { rule, endMs }
    this.report({ type: 'outlook', ...outlook })
  }
}
