// Every option either changes what a peer does, or is refused with a message that names it. The cases are the examples in
// the help, so a new option is covered as soon as it is in the table.
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { Command } from 'commander'
import { createPeer } from '../../src/api/peer.js'
import { UserError } from '../../src/base/user-error.js'
import { addUp } from '../../src/cli/commands/up.js'
import type { CommandContext } from '../../src/cli/context.js'
import { Io } from '../../src/cli/io.js'
import { type LaunchPlan, planLaunch } from '../../src/cli/launch/launch-plan.js'
import { localPeer } from '../../src/cli/launch/peer-plan.js'
import { optionFor } from '../../src/cli/options/run-options.js'
import type { PeerOptions } from '../../src/peer/options/peer-options.js'
import { optionRows } from '../../src/peer/options/table.js'
import { runPeer } from '../../src/peer/run-peer.js'
import { Workplace } from './processes.js'

const silent = () => new PassThrough().resume() as unknown as NodeJS.WriteStream
const io = new Io(silent(), silent(), process.env)

function upCommand(): Command {
  const program = new Command().exitOverride().configureOutput({ outputError: () => {} })
  addUp(program, { io } as CommandContext, () => {})
  return program.commands[0]
}

async function planned(args: readonly string[]): Promise<LaunchPlan> {
  let plan: LaunchPlan | undefined
  const up = upCommand()
  up.action(async (file?: string) => {
    plan = await planLaunch(up, file, io)
  })
  await up.parseAsync(args, { from: 'user' })
  return plan ?? assert.fail('no plan')
}

/** These choose the situation itself, or concern only the command that supervises the peers, and have tests of their own. */
const ofSupervisor = [
  ...['--resume', '--new-data', '--offer', '--out', '--hosts', '--in-lab'],
  ...['--json', '--web', '--no-web', '--web-at', '--link-at'],
]

/** In place of examples that need a network or a second option, or that may equal the default. */
const examples: Record<string, readonly string[]> = {
  '--corpus': ['--corpus', 'web.jsonl=0.01,code.jsonl=0.99'],
  '--from': ['--from', 'other-model'],
  '--set': ['--set', 'run.inner.learningRate=0.002'],
  '--prompt-column': ['--prompt-column', 'text', '--answer-column', 'category'],
  '--answer-column': ['--answer-column', 'category', '--prompt-column', 'story'],
  '--threads': ['--threads', '999'],
  '--follow': ['--follow'],
  '--ticket': ['--ticket', 'skein1nothing'],
  '--tls-certificate': ['--tls-certificate', 'fullchain.pem', '--tls-key', 'privkey.pem'],
}

const exampleOf = (flag: string, help: string): readonly string[] =>
  examples[flag] ?? (/example: (.*?)(?: \(default.*)?$/.exec(help) ?? assert.fail(flag))[1].split(' ')

const mixture = ['--corpus', 'web.jsonl=0.7,code.jsonl=0.3']
const situations = {
  new: { stored: null, args: ['own.yaml', '--corpus', 'web.jsonl', '--out', 'run'] },
  resumed: { stored: 'pretrained', args: ['--resume', '--out', 'run'] },
  continued: { stored: 'tuned', args: ['--resume', '--out', 'run', '--corpus', 'code.jsonl'] },
}

describe('An option of the commands that run peers', () => {
  const place = new Workplace()
  const home = process.cwd()

  before(async () => {
    process.chdir(place.folder)
    for (const name of ['web', 'code']) {
      const rows = Array.from({ length: 1_500 }, (_, i) => {
        const text = `${name} ${i * 7919} follows ${i ** 2}, and then ${(i * 31) % 977} geese fly on.`
        return `${JSON.stringify({ text, story: text.toUpperCase(), category: `kind ${i % 3}` })}\n`
      })
      writeFileSync(`${name}.jsonl`, rows.join(''))
    }
    const run = { model: { kind: 'llama', preset: 'nano' }, localSteps: 2, stop: { versions: 1 } }
    const peers = [{ name: 'wren', cluster: 'home' }]
    writeFileSync('own.yaml', JSON.stringify({ name: 'own', run, clusters: [{ name: 'home' }], peers }))
    writeFileSync('swarm.key', `/key/swarm/psk/1.0.0/\n/base16/\n${'ab'.repeat(32)}\n`)
    for (const args of [
      [...mixture, '--out', 'pretrained'],
      ['--corpus', 'web.jsonl', '--from', 'pretrained', '--out', 'tuned'],
    ]) {
      const { code, stderr } = await place.run('up', 'own.yaml', '--threads', '1', ...args)
      assert.equal(code, 0, stderr)
    }
    cpSync('tuned', 'other-model', { recursive: true })
  })

  after(() => {
    process.chdir(home)
    place.remove()
  })

  /** Starts the peer, and returns what its run was founded with. */
  async function genesisOf(peer: PeerOptions): Promise<object> {
    const stop = new AbortController()
    await runPeer(peer, ({ type }) => type === 'assigned' && stop.abort(), stop.signal)
    const { run, data, warmStart } = JSON.parse(readFileSync(join('run', 'genesis.json'), 'utf8'))
    return { run, data, warmStart }
  }

  for (const [situation, { stored, args }] of Object.entries(situations))
    describe(`in a ${situation} run`, () => {
      /** What the peer is told about its machine, and about its run. Only a start shows whether the run takes the latter. */
      async function launched(more: readonly string[]) {
        rmSync('run', { recursive: true, force: true })
        if (stored === null) mkdirSync('run')
        else cpSync(stored, 'run', { recursive: true })
        const plan = await planned([...args, ...more])
        assert.equal(plan.isNextStage ?? false, situation === 'continued')
        const peer = { ...localPeer(plan, 'wren', ['wren']), folder: 'run' }
        const { swarm, corpus, paceChanges: _, ...machine } = peer
        return { machine, run: JSON.stringify([swarm?.run, corpus]), start: () => genesisOf(peer) }
      }

      let usual: { machine: object; run: string; genesis: object }
      before(async () => {
        const { start, ...told } = await launched([])
        usual = { ...told, genesis: await start() }
      })

      for (const { long = '', description } of upCommand().options) {
        if (ofSupervisor.includes(long)) continue
        it(`${long} has an effect, or is refused`, async () => {
          const example = exampleOf(long, description)
          try {
            const { machine, run, start } = await launched(example)
            if (run === usual.run) assert.notDeepEqual(machine, usual.machine)
            else assert.notDeepEqual(await start(), usual.genesis)
          } catch (error) {
            if (!(error instanceof UserError)) throw error
            // A message names the option, the key that it stands for, or its value.
            const words = [long.slice(2), example[1]].filter(Boolean).map((word) => word.replaceAll('-', ''))
            const said = `${error.message} ${error.remedy}`.replaceAll('-', '').toLowerCase()
            assert.ok(
              words.some((word) => said.includes(word.toLowerCase())),
              error.message,
            )
          }
        })
      }

      const flags = upCommand().options.map(({ long }) => long)
      for (const [name] of optionRows.filter(([name]) => !flags.includes(optionFor(name).long)))
        it(`${name}, which only the library and join take, is refused if the run has no use for it`, () => {
          const request = {
            name: 'wren',
            swarm: 'own.yaml',
            folder: stored ?? 'unused',
            resume: stored !== null,
          }
          assert.throws(
            () => createPeer({ ...request, [name]: 'own.yaml' }),
            new RegExp(`--${name} has no effect`),
          )
        })
    })
})
