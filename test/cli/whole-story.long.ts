// After a storm of real processes, every run folder tells the same, complete story.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { sum } from '../../src/base/statistics.js'
import { listedRun } from '../../src/cli/run-listing.js'
import { writeReport } from '../../src/lab/report/report.js'
import { readSubjects } from '../../src/lab/report/subjects.js'
import { readRecords } from '../../src/peer/history/event-file.js'
import type { PeerStatus } from '../../src/protocol/ports/status.js'
import { type RecordOf, type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { peerOf } from '../../src/views/state/swarm-state.js'
import type { History } from '../../src/views/web/history.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { withOwnCache } from '../support/own-cache.js'
import { type Running, Workplace } from './processes.js'

const swarm = `
name: story
run:
  adapter: {}
  recipe: off
  inner: { batch: 2 }
  localSteps: 2
  replicas: 4
  startPeers: 1
  validation: { everyVersions: 4, batches: 1 }
  checkpoints: { everyVersions: 2 }
  stop: { versions: 1000000 }
clusters: [{ name: north }]
peers:
  - { name: anser, cluster: north }
  - { name: branta, cluster: north }
  - { name: cygnus, cluster: north }
  - { name: olor, cluster: north }
devices: { secondsPerStep: [0.4, 0.4, 0.4, 0.4] }
`

describe('A fine-tune whose founder sleeps, whose next leader is killed, and that a friend joins late', () => {
  const place = new Workplace()
  withOwnCache()
  const at = (...path: string[]) => join(place.folder, ...path)
  const names = ['anser', 'branta', 'cygnus', 'olor']
  const events = (name: string) => readRecords(at(name, 'events.jsonl'))
  const statusOf = (name: string): PeerStatus =>
    JSON.parse(readFileSync(at(name, 'peers', name, 'status.json'), 'utf8'))
  const own = (name: string) => ['--name', name, '--out', name, '--threads', '1', '--listen', '127.0.0.1']
  const enter = (name: string, ticket: string, ...more: string[]) =>
    place.start('peer', 'story.yaml', ...own(name), '--ticket', ticket, '--corpus', 'chats.jsonl', ...more)
  const resume = (name: string, ...more: string[]) =>
    place.start('peer', 'story.yaml', ...own(name), '--resume', ...more)
  async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await holds())) await pause(200)
  }
  async function versions(name: string, more: number): Promise<void> {
    const target = Math.max(...Object.keys(peers).map((one) => statusOf(one).version)) + more
    await until(() => statusOf(name).version >= target)
  }

  const peers: Record<string, Running> = {}
  let summaries: string[]
  let all: RunRecord[]
  let end: RecordOf<'run-finished'>
  let page: History
  before(async () => {
    await saveModel(at('birds'), chatModel)
    const chats = Array.from({ length: 200 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant('ooo')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
    writeFileSync(at('story.yaml'), swarm)
    peers.anser = place.start(
      'peer',
      'story.yaml',
      '--from',
      'birds',
      '--corpus',
      'chats.jsonl',
      '--verbose',
      ...own('anser'),
    )
    await peers.anser.shows('leads term 1')
    const ticket = (await place.run('ticket', 'anser')).stdout.trim()
    for (const name of ['branta', 'cygnus']) peers[name] = enter(name, ticket)
    await Promise.all([peers.branta, peers.cygnus].map((peer) => peer.shows(/voters: \w+, \w+, \w+ \(/)))

    peers.anser.process.kill('SIGSTOP')
    await versions('branta', 12)
    const second = statusOf('branta').leader?.name === 'branta' ? 'branta' : 'cygnus'
    peers.anser.process.kill('SIGCONT')
    await versions('anser', 2)
    await until(() => statusOf('anser').voters?.length === 3 && statusOf('anser').next === null)

    peers[second].process.kill('SIGKILL')
    await versions('anser', 6)
    peers[second] = resume(second)
    peers.olor = enter('olor', ticket, '--web-at', '0')
    const url = await new Promise<string>((resolve) =>
      peers.olor.process.stderr!.on('data', (text) => {
        for (const found of `${text}`.match(/http:[^#\s]+/) ?? []) resolve(found)
      }),
    )
    await peers.olor.shows(/steps? of olor/)
    await until(async () => {
      page = await historyAt(url)
      return page.plots.training[0]?.version === 1 && page.plots.training[0].ms >= 0
    })
    await peers[second].shows(new RegExp(`steps? of ${second}`))

    peers.anser.process.kill('SIGKILL')
    await peers.anser.ended
    peers.anser = resume('anser', '--stop-after', '1')
    const ended = await Promise.all(names.map((name) => peers[name].ended))
    for (const { code, stderr } of ended) assert.equal(code, 0, stderr)
    summaries = ended.map(({ stdout }) => stdout.slice(stdout.lastIndexOf('\nstory ')))
    all = (await Promise.all(names.map(events))).flat()
    end = recordsOf(all, 'run-finished')[0]
  })
  after(() => place.leave())

  it('has the same report in every folder, with every version and step', async () => {
    const pages: string[] = []
    for (const name of names) {
      const html = readFileSync((await writeReport(at(name), at(name))).page, 'utf8')
      // Plots number their parts across all reports of a process.
      pages.push(html.replaceAll(/<(title|h1)>\w+|(clip|gradient_)\d+/g, ''))
      const [{ updates, serverUpdates, curve }] = (await readSubjects(at(name))).subjects[0].measures
      assert.deepEqual(
        [updates, serverUpdates, curve[0].updates, curve.at(-1)?.loss],
        [end.steps, end.versions, 0, end.loss],
        name,
      )
    }
    for (const other of pages) assert.deepEqual(other.split('<'), pages[0].split('<'))
    assert.match(pages[0], /<dd>birds: \S+ parameters in adapters</)
    assert.doesNotMatch(pages[0], /so far|sent<\/dt><dd>0 B/)
  })

  it('has the same results, answers and rounds of each peer in every summary', () => {
    const facts =
      /^story finished.*|^ +(validation loss|exact match|drift|versions|local steps|staleness|leaders|bytes sent|before|after) .*|^held-out.*|^\w+ +north +\d+ +\d+/gm
    const [first, ...others] = summaries.map((text) => text.match(facts)?.sort())
    for (const other of others) assert.deepEqual(other, first)
    for (const part of [/story finished/, /leaders +\d+: /, /before /, /drift /])
      assert.match(summaries[0], part)
    const rounds = [...summaries[0].matchAll(/^\w+ +north +(\d+)/gm)].map(([, count]) => Number(count))
    assert.deepEqual([rounds.length, sum(rounds)], [4, end.versions])
  })

  it('has finished in every status, list of runs and event log', async () => {
    for (const name of names) {
      assert.deepEqual([statusOf(name).finished, statusOf(name).version], [end.reason, end.versions], name)
      assert.equal((await listedRun(at(name))).loss, end.loss, name)
      assert.deepEqual(recordsOf(await events(name), 'run-finished'), [end], name)
    }
    const last = recordsOf(all, 'validated').find(({ version }) => version === end.versions)
    assert.deepEqual([last?.steps, last?.tokens], [end.steps, end.tokens])
  })

  it("shows the late friend the founder's work on the page", () => {
    const { steps, loss } = peerOf(page.state, 'anser')
    assert.ok(steps > 0 && loss !== null)
    assert.match(page.leaders[0].text, /^term 1: anser/)
  })
})

/** What a browser gets first. */
async function historyAt(url: string): Promise<History> {
  let text = ''
  for await (const chunk of (await fetch(new URL('events', url))).body!.pipeThrough(
    new TextDecoderStream(),
  )) {
    text += chunk
    if (text.includes('\n\n')) break
  }
  return JSON.parse(/^data: (.*)/m.exec(text)![1])
}
