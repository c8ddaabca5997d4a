// Entry point of the tab's page. The ticket is in the URL after the #, a part that browsers never send.
import { render } from 'preact'
import type { TabCommand, TabEvent } from '../messages.js'
import type { RtcOpenRequest } from '../rtc-messages.js'
import { App } from './app.js'
import { RtcConnections } from './rtc-connections.js'
import { SavedSessions } from './saved-session.js'
import { type ThreadRequest, Threads } from './threads.js'
import { afterEvent, isActive, lastingOf, newVisit, type Visit } from './visit.js'

/** Time for a stopped peer to say goodbye. After that, its thread is terminated. */
const stopTimeoutMs = 5_000

// Unlike decodeURIComponent, this accepts a stray percent sign.
const ticket = new URLSearchParams(`ticket=${location.hash.slice(1)}`).get('ticket') ?? ''
const sessions = new SavedSessions(ticket, () => isActive(visit))
const kept = sessions.load()
const anyName = `browser-${crypto.getRandomValues(new Uint32Array(1))[0].toString(36).slice(0, 4)}`
const inUse =
  'This browser already trains in this run, in another tab. Use that one, or close it and try again.'

/** Pauses between attempts to rejoin the run after a failure. Each is twice as long as the one before, up to a limit. */
const retryMs = { first: 5_000, max: 5 * 60_000 } as const

const calls = new RtcConnections()
const threads = new Threads()
let nextRetryMs: number = retryMs.first
let retry: ReturnType<typeof setTimeout> | undefined
let thread: Worker | null = null
let visit: Visit = { ...newVisit, name: anyName, ...(kept && lastingOf(kept)) }
/** Whether the tab goes on training by itself after a reload, a failure, or a change of the run. */
let trains = kept?.trains ?? false

const order = (given: TabCommand): void => thread?.postMessage(given)

function show(next: Visit): void {
  const hasChanged = JSON.stringify(lastingOf(next)) !== JSON.stringify(lastingOf(visit))
  visit = next
  if (hasChanged && isActive(visit)) remember(trains)
  render(
    <App {...{ visit, train, stop, again: find, take, write, save: () => order({ do: 'save' }) }} />,
    document.body,
  )
}

function remember(goesOn: boolean): void {
  trains = goesOn
  if (visit.run !== null) sessions.save({ ...lastingOf(visit), identity: visit.run.identity, trains })
}

function heard(told: TabEvent): void {
  show(afterEvent(visit, told))
  if (told.is === 'failed') {
    end(thread)
    show({ ...visit, version: 0 })
    retryLater()
  }
  if (told.is === 'standing') nextRetryMs = retryMs.first
  if (told.is === 'ended') remember(false)
  if (told.is === 'file') download(told.name, told.content)
  if (told.is === 'superseded') void find()
  if (told.is === 'found' && trains) void train(visit.name)
}

/** A tab that was training keeps trying: nobody may be sitting in front of it. */
function retryLater(): void {
  if (!trains) return
  show({ ...visit, why: `${visit.why} Trying again in ${nextRetryMs / 1000} s.` })
  retry = setTimeout(find, nextRetryMs)
  nextRetryMs = Math.min(2 * nextRetryMs, retryMs.max)
}

/** Gives up if another tab runs the peer of this link. */
async function isFree(): Promise<boolean> {
  if (!(await sessions.isUsedElsewhere())) return true
  trains = false
  heard({ is: 'failed', why: inUse })
  return false
}

/** Terminates a thread and ends its connections and threads, which it can no longer do itself. */
function end(ended: Worker | null): void {
  ended?.terminate()
  calls.hangUp()
  threads.end()
}

async function find(): Promise<void> {
  clearTimeout(retry)
  end(thread)
  show({ ...newVisit, ...lastingOf(visit) })
  if (!(await isFree())) return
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
  take({})
  order({ do: 'find', ticket, identity: sessions.load()?.identity ?? null })
}

async function train(name: string): Promise<void> {
  if (!(await isFree()) || visit.stage !== 'invited') return
  show({ ...visit, stage: 'loading', name })
  remember(true)
  order({ do: 'train', name })
}

function stop(): void {
  remember(false)
  order({ do: 'stop' })
  const stopped = thread
  setTimeout(() => {
    if (thread !== stopped || !isActive(visit)) return
    end(stopped)
    // The model was in the thread, so it is gone.
    show({ ...visit, version: 0 })
    heard({ is: 'ended', outcome: 'stopped', reason: '' })
  }, stopTimeoutMs)
}

/** Changes how much of the machine's time the tab uses. */
function take(of: Partial<Pick<Visit, 'isEasy' | 'isPaused'>>): void {
  show({ ...visit, ...of })
  order({ do: 'take', share: visit.isEasy ? 0.5 : 1, isPaused: visit.isPaused })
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
// After training, the model is only in this page.
addEventListener('beforeunload', (event) => {
  if (visit.version > 0 && !isActive(visit) && !visit.isSaved) event.preventDefault()
})
if (ticket === '')
  heard({
    is: 'failed',
    why: 'The link is incomplete: the ticket after the # is missing. Ask for the link again, and copy all of it.',
  })
else {
  void find()
  void watchBattery((isEasy) => take({ isEasy }))
}

interface Battery extends EventTarget {
  readonly charging: boolean
}

/** Tells if this machine runs on battery, and of every change, as far as the browser reveals it. */
async function watchBattery(tell: (isOnBattery: boolean) => void): Promise<void> {
  const { getBattery } = navigator as { readonly getBattery?: () => Promise<Battery> }
  const battery = await getBattery?.call(navigator).catch(() => undefined)
  if (battery === undefined) return
  const say = () => tell(!battery.charging)
  battery.addEventListener('chargingchange', say)
  if (!battery.charging) say()
}
