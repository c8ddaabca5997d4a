// Leads from a word that is not a command, as in `skein finetune`, to the command line that the user means.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { isHubReference } from '../../data/hub/reference.js'
import { readSwarmText, readyMadePath } from '../../peer/options/swarm-source.js'
import { commandLine, exampleModel } from '../command-line.js'

/** The names that other trainers have for skein's options. */
const synonyms = new Map([
  ['--model', '--from'],
  ['--data', '--corpus'],
  ['--dataset', '--corpus'],
])

/**
 * Suggests the command that the user means. If that is unclear, it returns, and commander suggests a similar name.
 *
 * @throws UserError whose remedy has the right command lines, with the user's arguments
 */
export function suggestCommand(program: Command, word: string, args: readonly string[]): void {
  const meant = meantLines(program, word, args)
  if (meant.length === 0) return
  const help = args.find((arg) => arg === '-h' || arg === '--help')
  const lines = help === undefined ? meant : [[meant.at(-1)![0], help]]
  const remedy = ['run this instead:', ...lines.map((line) => commandLine(line))].join('\n  ')
  throw new UserError('usage', `unknown command '${word}'`, remedy)
}

function meantLines(program: Command, word: string, args: readonly string[]): string[][] {
  const parsedFor = (name: string) => parse(program.commands.find((one) => one.name() === name)!, args)
  if (['finetune', 'fine-tune', 'train'].includes(word))
    return trainingLines(word !== 'train', parsedFor('up'))
  if (word === 'chat') {
    const [first = ''] = parsedFor('sample').operands
    const hasModel = existsSync(first) || /^\S*[\\/]\S*$/.test(first)
    return [
      ['sample', ...(hasModel ? [] : ['runs/finetune']), '--chat', ...args.filter((arg) => arg !== '--chat')],
    ]
  }
  if (!isSwarmFile(word)) return []
  const isExperiment = /^sweep:/m.test(readSwarmText(word)) && !args.includes('--row')
  return [[isExperiment ? 'lab' : 'up', word, ...args]]
}

/** Builds the commands that start training. A fine-tune without a model or dataset gets that of the tutorial. */
function trainingLines(isFineTune: boolean, { operands, options }: Arguments): string[][] {
  const named = operands.find(isSwarmFile)
  const added: string[] = []
  const has = (flag: string) => [...added, ...options].includes(flag)
  for (const operand of operands.filter((one) => one !== named)) {
    const isModel = isHubReference(operand)
      ? isFineTune
      : ['config.json', 'genesis.json'].some((file) => existsSync(join(operand, file)))
    added.push(isModel && !has('--from') ? '--from' : '--corpus', operand)
  }
  if (has('--resume') && has('--out')) return [['up', ...added, ...options]]
  const file = named ?? (!has('--') && (isFineTune || has('--from')) ? 'finetune' : 'solo')
  const lacks = (flag: string) => file === 'finetune' && !has('--resume') && !has(flag)
  const needsExample = lacks('--corpus') && !existsSync('chats.jsonl')
  if (lacks('--from')) added.unshift('--from', exampleModel)
  if (lacks('--corpus')) added.push('--corpus', 'chats.jsonl')
  return [...(needsExample ? [['example']] : []), ['up', file, ...added, ...options]]
}

const isSwarmFile = (word: string): boolean =>
  readyMadePath(word) !== null || (/\.ya?ml$/.test(word) && existsSync(word))

interface Arguments {
  readonly operands: string[]
  /** The options with their values, followed by `--` and the user's program if there is one. */
  readonly options: string[]
}

/** An option that the command does not have is assumed to take a value. */
function parse(command: Command, args: readonly string[]): Arguments {
  const known = [...command.options, ...command.parent!.options]
  const { operands, options }: Arguments = { operands: [], options: [] }
  const rest = [...args]
  while (rest.length > 0 && rest[0] !== '--') {
    const arg = rest.shift()!
    if (arg.startsWith('-')) {
      const [flag, ...value] = arg.split(/=(.*)/, 2)
      const isComplete = value.length > 0 || known.find(({ long }) => long === flag)?.isBoolean()
      options.push(synonyms.get(flag) ?? flag, ...(isComplete ? value : rest.splice(0, 1)))
    } else operands.push(arg)
  }
  return { operands, options: [...options, ...rest] }
}
