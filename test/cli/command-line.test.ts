// Command lines that are printed for the user to enter.

import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { Command } from 'commander'
import { quoted } from '../../src/base/node/shell.js'
import { commandLine, programName, resumeCommand } from '../../src/cli/command-line.js'
import { addNetworkOptions } from '../../src/cli/options/network-options.js'
import { addRunOptions, type RunOptions } from '../../src/cli/options/run-options.js'

describe('A printed command line', () => {
  const given = (...args: string[]) => {
    const command = addNetworkOptions(addRunOptions(new Command('up')), '')
    const options = command.parse(args, { from: 'user' }).opts<RunOptions>()
    return { command, operands: ['trio.yaml'], options }
  }

  it('quotes arguments that a shell would split or expand', () => {
    assert.equal(commandLine(['sample', 'runs/a b', "it's"], 'skein'), "skein sample 'runs/a b' 'it'\\''s'")
  })

  it('uses the quotes of Windows shells on Windows', () => {
    const told = ['runs\\trio', 'Once upon a time', 'run.data={shards: 4}', '$5, she said', "it's 5 %"]
    assert.deepEqual(
      told.map((text) => quoted(text, 'win32')),
      ['runs\\trio', '"Once upon a time"', '"run.data={shards: 4}"', "'$5, she said'", "'it''s 5 %'"],
    )
  })

  it('begins with the name by which the program was called, including npx', () => {
    const called = (script: string, env: NodeJS.ProcessEnv) => programName(['node', script], env)
    assert.equal(called('/a/.bin/skein', { npm_command: 'exec' }), 'npx skein')
    assert.equal(called('/a/.bin/skein', {}), 'skein')
    assert.equal(called(resolve('node_modules/.bin/skein'), {}), 'npx skein')
    assert.equal(called(resolve('node_modules/skein/dist/bin/main.js'), {}), 'npx skein')
    assert.equal(called('/lib/node_modules/skein/dist/bin/main.js', {}), 'skein')
    assert.equal(called('dist/bin/main.js', { npm_command: 'exec' }), 'node dist/bin/main.js')
  })

  it('resumes a run with only its folder, which stores the options', () => {
    const up = given('--web', '--web-at', '0.0.0.0:7070', '--corpus', 'x', '--set', 'run.localSteps=5')
    const line = resumeCommand(up, [], 'runs/trio-2')
    assert.match(line, / up --resume --out runs\/trio-2 --web --web-at 0\.0\.0\.0:7070$/)
  })

  it('starts the run again if nothing was saved that could be resumed', () => {
    const args = [
      ...['--device', '1', '--corpus', 'a b', '--max-upload', '2.5', '--out', 'here'],
      ...[
        '--set',
        'run.localSteps=5',
        '--set',
        'peers.1.slowdown=2',
        '--listen',
        '/ip4/0.0.0.0/tcp/4001',
        '--upnp',
      ],
    ]
    assert.ok(
      resumeCommand(given(...args), [], null).endsWith(
        ` up trio.yaml ${args.join(' ').replace('a b', "'a b'")}`,
      ),
    )
  })
})
