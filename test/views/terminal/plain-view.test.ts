// The plain view: one line for every noteworthy record.
import assert from 'node:assert/strict'
import pc from 'picocolors'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import type { Limits } from '../../../src/protocol/core/ledger/entries.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'
import { PlainView } from '../../../src/views/terminal/plain.js'
import { summaryLines } from '../../../src/views/terminal/summary.js'
import { applied, at, endRecords, joined, names, runRecords, stateAfter, stepLoss } from '../records.js'
import { Paper, prepares, show } from './paper.js'

const plainColors = pc.createColors(false)

describe('The plain view with --verbose', () => {
  it('prints a line for every noteworthy record', () => {
    const paper = new Paper()
    show(new PlainView(paper, 'verbose'), [...runRecords(12), ...endRecords()])
    const text = paper.text
    assert.match(text, /0:00 {2}anser +enters run trio \(3f2a91c0\), 0\.37M parameters/)
    assert.match(
      text,
      /anser +needs 266 MB of the 21\.3 GB of memory available, gradient accumulation with 4 of 8 sequences at once: parameters 4\.00 MB, .*, runtime 100 MB/,
    )
    assert.match(text, /anser +anser leads term 1 \(founded the run\)/)
    assert.match(text, /cygnus +joined cluster south as a worker/)
    assert.match(
      text,
      /0:03 {2}anser +validation at version 0: 5\.500 nats per token, perplexity 245\.0|244\.7/,
    )
    assert.match(text, /version 12 of 12: 10 steps of cygnus, loss 3\.800, staleness 0, 3\.20 steps\/s/)
    assert.match(text, /run finished: 12 versions applied/)
  })

  it('shows what a worker sends if the leader, which knows the result, is on another machine', () => {
    const paper = new Paper()
    const sent = at(9, 'attic', {
      type: 'contributed',
      assignment: assignmentId(1),
      bytes: 1_480_000,
      codec: 'fp32',
      norm: 1,
      loss: 2.5,
    })
    show(new PlainView(paper, 'verbose'), [stepLoss(8, 'attic', 30), sent])
    assert.match(paper.text, /attic +sends the result of its round \(1\.48 MB, fp32\), loss 2\.500/)
    const state = stateAfter([stepLoss(8, 'attic', 30), sent], unseenSwarm())
    const options = { columns: 100, colors: plainColors, folder: 'runs/trio', next: [] }
    assert.match(summaryLines(state, options).join('\n'), /^attic +1 /m)
    const led = new Paper()
    show(new PlainView(led, 'verbose'), [...runRecords(3), sent])
    assert.doesNotMatch(led.text, /sends the result/)
  })

  it('names the fragment of a contribution if there are several', () => {
    const paper = new Paper()
    const part = { ...applied(3, 1, 'cygnus'), fragment: 2 } as EventRecord
    show(new PlainView(paper, 'verbose'), [part])
    assert.match(paper.text, /10 steps of cygnus, fragment 2, loss/)
  })

  it('shows the first loss at once, and further ones only now and then', () => {
    const paper = new Paper()
    const records = Array.from({ length: 100 }, (_, step) => stepLoss(step / 10, names[step % 3], step + 1))
    show(new PlainView(paper, 'verbose'), records)
    assert.match(paper.lines[0], /step 1 of 30 on version 0: loss 4\.500, 125 ms/)
    assert.ok(paper.lines.length >= 3 && paper.lines.length <= 5, paper.text)
  })

  it('rarely shows the progress of a peer in preparing its text', () => {
    const paper = new Paper()
    const seconds = Array.from({ length: 25 }, (_, i) => i)
    show(
      new PlainView(paper, 'verbose'),
      seconds.map((second) => prepares(second, 'anser', second / 25, 1000 * (25 - second))),
    )
    assert.equal(paper.lines.length, 3)
    assert.match(paper.lines[1], /0:10 {2}anser +is tokenizing its dataset: 40 %, about 0:15 left/)
  })

  it('shows a fact once, even if several peers report it', () => {
    const paper = new Paper()
    show(new PlainView(paper, 'verbose'), [joined(1, 'branta'), { ...joined(1, 'branta'), peer: 'cygnus' }])
    assert.equal(paper.lines.length, 1)
  })

  it('says once how to join if other machines can reach the peer, and otherwise why they cannot', () => {
    const listening = (address: string) =>
      at(1, 'anser', { type: 'listening', id: peerId('p'), addresses: [address], ticket: 'skein1abc' })
    const [near, far] = [new Paper(), new Paper()]
    show(new PlainView(near, 'verbose'), Array(2).fill(listening('/ip4/127.0.0.1/tcp/1')))
    assert.doesNotMatch(near.text, /skein1abc/)
    assert.equal(near.text.match(/other machines cannot join: .* --listen 0\.0\.0\.0/g)?.length, 1)
    show(new PlainView(far, 'verbose'), [
      listening('/ip4/127.0.0.1/tcp/1'),
      ...Array(2).fill(listening('/ip4/10.0.0.7/tcp/1')),
    ])
    assert.equal(far.text.match(/to join from another machine: skein join skein1abc/g)?.length, 1)
  })

  it('says what the ticket allows', () => {
    const listening = { type: 'listening', id: peerId('p'), addresses: ['/ip4/10.0.0.7/tcp/1'] } as const
    const told = (limits: Limits) => {
      const paper = new Paper()
      const allows = { ...limits, until: Date.UTC(2027, 0, 9) }
      show(new PlainView(paper, 'verbose'), [at(1, 'anser', { ...listening, ticket: 'skein1abc', allows })])
      return paper.text
    }
    assert.match(
      told({}),
      /the ticket is valid until 2027-01-09 00:00 UTC, for any number of machines, which can train and hold the state of the run, and invite others/,
    )
    assert.match(told({ role: 'worker', invites: false }), /which can train, but not invite others/)
  })

  it('says what to do if a ticket only works on the local network', () => {
    const addresses = ['/ip4/192.168.1.7/tcp/1']
    const listening = { type: 'listening', id: peerId('p'), addresses, ticket: 'skein1abc' } as const
    const [near, far] = [new Paper(), new Paper()]
    show(new PlainView(near, 'verbose'), [at(1, 'anser', { ...listening, homeOnly: true })])
    assert.match(near.text, /skein join skein1abc\n.*only works on this network; .*--relay ADDRESS/)
    show(new PlainView(far, 'verbose'), [at(1, 'anser', listening)])
    assert.doesNotMatch(far.text, /--relay/)
  })

  it('says which files others need: the key of a private network, and a custom model', () => {
    const paper = new Paper()
    const addresses = ['/ip4/10.0.0.7/tcp/1']
    const ticket = 'skein1abc'
    const id = peerId('p')
    const listening = { type: 'listening', id, addresses, ticket, needsKey: true, needsModel: true } as const
    show(new PlainView(paper, 'verbose'), [at(1, 'anser', listening)])
    assert.match(
      paper.text,
      /skein join skein1abc --psk KEY --model FILE, using the key file .* and the model file of/,
    )
  })

  it('says that others bring their own dataset to a federated run', () => {
    const paper = new Paper()
    const listening = { id: peerId('p'), addresses: ['/ip4/10.0.0.7/tcp/1'], ticket: 'skein1abc' }
    show(new PlainView(paper, 'verbose'), [
      at(1, 'anser', { type: 'listening', ...listening, needsText: true }),
    ])
    assert.match(paper.text, /skein join skein1abc --corpus PATH, using that machine's own dataset/)
  })

  it('removes control characters', () => {
    const paper = new Paper()
    show(new PlainView(paper, 'verbose'), [
      at(1, 'anser', { type: 'refused', what: 'message', from: 'x\u001b[2J', reason: 'bad\r\nrun finished' }),
    ])
    assert.equal(paper.lines.length, 1)
    assert.ok(!paper.text.includes('\u001b'))
  })
})
