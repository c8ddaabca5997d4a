// What a browser remembers of a link: the identity and the settings of its peer, and which tab was training.
import type { Lasting } from './visit.js'

export interface SavedSession extends Lasting {
  readonly identity: Uint8Array
  /** Only this belongs to the tab, so that a reload goes on training while a link that is opened again asks first. */
  readonly trains: boolean
}

/** Another tab answers within this time, even in the background. */
const answerMs = 300

export class SavedSessions {
  readonly #key: string
  readonly #otherTabs: BroadcastChannel

  /** @param isInUse whether this tab runs the link's peer */
  constructor(ticket: string, isInUse: () => boolean) {
    this.#key = `skein ${ticket.slice(-32)}`
    this.#otherTabs = new BroadcastChannel(this.#key)
    this.#otherTabs.addEventListener('message', ({ data }) => {
      if (data === 'asks' && isInUse()) this.#otherTabs.postMessage('in use')
    })
  }

  load(): SavedSession | null {
    try {
      const { identity, ...rest } = JSON.parse(localStorage.getItem(this.#key) ?? 'null')
      return {
        ...rest,
        identity: Uint8Array.from(identity),
        trains: sessionStorage.getItem(this.#key) === 'true',
      }
    } catch {
      return null
    }
  }

  save({ identity, trains, ...rest }: SavedSession): void {
    try {
      localStorage.setItem(this.#key, JSON.stringify({ ...rest, identity: [...identity] }))
      sessionStorage.setItem(this.#key, String(trains))
    } catch {
      // If the browser stores nothing, the tab returns as a new peer.
    }
  }

  /** Two tabs with one identity would take each other's place. Web Locks would tell at once, but only secure pages have them. */
  isUsedElsewhere(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#otherTabs.onmessage = ({ data }) => data === 'in use' && resolve(true)
      this.#otherTabs.postMessage('asks')
      setTimeout(() => resolve(false), answerMs)
    })
  }
}
