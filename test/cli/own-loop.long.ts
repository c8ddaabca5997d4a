// `skein up -- PROGRAM` and `skein join -- PROGRAM`, with a trainer that needs no Python.
import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { wholeOf } from '../../src/base/vectors.js'
import { checkpointVector } from '../../src/peer/checkpoints/checkpoint-file.js'
import { latestCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { fakeLoop } from '../training/external/fakes.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

describe("A run of users' own loops", () => {
  const place = new Workplace()
  after(() => place.leave())
  const at = (...names: string[]) => join(place.folder, ...names)
  const resultIn = (name: string) => JSON.parse(readFileSync(at(name), 'utf8'))
  const modelOf = async (run: string) => {
    const path = await latestCheckpoint(at(run, 'checkpoints'))
    return [...(await wholeOf((await checkpointVector(path ?? '')) ?? assert.fail()))]
  }

  it('lasts as long as its program says, and is resumed only with a command that is typed', async () => {
    const program = fakeLoop({ steps: 40, result: 'one.json' })
    const { code, stdout, stderr } = await place.run('up', '--out', 'one', '--verbose', '--', ...program)
    assert.equal(code, 0, stderr)
    assert.match(
      stdout,
      /trains with your program \(abacus\); its output is in one.peers.wren.trainer.output\.log/,
    )
    assert.match(stdout, /recipe: your program's optimizer, rounds of/)
    assert.match(
      stdout,
      /With your own loop, training without a leader, keeping the best version and probing for faulty workers are off/,
    )
    assert.match(stdout, /validation at version 0: 0\.250/)
    assert.match(stdout, /finished: 40 local steps taken/)
    assert.doesNotMatch(stdout, /tokens|next:/)
    const { theta, progress } = resultIn('one.json')
    assert.deepEqual(theta, await modelOf('one'))
    assert.deepEqual(
      progress.map((share: number) => Math.round(40 * share)),
      [...Array(40).keys()],
    )

    rmSync(at('one.json'))
    const unasked = await answer(['up', '--resume', '--out', at('one')])
    assert.match(
      unasked.stderr,
      /does not run commands.*\n.*up --resume --out \S+ -- \S+ \S+fake-loop\.js '\{/,
    )
    assert.ok(!existsSync(at('one.json')))
    const more = ['--resume', '--out', 'one', '--set', 'run.stop.steps=50', '--', ...program]
    assert.match((await place.run('up', ...more)).stdout, /finished: 50 local steps taken/)
    assert.equal(resultIn('one.json').progress.length, 10)
    assert.match(
      (await answer(['sample', at('one')])).stderr,
      /parameters of your own program.*\n.*skein\.load\(model, /,
    )
  })

  it('ends with a loop that ends first, and keeps its last steps', async () => {
    const program = fakeLoop({ endsAfter: 2, isSilent: true, result: 'two.json' })
    const exact = ['--set', 'run.compression.codec=fp32']
    const { code, stdout } = await place.run(
      'up',
      'solo',
      '--out',
      'two',
      '--follow',
      ...exact,
      '--',
      ...program,
    )
    assert.equal(code, 0)
    assert.doesNotMatch(stdout, /loss/)
    assert.match(stdout, /wren \| 100%\n.*wren \| saved\n/)
    assert.match(
      stdout,
      /finished: this peer's loop has ended[\s\S]*checkpoint +two.checkpoints.version-0+1\./,
    )
    assert.deepEqual(resultIn('two.json').theta, Array(6).fill(0.75))
  })

  async function founded(out: string, program: readonly string[], ...options: string[]) {
    const here = ['--listen', '127.0.0.1']
    const founder = place.start('up', '--out', out, ...here, '--json', ...options, '--', ...program)
    const [, ticket] = /"ticket":"(\w+)"/.exec(await founder.shows('"needsProgram":true')) ?? []
    const joins = (name: string, ...rest: string[]) =>
      place.run('join', ticket, ...here, '--name', name, '--out', name, ...rest)
    return { founder, joins }
  }

  it('refuses a friend with another model or with none, and ends its program at Ctrl-C', async () => {
    const slowly = ['--for', '1h', '--set', 'devices.secondsPerStep=[1]']
    const { founder, joins } = await founded('three', fakeLoop({ result: 'never.json' }), ...slowly)
    const [other, none] = await Promise.all([
      joins('other', '--', ...fakeLoop({ shape: [6] })),
      joins('none'),
    ])
    assert.deepEqual([other.code, none.code], [6, 2])
    assert.match(other.stderr, /weight has the shape \[6\] here and \[2, 3\] in the run/)
    assert.match(none.stderr, /program of its own.*\n.*-- python train\.py/)
    founder.process.kill('SIGINT')
    assert.equal((await founder.ended).code, 130)
    assert.deepEqual([existsSync(at('other')), existsSync(at('never.json'))], [false, false])
  })

  it("goes on after a friend's loop has ended", async () => {
    const together = ['run.startPeers=2', 'run.grace=all', 'run.localSteps=2'].flatMap((one) => [
      '--set',
      one,
    ])
    const { founder, joins } = await founded(
      'four',
      fakeLoop({ steps: 20, result: 'four.json' }),
      ...together,
    )
    const friend = await joins('friend', '--', ...fakeLoop({ endsAfter: 3, result: 'friend.json' }))
    assert.deepEqual([friend.code, (await founder.ended).code], [0, 0])
    assert.match(friend.stdout, /finished: this peer's loop has ended[\s\S]*checkpoint +friend/)
    assert.doesNotMatch(friend.stdout, /\| saved/)
    for (const { stdout } of [friend, await founder.ended])
      assert.doesNotMatch(stdout, /keeps its own parameters/)
    assert.match((await founder.ended).stdout, /"type":"left".*its loop has ended/)
    assert.deepEqual(
      [resultIn('friend.json').progress.length, resultIn('four.json').progress.length],
      [3, 17],
    )
    assert.deepEqual(resultIn('four.json').theta, await modelOf('four'))
    assert.deepEqual(resultIn('friend.json').theta, await modelOf('friend'))
  })

  it('is refused with options that have no meaning for it', async () => {
    writeFileSync(at('text.txt'), 'geese')
    const cases: [readonly string[], RegExp][] = [
      [['--'], /no command follows --/],
      [['--corpus', at('text.txt'), '--', 'x'], /--corpus: your program reads its own data/],
      [['--from', 'model', '--', 'x'], /--from: your program loads its own model/],
      [['--private', '--', 'x'], /never sends its data anyway/],
      [['--engine', 'wasm', '--', 'x'], /--engine wasm: this run trains in PyTorch/],
      [['--set', 'run.stop.epochs=2', '--', 'x'], /only the steps of your program \(run\.stop\.steps\)/],
      [['--device', '0,1', '--engine', 'onnx-cuda'], /onnx-cuda cannot train on several GPUs/],
      [['--device', '1,1'], /Expected each GPU once/],
    ]
    for (const [args, message] of cases) assert.match((await answer(['up', 'solo', ...args])).stderr, message)
  })
})
