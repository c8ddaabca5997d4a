// Stored runs that cannot go on as they are do so as their next stage, with the command that resumes any run.

import assert from 'node:assert/strict'
import { appendFileSync, cpSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import { Workplace } from '../../cli/processes.js'
import { assertSameDigests } from '../../peer/same-digests.js'
import { withOwnCache } from '../../support/own-cache.js'
import { writeTexts } from './texts.js'

const parsed = (log: string): RunRecord[] =>
  log
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

describe('A stored run that goes on as its next stage', () => {
  let place: Workplace
  withOwnCache()
  beforeEach(() => {
    place = new Workplace()
    cpSync(fileURLToPath(new URL('test/e2e/compat/features/', packageRoot)), place.folder, {
      recursive: true,
    })
  })
  afterEach(() => place.leave())

  const at = (...names: string[]) => join(place.folder, ...names)
  const resume = (folder: string, corpus: string) => ['up', '--resume', '--out', folder, '--corpus', corpus]
  const atFullSpeed = [0, 1, 2].flatMap((peer) => ['--set', `peers.${peer}.slowdown=1`])
  const notesIn = (records: readonly RunRecord[]) =>
    recordsOf(records, 'warning').flatMap(({ message }) =>
      message.startsWith('This release') ? [message] : [],
    )

  it('was a hierarchy, and ends as one swarm with the steps that it had left', async () => {
    const records = parsed(
      await place.succeed(...resume('hierarchy', place.text()), ...atFullSpeed, '--json'),
    )
    assert.match(
      notesIn(records).join('\n'),
      /^This release [^\n]* hierarchy [^\n]* version 19 as stage 2[^\n]*$/,
    )
    assert.deepEqual(
      new Set(recordsOf(records, 'joined').map(({ name }) => name)),
      new Set(['anser', 'anas', 'branta']),
    )
    assert.deepEqual(recordsOf(records, 'stop-rule')[0].stop, { steps: 1_000 })
    assertSameDigests(records)
    const [{ steps, loss }] = recordsOf(records, 'run-finished')
    assert.ok(steps >= 1_000 && steps < 1_030 && loss! < 4.085, `${steps} steps, loss ${loss}`)
    await place.succeed('report', 'hierarchy')
    assert.deepEqual(
      notesIn(parsed(await place.succeed('up', '--resume', '--out', 'hierarchy', '--json'))),
      [],
    )
  })

  it('is followed by a cluster on another machine, which waits for the founder', async () => {
    cpSync(at('hierarchy'), at('south'), { recursive: true })
    for (const name of ['anser', 'anas']) rmSync(at('south', 'peers', name), { recursive: true })
    rmSync(at('hierarchy', 'peers', 'branta'), { recursive: true })
    const own = ['--resume', '--corpus', place.text(), '--json', '--listen', '127.0.0.1']
    const founder = place.start(
      'peer',
      'hierarchy/given.yaml',
      '--name',
      'anser',
      '--out',
      'hierarchy',
      ...own,
      '--stop-after',
      '100000',
    )
    const [, address] = /"addresses":\["(.*?)"/.exec(await founder.shows('"type":"listening"'))!
    const member = place.start('join', '--out', 'south', '--bootstrap', address, ...own)
    await member.shows(/Waiting for the founder.*"type":"stage","stage":2/s)
    await founder.shows(/"type":"applied"[^\n]*"worker":"branta"/)
    assert.ok(existsSync(at('south', 'stages', '1', 'peers', 'branta', 'snapshots')))
  })

  it('was read in parts, and is streamed from the state that it had', async () => {
    const stored = parsed(readFileSync(at('parts', 'events.jsonl'), 'utf8'))
    const records = parsed(await place.succeed(...resume('parts', writeTexts(place.folder)), '--json'))
    assert.match(notesIn(records).join('\n'), /^This release reads [^\n]* version 3 as stage 2[^\n]*$/)
    assert.equal(recordsOf(records, 'digest')[0].stateDigest, recordsOf(stored, 'digest').at(-1)!.stateDigest)
    assert.ok(JSON.parse(readFileSync(at('parts', 'genesis.json'), 'utf8')).data.stream)
    const [{ tokens }] = recordsOf(records, 'run-finished')
    assert.ok(tokens >= 120_000 && tokens < 125_000, `${tokens} tokens`)
  })

  it('was streamed, and goes on with its state and the rest of its budget', async () => {
    const stored = parsed(readFileSync(at('stream', 'events.jsonl'), 'utf8'))
    const records = parsed(await place.succeed(...resume('stream', writeTexts(place.folder)), '--json'))
    assert.match(notesIn(records).join('\n'), /^This release reads [^\n]* as stage 2[^\n]*$/)
    assert.equal(recordsOf(records, 'digest')[0].stateDigest, recordsOf(stored, 'digest').at(-1)!.stateDigest)
    const [{ tokens }] = recordsOf(records, 'run-finished')
    assert.ok(tokens >= 60_000 && tokens < 65_000, `${tokens} tokens`)
  })

  it('was streamed, and warns a new run from its model that it reads in another order', async () => {
    const limits = ['--set', 'run.data.tokens=60000', '--set', 'run.stop.steps=1', '--json']
    const output = await place.succeed(
      'up',
      'solo',
      '--from',
      'stream',
      '--corpus',
      writeTexts(place.folder),
      ...limits,
    )
    assert.match(output, /may read tokens again[^\n]*in another order/)
  })

  it('does not take files that have changed for its own, unless it is told to', async () => {
    renameSync(writeTexts(place.folder), at('other'))
    appendFileSync(at('other', 'part-00.txt'), 'The end.')
    const { code, stderr } = await place.run(...resume('parts', 'other'))
    assert.ok(code !== 0 && !existsSync(at('parts', 'stages')), stderr)
    const [, remedy] = /go on with these: skein (.*)/.exec(stderr)!
    assert.match(await place.succeed(...remedy.split(' '), '--stop-after', '4'), /version 4 of 4/)
  })
})
