// `skein example [NAME]`: copies one of the package's small datasets, with its test questions, to the current folder.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { Argument, type Command } from 'commander'
import { packageRoot } from '../../base/node/package-root.js'
import { UserError } from '../../base/user-error.js'
import { usualMode, writeFileAtomically } from '../../peer/store/atomic.js'
import { commandLine, exampleModel } from '../command-line.js'
import type { CommandContext } from '../context.js'

/** What the conversations in each folder of peers/data are about. */
const topics = {
  lodge: '20 facts about a fictional guest house',
  club: '60 facts about the boats of a fictional rowing club',
}

export function addExample(program: Command, { io }: CommandContext): void {
  program
    .command('example')
    .addArgument(new Argument('[name]', 'the dataset').choices(Object.keys(topics)).default('lodge'))
    .summary('writes a small dataset for a first fine-tune')
    .description(
      `Writes chats.jsonl, to fine-tune on, and test.jsonl, with other questions about the same facts, to the current folder. It never overwrites a file. The dataset lodge has ${topics.lodge}. The dataset club is harder and takes longer; it has ${topics.club}.`,
    )
    .addHelpText('after', '\nExamples:\n  skein example\n  skein example club')
    .action(async (name: keyof typeof topics) => {
      const files = ['chats.jsonl', 'test.jsonl'].map((path) => ({
        path,
        content: readFileSync(new URL(`peers/data/${name}/${path}`, packageRoot)),
      }))
      const taken = files.find(({ path, content }) => existsSync(path) && !holds(path, content))
      if (taken !== undefined)
        throw new UserError(
          'storage',
          `${taken.path} already exists and is not this example, so nothing was written`,
          'rename it, or run this command in an empty folder',
        )
      for (const { path, content } of files) await writeFileAtomically(path, [content], usualMode)
      const [chats, questions] = files.map(({ content }) => content.toString().trimEnd().split('\n').length)
      io.stdout.write(`chats.jsonl  ${chats} conversations with ${topics[name]}
test.jsonl   ${questions} other questions about the same facts

next: ${commandLine(['up', 'finetune', '--from', exampleModel, '--corpus', 'chats.jsonl'])}
`)
    })
}

const holds = (path: string, content: Buffer): boolean =>
  statSync(path).size === content.length && readFileSync(path).equals(content)
