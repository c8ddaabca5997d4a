// Words that users take for commands, such as `finetune`, lead to the right command line.
import assert from 'node:assert/strict'
import { exampleModel } from '../../src/cli/command-line.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

describe('A word that is not a command', () => {
  const place = new Workplace()
  before(() => place.swarm(['one']))
  after(() => place.remove())
  const usual = `up finetune --from ${exampleModel} --corpus`
  const cases = {
    finetune: ['example', `${usual} chats.jsonl`],
    'finetune --from m --corpus c --for 1h': ['up finetune --from m --corpus c --for 1h'],
    'fine-tune --web mine.csv': [`${usual} mine.csv --web`],
    'finetune hf://a/model hf://a/data': ['up finetune --from hf://a/model --corpus hf://a/data'],
    'finetune --model=m --dataset c': ['up finetune --from m --corpus c'],
    'finetune --resume': ['up finetune --resume'],
    'finetune -h': ['up -h'],
    'help finetune': ['up --help'],
    'train books': ['up solo --corpus books'],
    'train trio --verbose': ['up trio --verbose'],
    'train --from m --corpus c': ['up finetune --from m --corpus c'],
    'train --resume --out runs/trio': ['up --resume --out runs/trio'],
    'train -- python train.py --model m': ['up solo -- python train.py --model m'],
    chat: ['sample runs/finetune --chat'],
    'chat Hello': ['sample runs/finetune --chat Hello'],
    'chat runs/mine --seed 2': ['sample --chat runs/mine --seed 2'],
    'trio --web': ['up trio --web'],
    'fake.yaml': ['up fake.yaml'],
    'heterogeneity --quick': ['lab heterogeneity --quick'],
  }

  for (const [typed, meant] of Object.entries(cases))
    it(`leads from "${typed}" to "${meant.at(-1)}"`, async () => {
      const { code, stderr } = await answer(typed.split(' '), { folder: place.folder })
      assert.equal(code, 2)
      assert.deepEqual(stderr.match(/(?<=^ {2}node (?:'.*'|[^' ]+) ).*/gm), meant)
    })
})
