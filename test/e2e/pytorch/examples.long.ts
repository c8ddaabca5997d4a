// The examples in peers/pytorch, as a user runs them.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mean } from '../../../src/base/statistics.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { type Running, realMain, start, Workplace, watched } from '../../cli/processes.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { example, helper, inProject, python, recordsIn, runPython, torchrun } from './environment.js'

describe('The examples for PyTorch', () => {
  const place = new Workplace()
  const started: Running[] = []
  const at = (...names: string[]) => join(place.folder, ...names)
  const text = inProject('README.md')
  before(() => saveModel(at('llama'), chatModel))
  after(async () => {
    for (const { process } of started) process.kill('SIGTERM')
    await Promise.all(started.map(({ ended }) => ended))
    place.remove()
  })

  /** Starts skein in a folder of its own, as on another machine. */
  function machine(name: string, args: readonly string[], program: readonly string[]): Running {
    mkdirSync(at(name))
    const own = ['--out', 'run', '--listen', '127.0.0.1', '--json']
    started.push(start(realMain, [...args, ...own, '--', ...program], at(name)))
    return started[started.length - 1]
  }
  const ticketOf = async (founder: Running) => /"ticket":"(\w+)"/.exec(await founder.shows('"ticket":'))![1]
  async function recordsOfAll(peers: readonly Running[]) {
    // If one fails, the others may wait for it.
    const each = peers.map(async ({ ended }) => {
      const { code, stdout, stderr } = await ended
      assert.equal(code, 0, stderr)
      return recordsIn(stdout)
    })
    return (await Promise.all(each)).flat()
  }
  /** Asserts that the programs saved exactly the run's newest checkpoint. */
  function assertSaved(run: string, saved: readonly string[]): void {
    const compare = `
import glob, sys, torch
from safetensors.torch import load_file
run = load_file(max(glob.glob(sys.argv[1] + "/checkpoints/version-*")))
for path in sys.argv[2:]:
    own = torch.load(path) if path.endswith(".pt") else load_file(path)
    assert len(own) == len(run) and all(torch.equal(own[name.replace(".default", "")], run[name]) for name in run), path`
    runPython(['-c', compare, run, ...saved])
  }

  it('run without skein as they are', () => {
    runPython([example('train.py'), text, '--steps', '3'], place.folder)
    assert.ok(existsSync(at('model.pt')))
  })

  it('train one model as a plain loop, a DDP group and an FSDP2 group, although a rank and the leader are killed', async () => {
    const endless = ['--set', 'run.startPeers=3', '--set', 'run.localSteps=10', '--for', '1h']
    const plain = machine('plain', ['up', 'solo', ...endless], [python, example('train.py'), text])
    const ticket = await ticketOf(plain)
    const group = (name: string, ...rest: string[]) =>
      machine(
        name,
        ['join', ticket, '--name', name],
        [...torchrun(2), example('train_group.py'), text, ...rest],
      )
    const [ddp, fsdp] = [group('ddp'), group('fsdp', '--fsdp')]
    const applied = (worker: string) => `"type":"applied"[^\\n]*"worker":"${worker}"`
    for (const worker of ['wren', 'ddp', 'fsdp']) await plain.shows(RegExp(applied(worker)))

    const childrenOf = (pid?: number) =>
      readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number)
    process.kill(childrenOf(childrenOf(fsdp.process.pid)[0])[1], 'SIGKILL')
    const restarted = await plain.shows(
      RegExp(`"type":"expired"[^\\n]*"worker":"fsdp"[^]*${applied('fsdp')}`),
    )
    assert.equal(recordsOf(recordsIn(restarted), 'expired').length, 1)

    await plain.shows(/"voters":\["\w+","\w+","\w+"\],"next":null/)
    place.killPeers('plain/run', ['wren'])
    const [both, heirs] = [RegExp(`${applied('ddp')}[^]*${applied('fsdp')}`), [ddp, fsdp]]
    const led = await Promise.any(heirs.map((peer) => peer.shows(both)))
    await plain.ended

    // The founder returns, with an end that has long been reached.
    const again = ['up', '--resume', '--out', 'run', '--json', '--stop-after', '1']
    const back = start(realMain, [...again, '--', python, example('train.py'), text], at('plain'))
    started.push(back)
    const records = await recordsOfAll([...heirs, back])
    const [first] = recordsOf(recordsIn(restarted), 'applied')
    // The restarted group's round began from an old version, and has that one's loss.
    const last = recordsOf(recordsIn(led), 'applied').findLast(({ worker }) => worker === 'ddp')!
    assert.ok(first.loss > 4 && last.loss < 3.2, `from ${first.loss} to ${last.loss}`)
    const ends = recordsOf(records, 'run-finished')
    assert.equal(new Set(ends.map(({ peer, time }) => `${peer} ${time}`)).size, 1, 'one leader sums it up')
    assertSaved(
      at('ddp', 'run'),
      ['plain', 'ddp', 'fsdp'].map((name) => at(name, 'model.pt')),
    )
  })

  it('make one peer of two nodes under Slurm', async () => {
    const program = [python, example('train.py'), text, '--steps', '60']
    const founder = machine('site', ['up', 'solo', '--set', 'run.startPeers=2'], program)
    const scripts = {
      skein: `a=$1 b=$2; shift 2; exec '${process.execPath}' '${realMain}' $a $b --listen 127.0.0.1 "$@"`,
      // The job's own folder stays as it is.
      torchrun: `for a; do shift; set -- "$@" "\${a/#train_group.py/${example('train_group.py')}}"; done; exec '${python}' -m torch.distributed.run "$@"`,
      srun: 'shift; SLURM_NODEID=1 "$@" & SLURM_NODEID=0 "$@" && wait $!',
    }
    mkdirSync(at('bin'))
    for (const [name, script] of Object.entries(scripts)) {
      writeFileSync(at('bin', name), `#!/bin/bash\n${script}\n`)
      chmodSync(at('bin', name), 0o755)
    }
    const port = runPython([
      '-c',
      'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])',
    ])
    const slurm = {
      SLURM_JOB_ID: '7',
      SLURM_TMPDIR: at('bin'),
      SLURM_NNODES: '2',
      SLURM_GPUS_ON_NODE: '1',
      SLURMD_NODENAME: '127.0.0.1',
      MASTER_PORT: port.trim(),
    }
    const env = { ...process.env, ...slurm, PATH: `${at('bin')}:${process.env.PATH}` }
    const args = [example('cluster.slurm'), await ticketOf(founder), text]
    const job = watched(spawn('bash', args, { cwd: at('bin'), env, stdio: ['ignore', 'pipe', 'pipe'] }))
    started.push(job)
    await job.shows('trains with your program (2 ranks, cpu)')
    const workers = recordsOf(await recordsOfAll([founder, job]), 'applied').map(({ worker }) => worker)
    assert.equal(new Set(workers).size, 2)
    assertSaved(at('bin', 'skein-7'), [at('site', 'model.pt'), at('bin', 'model.pt')])
  })

  /** Two peers that end with one model, without a warning. @returns their contributions */
  async function pair(name: string, saved: string, ...args: string[]) {
    const program = [python, example(`train_${name}.py`), ...args]
    const together = ['startPeers=2', 'localSteps=10', 'grace=all'].flatMap((one) => ['--set', `run.${one}`])
    const first = machine(name, ['up', 'solo', ...together], program)
    const second = machine(`${name}-2`, ['join', await ticketOf(first), '--name', 'second'], program)
    const records = await recordsOfAll([first, second])
    assert.deepEqual(
      recordsOf(records, 'warning').filter(({ message }) => /swarm\.|skein\.|shared/.test(message)),
      [],
    )
    assertSaved(at(name, 'run'), [at(name, saved), at(`${name}-2`, saved)])
    const applied = recordsOf(records, 'applied')
    assert.notEqual(applied[0].worker, applied[1].worker)
    return applied
  }
  const adapters = join('tuned', 'adapter_model.safetensors')
  /** The values that a trainer has logged under a name. */
  function logged(key: string, name: string, peer = 'wren'): number[] {
    const log = readFileSync(at(name, 'run', 'peers', peer, 'trainer', 'output.log'), 'utf8')
    return [...log.matchAll(RegExp(`'${key}': '?([\\d.e-]+)`, 'g'))].map(([, value]) => Number(value))
  }

  for (const name of ['accelerate', 'lightning'])
    it(`let ${name} train on two peers, each on its own order of the data`, async () => {
      const rounds = await pair(name, 'model.pt', text, '--steps', '80')
      const losses = rounds.map(({ loss }) => loss)
      assert.notEqual(losses[0], losses[1])
      // The last round may be a single step, whose loss depends on its batch more than on the model.
      const lastSteps = rounds.flatMap(({ loss, steps }) => Array<number>(steps).fill(loss)).slice(-20)
      assert.ok(losses[0] > 4 && mean(lastSteps) < 3.5, losses.join())
    })

  it("let TRL's DPOTrainer learn a preference on two peers", async () => {
    const answers = { chosen: ' Geese do.', rejected: ' Not a swan.' }
    const pairs = Array.from({ length: 160 }, (_, i) => ({ prompt: `Bird ${i}?`, ...answers }))
    writeFileSync(at('pairs.jsonl'), jsonLines(...pairs))
    await pair('dpo', adapters, at('llama'), at('pairs.jsonl'), '--steps', '60', '--rate', '3e-3')
    // Without a preference, the loss is ln 2.
    assert.ok(logged('loss', 'dpo').at(-1)! < 0.4, logged('loss', 'dpo').join())
  })

  it("let TRL's GRPOTrainer raise its reward on two peers", async () => {
    runPython([helper('letters.py')], place.folder)
    await pair('grpo', adapters, at('letters'), at('letters.jsonl'), '--steps', '80', '--rate', '3e-3')
    assert.notEqual(logged('entropy', 'grpo')[0], logged('entropy', 'grpo-2', 'second')[0])
    // `pair` has checked that both peers saved these adapters, and that they equal the run's final checkpoint.
    const { before, after } = JSON.parse(
      runPython([helper('letters_reward.py'), at('grpo', 'tuned')], place.folder),
    )
    assert.ok(after > 1.5 * before, `the shared model's reward went from ${before} to ${after}`)
  })

  it("let TRL's SFTTrainer train on two peers, each on its own order of the data", async () => {
    const chats = Array.from({ length: 160 }, (_, i) => ({
      messages: [user(`Bird ${i}?`), assistant('Geese do.')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
    const program = [python, example('train_trl.py'), at('llama'), at('chats.jsonl'), '--epochs', '6']
    const first = machine(
      'first',
      ['up', 'solo', '--set', 'run.startPeers=2', '--set', 'run.localSteps=20', '--set', 'run.grace=all'],
      program,
    )
    const second = machine('second', ['join', await ticketOf(first), '--name', 'second'], program)
    const records = await recordsOfAll([first, second])
    const applied = recordsOf(records, 'applied')
    const [one, other] = applied.filter(({ version }) => version <= 2)
    assert.notEqual(one.worker, other.worker)
    assert.ok(Math.abs(one.loss - other.loss) > 1e-4, 'the same examples would give the same loss')
    assert.ok(applied.at(-1)!.loss < one.loss - 0.1, applied.map(({ loss }) => loss).join())
    assert.match(recordsOf(records, 'run-finished')[0].reason, /^1[2-5]\d local steps taken/)
    const rates = logged('learning_rate', 'first')
    assert.ok(rates.at(-1)! < 3e-4, `its schedule follows the run, but had ${rates}`)
    assertSaved(
      at('first', 'run'),
      ['first', 'second'].map((name) => at(name, 'tuned', 'adapter_model.safetensors')),
    )
  })
})
