// The live page and a tab stay open while a real run goes through all of its states. Skipped if there is no browser.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { sum } from '../../src/base/statistics.js'
import type { Overview } from '../../src/cli/output/overview.js'
import { stateInHistory } from '../../src/cli/supervisor/previous-events.js'
import { recordsOfRun } from '../../src/lab/report/run-records.js'
import { readSubjects } from '../../src/lab/report/subjects.js'
import { recordsOf } from '../../src/protocol/records.js'
import { span } from '../../src/views/format/clock.js'
import { count, duration } from '../../src/views/format/numbers.js'
import { peerOf } from '../../src/views/state/swarm-state.js'
import { openBrowser } from '../views/web/browsers.js'
import { type Running, realMain, run, Workplace } from './processes.js'

const swarm = `
name: geese
clusters: [{ name: a }, { name: b }]
peers: [{ name: anser, cluster: a }, { name: branta, cluster: a }, { name: cygnus, cluster: b }]
devices: { secondsPerStep: [0.2, 0.2, 0.2] }
run:
  model: { kind: gpt, layers: 1, heads: 1, width: 16, context: 16 }
  inner: { batch: 2 }
  localSteps: 4
  stop: { versions: 1000000 }
`

describe('The pages of a run', function () {
  this.timeout(300_000)
  this.bail(true)
  const place = new Workplace()
  const folder = join(place.folder, 'run')
  let [browser, page, tab, up, link] = [] as unknown as [Browser, Page, Page, Running, string]

  const shows = (where: Page, text: string | RegExp) => where.getByText(text).first().waitFor()
  const fact = (where: Page, label: string) =>
    where
      .locator('div', { has: where.getByText(label, { exact: true }) })
      .last()
      .locator('dd')
  const status = async () => JSON.parse(await place.succeed('status', 'run', '--json')) as Overview
  const resume = (...options: string[]) => place.start('up', '--resume', '--out', 'run', ...options)
  const onLoopback = (url: string) => url.trim().replace(/\/\/[^:]+/, '//127.0.0.1')
  const newLink = async (...options: string[]) =>
    onLoopback(await place.succeed('ticket', 'run', '--link', ...options))
  async function open(url: string, context?: ReturnType<Page['context']>): Promise<Page> {
    const opened = await (context ?? (await browser.newContext())).newPage()
    opened.setDefaultTimeout(60_000)
    await opened.goto(url)
    return opened
  }
  async function trainAs(where: Page, name: string): Promise<void> {
    await where.getByRole('textbox').fill(name)
    await where.getByRole('button', { name: 'Train with us' }).click()
  }
  const roundsOfTab = async () => Number.parseInt(await fact(tab, 'rounds contributed').innerText(), 10)
  async function tabContributes(): Promise<void> {
    await shows(tab, 'This machine is training')
    const before = await roundsOfTab()
    await fact(tab, 'rounds contributed')
      .filter({ hasNotText: new RegExp(`^${before}\\b`) })
      .waitFor()
  }
  async function invitation(): Promise<string> {
    const [response] = await Promise.all([
      page.waitForResponse('**/ticket'),
      page.getByText('Invite a machine').click(),
    ])
    await page.getByText('Invite a machine').click()
    return response.text()
  }

  /** Once the command has ended, its summary, the page, `status` and the report have the same figures. */
  async function compareFigures(): Promise<void> {
    const { stdout } = await up.ended
    const {
      subjects: [
        {
          measures: [{ seconds, serverUpdates }],
        },
      ],
    } = await readSubjects(folder)
    const [, versions, time] = /versions +(\d+) in (.+)/.exec(stdout) ?? assert.fail(stdout)
    const { stretches } = stateInHistory(folder)
    const ms = sum(stretches.map(({ rounds }) => (rounds ? rounds[1] - rounds[0] : 0)))
    assert.deepEqual([time, await fact(page, 'elapsed').innerText()], [duration(ms), span(ms)])
    // A report ends with the last round that was applied, and a stop may have cut off the next.
    assert.ok(seconds <= ms / 1000 && seconds > 0.8 * (ms / 1000), `${seconds} s of ${ms} ms`)
    assert.deepEqual([Number(await fact(page, 'version').innerText()), serverUpdates], [+versions, +versions])
  }

  before(async function () {
    browser = await openBrowser(this)
    writeFileSync(join(place.folder, 'geese.yaml'), swarm)
    up = place.start(
      'up',
      'geese.yaml',
      '--corpus',
      place.text(),
      '--out',
      'run',
      '--threads',
      '1',
      '--link',
      '--web-at',
      '0.0.0.0:0',
    )
    let errors = ''
    while (!/live page: \S+\n/.test(errors)) errors += (await once(up.process.stderr!, 'data'))[0]
    page = await open(/live page: (\S+)/.exec(errors)![1])
    await shows(page, 'steps/s, all peers')
    link = await newLink('--uses', '1')
    tab = await open(link)
    await trainAs(tab, 'María Lee')
  })
  after(async () => {
    await browser?.close()
    up?.process.kill('SIGINT')
    await up?.ended
    await place.leave()
  })

  it('name the leader, and `status` has the rounds of the tab', async () => {
    await tabContributes()
    const { leader, peers } = await status()
    await fact(page, 'leader').getByText(leader!).waitFor()
    const hers = peers.find(({ name }) => name === 'Maria-Lee')
    assert.ok(hers?.rounds && hers.version !== undefined, JSON.stringify(hers))
  })

  it('keep the pause, the settings and the counters of a tab that is reloaded', async () => {
    await tab.getByRole('checkbox').check()
    await tab.getByRole('button', { name: 'Pause' }).click()
    await page.getByRole('row', { name: /Maria-Lee.*paused/ }).waitFor()
    const rounds = await roundsOfTab()
    await tab.reload()
    await shows(tab, 'computes nothing')
    assert.ok((await tab.getByRole('checkbox').isChecked()) && (await roundsOfTab()) >= rounds)
    await tab.getByRole('button', { name: 'Resume' }).click()
    await tabContributes()
  })

  it('let one tab of a browser train, which comes back by a link that is used up', async () => {
    const second = await open(link, tab.context())
    await shows(second, 'in another tab')
    await tab.close()
    tab = second
    await tab.getByRole('button', { name: 'Try again' }).click()
    assert.equal(await tab.getByRole('textbox').inputValue(), 'Maria-Lee')
    await tab.getByRole('button', { name: 'Train with us' }).click()
    await tabContributes()
  })

  it('tell a stranger why a link or a name does not work', async () => {
    const stranger = await open(link)
    assert.match(
      await stranger.getByRole('alert').innerText(),
      /^The run does not accept this link: [^;]*used up\. Ask/,
    )
    await stranger.goto(`${link}%`)
    await shows(stranger, /ticket/)
    await stranger.close()
    const namesake = await open(await newLink())
    await trainAs(namesake, 'branta')
    await shows(namesake, /does not accept this tab: .*name/)
    await namesake.close()
  })

  it('say that a link has expired, or that it and its tab were revoked', async () => {
    const anHourAgo = '--import=data:text/javascript,Date.now=(now=>()=>now()-36e5)(Date.now)'
    const old = await run(realMain, ['ticket', 'run', '--link', '--expires', '30m'], place.folder, {
      NODE_OPTIONS: anHourAgo,
    })
    const late = await open(onLoopback(old.stdout))
    await shows(late, /^The run does not accept this link: [^;]*expired/)
    await late.close()

    const stolen = await newLink()
    const thief = await open(stolen)
    await trainAs(thief, 'thief')
    await page.getByRole('row', { name: /thief.*training/ }).waitFor()
    await place.succeed('revoke', 'run', stolen.split('#')[1], '--reason', 'posted in public')
    await shows(thief, /does not accept this tab: .*revoked.*posted in public/)
    await thief.close()
    const next = await open(stolen)
    await shows(next, /^The run does not accept this link: [^;]*revoked/)
    await next.close()
  })

  it('show no speed while all are paused', async () => {
    await tab.getByRole('button', { name: 'Pause' }).click()
    await place.succeed('pause', 'run')
    await page.getByText('steps/s, all peers').waitFor({ state: 'detached' })
    await place.succeed('continue', 'run')
    await tab.getByRole('button', { name: 'Resume' }).click()
    await tabContributes()
  })

  it('wait during a stop, and go on after the command that it prints', async () => {
    const printed = await place.succeed('stop', 'run')
    await shows(page, 'stopped; this page continues')
    await shows(tab, 'Waiting for the run')
    await compareFigures()
    const stoppedMs = Date.now()
    up = place.start(.../up --resume.*/.exec(printed)![0].split(' '))
    await shows(page, 'steps/s, all peers')
    assert.match(await invitation(), /anser only listens on this one/)
    await tabContributes()
    assert.equal(await tab.locator('.bad').count(), 0)
    const [first, second] = stateInHistory(folder).stretches.flatMap(({ rounds }) => (rounds ? [rounds] : []))
    assert.ok(first[1] < stoppedMs && stoppedMs < second[0], 'the stop does not count')
  })

  it('follow a failover, and then say why the run has failed', async () => {
    place.killPeers('run', ['anser'])
    await page.getByRole('row', { name: /anser.*(gone|left)/ }).waitFor()
    await fact(page, 'leader')
      .getByText(/branta|cygnus/)
      .waitFor()
    assert.match(await invitation(), /(branta|cygnus) only listens on this one/)
    assert.doesNotMatch((await status()).tolerance!, /survives the loss/)
    await tabContributes()
    place.killPeers('run', ['branta', 'cygnus'])
    await shows(page, /^failed; this page/)
    await page.locator('header .bad', { hasText: 'SIGKILL' }).waitFor()
    assert.equal(await page.locator('.machines .doing', { hasText: 'training' }).count(), 0)
    await up.ended
    const [listed] = JSON.parse(await place.succeed('runs', '.', '--json'))
    assert.deepEqual([listed.state, /SIGKILL/.test(listed.reason)], ['failed', true])
  })

  it('join the next stage, end with the run, and keep the model after everyone has left', async () => {
    // The stage takes 80 s, and so outlasts the wait for a slow tab.
    up = resume(
      '--set',
      'run.inner.learningRate=0.002',
      '--set',
      `run.stop.versions=${(await status()).version + 300}`,
    )
    await shows(page, 'steps/s, all peers')
    await tabContributes()
    await tab.getByRole('button', { name: 'Pause' }).click()
    await up.ended
    await shows(page, 'the run has ended')
    await compareFigures()
    const state = stateInHistory(folder)
    const { steps, contributions } = peerOf(state, 'Maria-Lee')
    const [, thanked, rounds] = /Thank you for (\S+) steps in (\d+)/.exec(
      await tab.getByRole('status').innerText(),
    )!
    // The verdict on a round may get lost with a reload or a leader.
    assert.ok(
      +rounds <= contributions && +rounds > contributions / 2 && +thanked <= steps,
      `${rounds} of ${count(contributions)}`,
    )
    await shows(tab, `The final model, version ${state.version}`)
    await tab.getByRole('button', { name: 'Write' }).click()
    await tab.locator('blockquote', { hasText: /^Once upon a time./s }).waitFor()
    const [warning] = await Promise.all([tab.waitForEvent('dialog'), tab.close({ runBeforeUnload: true })])
    await warning.accept()
  })

  it('count the traffic of all starts', async () => {
    const accounts = recordsOf(await recordsOfRun(folder), 'peer-finished')
    const { subjects } = await readSubjects(folder)
    assert.ok(accounts.length >= 6)
    assert.ok(
      subjects[0].measures[0].interClusterBytes >= 0.9 * sum(accounts.map((one) => one.interClusterBytes)),
    )
  })

  it('go live again when the run is extended', async () => {
    up = resume('--set', 'run.stop.versions=1000000')
    await shows(page, 'steps/s, all peers')
    assert.match(await invitation(), /only listens on this one/)
  })

  it('are no longer served after --no-web', async () => {
    await place.succeed('stop', 'run')
    await up.ended
    up = resume('--no-web', '--json')
    await up.shows('"applied"')
    await assert.rejects(fetch(page.url()))
    const refused = await place.run('ticket', 'run', '--link')
    assert.match(refused.stderr, /resume it with: .* --link/)
  })
})
