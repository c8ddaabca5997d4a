// Receives the state of the run: first the whole history from the server, then new records.

import { afterClosing } from '../../state/fold.js'
import { applyRecord } from '../apply-record.js'
import { type Connections, noConnections } from '../connections.js'
import { emptyHistory, type History } from '../history.js'
import type { PageRecord, ProgressUpdate } from '../records.js'

export interface Feed {
  /** `stopped` if the program ended before the run did, `ended` once the run is over. */
  readonly link: 'connecting' | 'live' | 'lost' | 'stopped' | 'failed' | 'ended'
  readonly failure: string | null
  readonly history: History
  readonly standings: Connections
  readonly progress: ProgressUpdate
}

/** @param show is called with the new state after every message */
export function listen(show: (feed: Feed) => void): void {
  let feed: Feed = {
    link: 'connecting',
    failure: null,
    history: emptyHistory(),
    standings: noConnections,
    progress: { rule: null, remainingMs: null, times: null },
  }
  const change = (changes: Partial<Feed>): void => {
    feed = { ...feed, ...changes }
    show(feed)
  }
  const source = new EventSource('events')
  const on = <Content>(event: string, take: (content: Content) => Partial<Feed>): void =>
    source.addEventListener(event, ({ data }) => change(take(JSON.parse(data) as Content)))
  on<History>('history', (history) => ({ link: 'live', failure: null, history }))
  on<readonly PageRecord[]>('records', (records) => {
    for (const record of records) applyRecord(feed.history, record)
    return {}
  })
  on<Connections>('standings', (standings) => ({ standings }))
  on<ProgressUpdate>('progress', (progress) => ({ progress }))
  on<string | null>('closed', (failure) => {
    const { history } = feed
    history.state = afterClosing(history.state)
    return {
      link: failure !== null ? 'failed' : history.state.finished !== null ? 'ended' : 'stopped',
      failure,
    }
  })
  // The browser reconnects by itself and gets the whole history again, also once a finished run is extended.
  source.onerror = () => {
    if (feed.link === 'live' || feed.link === 'connecting') change({ link: 'lost' })
  }
  show(feed)
}
