// Installs the package as the manual says, then runs the commands of README.md and docs/ as printed, page by page.
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { installation, packed, shell } from './installed.js'
import { blocksIn, pages, textOf, tutorial, typedIn } from './pages.js'
import { address, python, succeeds } from './shell.js'

/** How to run a command. By default it runs unchanged, and has to exit with 0. */
interface Rule {
  /** Why it cannot run here. */
  readonly needs?: string
  /** Options that make it take only seconds. */
  readonly append?: string
  /** Output that means success, for a command that goes on until Ctrl-C. */
  readonly until?: RegExp
}

const few = '--stop-after 2 --set run.localSteps=10'
const nano = '--set run.model.preset=nano'
const fewTokens = '{ 0.75M: { run.stop.tokens: 5120 }, 3M: { run.stop.tokens: 10240 } }'
const relayPlaceholder = `/ip4/${address}/tcp/4001/secret/5f3c.../p2p/12D3Koo...`
const relayAddress = new RegExp(`/ip4/${address}/tcp/4001/secret/\\w+/p2p/\\w+(?=\\s)`)

const withPython = (rule: Rule): Rule => (python === undefined ? { needs: 'SKEIN_PYTHON' } : rule)
const inClone = (rule: Rule): Rule =>
  packed === undefined ? rule : { needs: 'a clone instead of SKEIN_PACKED' }

/** The first rule that matches applies. A command without a rule fails. */
const rules: readonly (readonly [RegExp, Rule])[] = [
  [/^sudo /, { needs: 'root and systemd' }],
  [/^sbatch |^\(umask .* runs\/login /, { needs: 'Slurm and a login node, as in e2e/slurm' }],
  [/^podman /, { needs: 'Podman and a base image' }],
  [/--hosts /, { needs: 'SSH servers; network/bed/hosts.long.ts has them' }],
  [/^zcat .*gcide/, { needs: "Debian's dict-gcide" }],
  [/datasets\/fashion-mnist/, { needs: "Debian's dataset-fashion-mnist" }],
  [/^ollama /, { needs: 'Ollama' }],
  [/^skein install /, withPython({ append: '--dry-run' })],
  [/cuda|--gpu/, { needs: 'an NVIDIA GPU' }],
  [/^skein .* -- .* train\.py$/, withPython({ until: /step \d+ of \d+/ })],
  [/^skein up .*--engine torch/, withPython({ append: `${few} ${nano}` })],
  [/^skein bench engine .*--against torch/, withPython({ append: '--size nano --threads 1' })],
  [/ wandb\b/, { needs: 'an account with Weights & Biases' }],
  [/pip install /, { needs: "Python's registry" }],
  [/--python PYTHON/, { needs: 'torchft or TRL, and up to an hour' }],
  [/python (test|peers)\//, { needs: 'a clone, and TRL or minutes' }],
  [/^npm run test:suite -- forgetting/, { needs: 'half an hour, and three published models' }],
  [
    /^npm run test:suite -- (vectors|torch-team|pretraining)/,
    { needs: 'a quiet machine for a quarter of an hour' },
  ],
  [/npx mocha/, { needs: 'half an hour; test:long runs it with fewer seeds' }],
  [
    /^skein up --resume --out runs\/pretrain|^(skein export|lm_eval|tensorboard) .*runs\/pretrain/,
    { needs: 'a run on C4' },
  ],
  [/^skein plan pretrain/, { append: '--on-paper' }],
  [/(--corpus|^skein data) hf:/, { needs: 'a data set of gigabytes from Hugging Face' }],
  [/^npm ci && npm pack$|^npm install -g /, inClone({})],
  [/npm start$/, inClone({ append: `-- ${few}` })],
  // Types, lint, layers and one test file.
  [/npm test$/, inClone({ append: '-- --no-config dist/test/e2e/docs/links.test.js' })],
  [/^skein relay/, { until: relayAddress }],
  // These peers take no step: a holder never, a founder not before the others have come.
  [/--role holder|^skein peer (?!.*--ticket)/, { until: /enters run/ }],
  [/^skein up .*--private/, { append: '--for 8h', until: /waits for 1 more site/ }],
  // The tiny fine-tune would be over before the second lab has come.
  [/^skein up finetune .*--(cluster|internet)/, { append: '--for 8h', until: /step \d+ of \d+/ }],
  // A report needs a finished round.
  [/^skein up .*--web/, { append: `${nano} --set run.localSteps=10`, until: /version \d+.* steps? of / }],
  // These go on beside the commands after them, and would take all cores at full speed.
  [/^skein up solo --corpus .*--for/, { append: '--set peers.0.slowdown=10', until: /step \d+ of \d+/ }],
  [/^skein join .*--name attic/, { append: '--set slowdown=10', until: /step \d+ of \d+/ }],
  [/^skein (join|peer)|^skein up .*--(for|listen|resume)\b/, { until: /step \d+ of \d+/ }],
  [/^skein up .*--from/, { append: few }],
  [/^skein up/, { append: `${few} ${nano}` }],
  // Runs of at most 40 steps.
  [
    /^skein lab friends/,
    { append: "--quick --set 'devices.secondsPerStep=[10]' --set run.validation.batches=2" },
  ],
  [/^skein lab scaling --corpus/, { needs: 'an hour; its quick version is run' }],
  [/^skein lab scaling/, { append: `--set 'sweep.vary.tokens=${fewTokens}' --set run.validation.batches=2` }],
  [
    /^skein lab clusters/,
    { append: '--set run.stop.minutes=0.6 --set sweep.warmStart=null --set run.validation.batches=2' },
  ],
  [/^skein lab/, { append: '--quick --set run.stop.steps=40' }],
  [/^skein storm/, { append: '--seeds 2' }],
  [/^(skein|cp|curl|head|printf) /, {}],
]
const ruleFor = (line: string) => rules.find(([pattern]) => pattern.test(line))?.[1]

/** Commands whose results their page does not use. They are not run again if an earlier page has the same line. */
const selfContained: Readonly<Record<string, RegExp | undefined>> = {
  'docs/measurements.md': /^skein up /,
  'docs/swarms.md': /^skein up trio$/,
}

/** The blocks of commands on a page, without what would only repeat an earlier page. */
function blocksToRun(page: string, earlier: readonly string[]): string[][] {
  const blocksOf = (one: string) => blocksIn(one, 'sh').map(typedIn)
  const known = new Set(earlier.flatMap(blocksOf).flat())
  const runs = (line: string) => ruleFor(line)?.needs === undefined
  const blocks = blocksOf(page)
  if (
    blocks
      .flat()
      .filter(runs)
      .every((line) => known.has(line))
  )
    return []
  return blocks.map((block) => block.filter((line) => !(known.has(line) && selfContained[page]?.test(line))))
}

/** The reader's loop: an example that ships with skein, for one process or for a group. */
const loop = `import os, runpy, sys
sys.argv += ["tinyshakespeare.txt", "--steps", "1000000"]
runpy.run_path("group.py" if "LOCAL_RANK" in os.environ else "single.py")
`

/** Creates a folder with the reader's files. A YAML block whose first line names a file is one of them. */
function supply(folder: string, page: string): void {
  const text = textOf('README.md').repeat(10)
  const chats = `${JSON.stringify({ prompt: 'Who flies south?', completion: 'Geese do.' })}\n`.repeat(100)
  const files: Record<string, string> = {
    'my-texts/page.txt': text,
    'tinyshakespeare.txt': text,
    'gcide.txt': text,
    'stories.csv': `title,story\n${'Geese,The geese flew south.\n'.repeat(100)}`,
    'tickets.csv': `text,category\n${'My card is lost.,card\n'.repeat(100)}`,
    'test.csv': 'text,category\nMy card is gone.,card\n',
    'new.csv': 'text\nWhere is my card?\n',
    'questions.txt': 'Where is my card?\nMy card is gone.\n',
    ...(!/^skein example/m.test(textOf(page)) && { 'chats.jsonl': chats, 'test.jsonl': chats }),
    'train.py': loop,
    'single.py': textOf('peers/pytorch/train.py'),
    'group.py': textOf('peers/pytorch/train_group.py'),
    'model.py': textOf('peers/pytorch/model.py'),
  }
  for (const block of blocksIn(page, 'yaml')) {
    const name = /^# (\S+\.yaml)\n/.exec(block)?.[1]
    if (name !== undefined) files[name] = block
  }
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
}

describe('The commands of', () => {
  /** What stands in for each placeholder. A tiny model replaces the pretrained one, which takes minutes to train. */
  const real = {
    'hf://HuggingFaceTB/SmolLM2-135M-Instruct': join(shell.home, 'model'),
    // The machine's name does not resolve in the namespace.
    '--nproc-per-node 8': '--local-addr 127.0.0.1 --nproc-per-node 2',
    'runs/speedup/trials/TRIAL': '$(ls -d runs/speedup-quick/trials/*/ | head -n 1)',
    'skein1...': '',
    [relayPlaceholder]: '',
  }

  before(async () => {
    const train = `skein up solo ${few} ${nano} --set run.model.context=128`
    await succeeds(shell.start(`${train} && skein export runs/solo --out model`, shell.home))
  })

  async function pressCtrlC(): Promise<void> {
    for (const { code, stdout, stderr } of await shell.interrupt()) {
      // A relay exits with 0, and a revoked peer may be on its way out already.
      const isExpected = code === 130 || code === 0 || stderr.includes('it was revoked')
      assert.ok(isExpected, `exit code ${code}\n${stdout}\n${stderr}`)
    }
  }

  async function type(line: string, folder: string, { append = '', until }: Rule): Promise<void> {
    const rest = line.split(' && ').filter((part) => !installation.includes(part))
    if (line.includes('--internet')) rest.push(`${rest.pop()} ${await shell.startDht()}`)
    const typed = Object.entries(real).reduce((all, [from, to]) => all.replace(from, to), rest.join(' && '))
    if (until === undefined) return succeeds(shell.start(typed.replace(/ \| |$/, ` ${append}$&`), folder))
    // With `exec`, the exit code after Ctrl-C is that of skein, not of the shell.
    const shown = await shell.start(`exec ${typed} ${append}`, folder).shows(until)
    if (line.startsWith('skein relay')) real[relayPlaceholder] = relayAddress.exec(shown)?.[0] ?? ''
    else if (!line.includes('skein1...'))
      real['skein1...'] = /skein1\w+/.exec(shown)?.[0] ?? real['skein1...']
  }

  // The tutorial has a test of its own, with the real model.
  const manual = pages.filter((one) => one === 'README.md' || (one.startsWith('docs/') && one !== tutorial))
  for (const [position, page] of manual.entries())
    describe(page, () => {
      const [mine, friends] = ['mine', 'friends'].map((whose) => join(shell.home, page, whose))
      const folderOf = (line: string) =>
        line.startsWith('npm ') ? shell.clone : /^skein join|--ticket/.test(line) ? friends : mine
      before(() => {
        for (const folder of [mine, friends]) supply(folder, page)
      })
      after(pressCtrlC)

      for (const block of blocksToRun(page, manual.slice(0, position)))
        for (const [index, line] of block.entries()) {
          const rule = ruleFor(line)
          if (rule?.needs === undefined)
            it(line, async () => {
              // A run goes on for the blocks that look at it, until a block starts one of its own.
              if (
                index === 0 &&
                !line.startsWith('skein stop') &&
                block.some((one) => /^skein (up|peer|lab) /.test(one))
              )
                await pressCtrlC()
              await type(line, folderOf(line), rule ?? assert.fail('no rule covers this command'))
            })
        }
    })
})
