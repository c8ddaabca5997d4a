// The event loop of a peer, which connects the pure core to the world.
//
// The driver stamps each event with the time, passes it to the core's step function, and carries out the resulting
// effects in order. It is not re-entrant: an event that an effect dispatches waits until all effects of the current
// event have been started. The driver handles timers and the end of the peer itself, and delegates all other effects.
// If the core or an effect throws, the driver rejects `ended` and ignores all further events.
import type { Effect, EffectOf, NewEvent, PeerEvent, TimerName } from '../../protocol/core/events.js'
import { createPeer, step } from '../../protocol/core/peer.js'
import type { PeerSetup, PeerState } from '../../protocol/core/state.js'
import type { World } from './world.js'

export type Dispatch = (event: NewEvent) => void
export type Ending = EffectOf<'end'>
/** Effects that the driver does not handle itself. */
export type OutwardEffect = Exclude<Effect, { type: 'set-timer' | 'cancel-timer' | 'end' }>

/** Hooks for observing a peer's events and state changes. */
export interface DriverObserver {
  /** Called with every event and the core's decision, before any of its effects are carried out. */
  readonly decided?: (event: PeerEvent, effects: readonly Effect[], after: PeerState) => void
  /** Called after every event, once its effects have been carried out. */
  readonly stepped?: (before: PeerState, after: PeerState) => void
}

export class Driver {
  /** The core's current state. It is writable so that simulations can alter a peer's setup. */
  state: PeerState
  readonly #queue: NewEvent[] = []
  readonly #timers = new Map<TimerName, () => void>()
  #isDispatching = false
  #hasFailed = false
  readonly #end = Promise.withResolvers<Ending>()
  /** Resolves with the outcome when the peer ends. Rejects if the core or an effect throws, which is always a bug. */
  readonly ended = this.#end.promise

  constructor(
    setup: PeerSetup,
    private readonly carryOut: (effect: OutwardEffect) => void,
    private readonly world: Pick<World, 'now' | 'date' | 'later' | 'random'>,
    private readonly observer: DriverObserver = {},
  ) {
    this.state = createPeer(setup)
    // The first event may fail before the owner awaits `ended`, which must not count as an unhandled rejection.
    this.ended.catch(() => {})
  }

  /**
   * Processes an event. Events that its effects trigger immediately are queued. Never throws, so that a fault
   * here is not mistaken for a failure of the caller.
   */
  readonly dispatch: Dispatch = (event) => {
    if (this.#hasFailed) return
    this.#queue.push(event)
    if (this.#isDispatching) return
    this.#isDispatching = true
    try {
      for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift())
        this.#processEvent(next)
    } catch (error) {
      this.#hasFailed = true
      this.close()
      this.#end.reject(error)
    } finally {
      this.#isDispatching = false
    }
  }

  close(): void {
    for (const cancel of this.#timers.values()) cancel()
    this.#timers.clear()
  }

  #processEvent(event: NewEvent): void {
    const before = this.state
    const stamped: PeerEvent = Object.assign({ at: this.world.now(), date: this.world.date() }, event)
    const [state, effects] = step(before, stamped)
    this.state = state
    this.observer.decided?.(stamped, effects, state)
    for (const effect of effects) this.#runEffect(effect)
    this.observer.stepped?.(before, state)
  }

  #runEffect(effect: Effect): void {
    switch (effect.type) {
      case 'set-timer': {
        const { name, afterMs, spreadMs } = effect
        // The random delay keeps peers from all acting at once.
        const spread = spreadMs === undefined ? 0 : spreadMs * this.world.random()
        this.#timers.get(name)?.()
        const onTimeout = () => this.dispatch({ type: 'timer', name })
        this.#timers.set(name, this.world.later(afterMs + spread, onTimeout))
        return
      }
      case 'cancel-timer':
        this.#timers.get(effect.name)?.()
        return
      case 'end':
        this.close()
        this.#end.resolve(effect)
        return
      default:
        this.carryOut(effect)
    }
  }
}
