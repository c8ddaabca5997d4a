// Entry point of the tab's page. The ticket is in the URL after the #, a part that browsers never send.
import { render } from 'preact'
import type { TabCommand, TabEvent } from '../messages.js'
import type { RtcOpenRequest } from '../rtc-messages.js'
import { App } from './app.js'
import { RtcConnections } from './rtc-connections.js'
import { loadSession, saveSession } from './saved-session.js'
import { type ThreadRequest, Threads } from './threads.js'
import { afterEvent, newVisit, shareOf, type Visit } from './visit.js'

/** Time for a stopped peer to say goodbye. After that, its thread is terminated. */
const stopTimeoutMs = 5_000

const ticket = decodeURIComponent(location.hash.slice(1))
const kept = loadSession(ticket)
const name = kept?.name ?? `browser-${crypto.getRandomValues(new Uint32Array(1))[0].toString(36).slice(0, 4)}`

/** Pauses between attempts to rejoin the run after a failure. Each is twice as long as the one before, up to a limit. */
const retryMs = { first: 5_000, max: 5 * 60_000 } as const

const calls = new RtcConnections()
const threads = new Threads()
let nextRetryMs: number = retryMs.first
let retry: ReturnType<typeof setTimeout> | undefined
let thread: Worker | null = null
let visit: Visit = newVisit

const order = (given: TabCommand): void => thread?.postMessage(given)

function show(next: Visit): void {
  visit = next
  render(
    <App {...{ visit, name, train, stop, again: find, take, write, save: () => order({ do: 'save' }) }} />,
    document.body,
  )
}

function heard(told: TabEvent): void {
  show(afterEvent(visit, told))
  if (told.is === 'failed') {
    end(thread)
    retryLater()
  }
  if (told.is === 'standing') nextRetryMs = retryMs.first
  if (told.is === 'ended') forgetTraining()
  if (told.is === 'file') download(told.name, told.content)
  // The page was reloaded during training, or training failed.
  const before = loadSession(ticket)
  if (told.is === 'found' && before?.trains === true) train(before.name)
}

/** A tab that was training keeps trying: nobody may be sitting in front of it. */
function retryLater(): void {
  if (loadSession(ticket)?.trains !== true) return
  show({ ...visit, why: `${visit.why} Trying again in ${nextRetryMs / 1000} s.` })
  retry = setTimeout(find, nextRetryMs)
  nextRetryMs = Math.min(2 * nextRetryMs, retryMs.max)
}

function forgetTraining(): void {
  const before = loadSession(ticket)
  if (before !== null) saveSession(ticket, { ...before, trains: false })
}

/** Terminates a thread and ends its connections and threads, which it can no longer do itself. */
function end(ended: Worker | null): void {
  ended?.terminate()
  calls.hangUp()
  threads.end()
}

function find(): void {
  clearTimeout(retry)
  end(thread)
  thread = new Worker(new URL('peer.js', import.meta.url), { type: 'module' })
  thread.onmessage = ({ data }: MessageEvent<TabEvent | RtcOpenRequest | ThreadRequest>) => {
    if (data.is === 'line') calls.take(data.line)
    else if (data.is === 'thread') threads.start(data)
    else heard(data)
  }
  thread.onerror = ({ message }) =>
    heard({
      is: 'failed',
      why: message || 'The program of this page could not be loaded. Reload the page, or ask for a new link.',
    })
  take({ isEasy: visit.isEasy }, newVisit)
  order({ do: 'find', ticket, identity: loadSession(ticket)?.identity ?? null })
}

function train(as: string): void {
  if (visit.run === null) return
  saveSession(ticket, { identity: visit.run.identity, name: as, trains: true })
  show({ ...visit, stage: 'loading' })
  order({ do: 'train', name: as })
}

function stop(): void {
  forgetTraining()
  order({ do: 'stop' })
  // Otherwise the model could never write again.
  take({ isPaused: false })
  const stopped = thread
  setTimeout(() => {
    if (visit.stage !== 'loading' && visit.stage !== 'training') return
    end(stopped)
    // The model was in the thread, so it is gone.
    show({ ...visit, version: 0 })
    heard({ is: 'ended', finished: false })
  }, stopTimeoutMs)
}

/** Changes how much of the machine's time the tab uses. */
function take(of: Partial<Pick<Visit, 'isEasy' | 'isPaused'>>, before = visit): void {
  show({ ...before, ...of })
  order({ do: 'take', share: shareOf(visit) })
}

function write(prompt: string): void {
  show({ ...visit, text: { prompt, text: '', isWhole: false } })
  order({ do: 'write', prompt })
}

function download(name: string, content: Blob): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(content)
  link.download = name
  link.click()
  // By then the browser has started the download.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
}

// A new link in the same tab may lead to another run.
addEventListener('hashchange', () => location.reload())
if (ticket === '')
  heard({
    is: 'failed',
    why: 'The link is incomplete: the ticket after the # is missing. Ask for the link again, and copy all of it.',
  })
else {
  find()
  void watchBattery((isEasy) => take({ isEasy }))
}

interface Battery extends EventTarget {
  readonly charging: boolean
}

/** Tells now and after every change whether this machine runs on battery, if the browser reveals it. */
async function watchBattery(tell: (isOnBattery: boolean) => void): Promise<void> {
  const { getBattery } = navigator as { readonly getBattery?: () => Promise<Battery> }
  const battery = await getBattery?.call(navigator).catch(() => undefined)
  if (battery === undefined) return
  const say = () => tell(!battery.charging)
  battery.addEventListener('chargingchange', say)
  say()
}
