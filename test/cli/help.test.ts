// Help texts: every command has one, with its options and an example.

import assert from 'node:assert/strict'
import { sum } from '../../src/base/statistics.js'
import { commandNames } from '../../src/cli/program.js'
import { answer } from './answers.js'
import { realMain, run } from './processes.js'

/** `trial` is internal, for `skein lab`. */
const listed = commandNames.filter((name) => name !== 'trial')

describe('The command line', () => {
  it('lists every command, and shows how to begin', async () => {
    const { code, stdout } = await answer(['--help'])
    assert.equal(code, 0)
    for (const command of listed) assert.match(stdout, new RegExp(`^ {2}${command} `, 'm'))
    assert.match(stdout, /skein up trio/)
  })

  it('groups all commands by task, beginning with fine-tuning and joining', async () => {
    const { stdout } = await answer(['--help'])
    assert.match(stdout, /Fine-tune, train or join:\n {2}up .*\n {2}join [\s\S]*Use a model:/)
    assert.match(stdout, /\nHelp:\n {2}help .*\n\n/)
  })

  it('lists the common options of a peer first', async () => {
    for (const command of ['up', 'join', 'peer']) {
      const [, first] = (await answer(['help', command])).stdout.split(/^(?=.*ptions:$)/m)
      assert.match(first, /^Common options:[\s\S]* {2}--corpus [\s\S]* {2}--resume /)
      assert.doesNotMatch(first, /--tls-key/)
    }
  })

  for (const command of listed)
    it(`explains ${command} with its options and an example`, async () => {
      const { code, stdout } = await answer(['help', command])
      assert.equal(code, 0)
      assert.match(stdout, new RegExp(`Usage: skein ${command} `))
      assert.match(stdout, /Examples?:\n {2}skein /)
      assert.doesNotMatch(stdout, /in-lab|default: (\[\]|false|\d{4})/)
    })

  it('fits -h of every command in 50 lines of 80 columns, and names the command that shows all', async () => {
    const check = async (names: readonly string[]): Promise<void> => {
      const { code, stdout } = await answer([...names, '-h'])
      assert.equal(code, 0, names.join(' '))
      const rows = stdout
        .trimEnd()
        .split('\n')
        .map((line) => Math.max(1, Math.ceil(line.length / 80)))
      assert.ok(sum(rows) <= 50, stdout)
      assert.match(stdout, /Examples?:\n {2}skein /)
      assert.ok(stdout.includes(`\`skein help ${names.join(' ') || 'COMMAND'}\` shows all`), stdout)
      assert.equal((await answer(['help', ...names])).stdout, (await answer([...names, '--help'])).stdout)
      const [, subcommands = ''] = /^Commands:\n(.*?)\n\n/ms.exec(stdout) ?? []
      for (const name of subcommands.match(/(?<=^ {2})\w+/gm) ?? []) await check([...names, name])
    }
    for (const names of [[], ...listed.map((name) => [name])]) await check(names)
  })

  it('has all commands in -h, but only the common options', async () => {
    const [top, up] = [await answer(['-h']), await answer(['up', '-h'])]
    for (const command of listed) assert.match(top.stdout, new RegExp(`^ {2}${command} `, 'm'))
    assert.match(up.stdout, /Common options:\n {2}--from .*\n {2}--corpus /)
    assert.doesNotMatch(up.stdout, /--tls-key/)
  })

  it('has an example for every option that takes a value', async () => {
    const lacking: string[] = []
    let checked = 0
    for (const command of listed) {
      const { stdout } = await answer([command, '--help'])
      const [, options = ''] = stdout.split(/^(?=Options:|Common options:|Global Options:)/m)
      // Options are indented by two spaces, and their descriptions by more.
      for (const option of options.split(/\n {2}(?=-)/)) {
        const name = /^--([a-z-]+) </.exec(option)?.[1]
        checked += Number(name !== undefined)
        if (name !== undefined && !option.replace(/\s+/g, ' ').includes(`example: --${name} `))
          lacking.push(`${command} --${name}`)
      }
    }
    assert.deepEqual(lacking, [])
    assert.ok(checked > 80, `${checked} options`)
  })

  it('has examples for options without a value, too', async () => {
    const text = (await answer(['up', '--help'])).stdout.replace(/\s+/g, ' ')
    for (const flag of ['resume', 'json', 'verbose', 'upnp', 'web'])
      assert.match(text, new RegExp(`--${flag} [^<]*example: [^<]*--${flag}`), flag)
  })

  it('prints its version', async () => {
    assert.match((await answer(['--version'])).stdout, /^\d+\.\d+\.\d+\n$/)
  })

  it('says what skein is and how to begin if no command is given', async () => {
    const { code, stdout } = await run(realMain, [], '.')
    assert.equal(code, 0)
    assert.match(stdout, /^skein fine-tunes or trains one language model/)
    for (const command of ['up finetune', 'up trio', 'join TICKET'])
      assert.match(stdout, new RegExp(`^ {2}\\S.* ${command}\\s`, 'm'))
  })
})
