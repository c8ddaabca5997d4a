// Checks that the help and the descriptions of keys use the terms that users know from other trainers.
import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import type { Command } from 'commander'
import { Io } from '../../../src/cli/io.js'
import { buildProgram } from '../../../src/cli/program.js'
import { keysPage } from './keys-page.js'

/** Each usual term, with the paraphrases that it replaces. */
const terms = {
  dataset: /\b(data sets?|own text|text (to train on|of its own))\b/i,
  epoch: /\b(passes|pass over)\b/i,
  site: /\bhomes?\b/i,
  'federated run': /\bprivate runs?\b/i,
  'slow link': /\b(thin|slow(est)?) lines?\b/i,
  speedup: /\b(times|much) sooner\b/i,
  overfitting: /\bby heart\b/i,
  'validation set or loss': /\bheld-out (text|part|loss)\b/i,
  'without a leader': /\btrain\w* apart\b/i,
  revoke: /\bshuts? (\w+ ){0,2}out\b/i,
  'activation checkpointing': /\bcomputed twice\b/i,
}

/** Keys and values in backticks keep their names, so they are skipped. */
function paraphrasesIn(text: string): string[] {
  const prose = text.replace(/`[^`]*`/g, '').replace(/\s+/g, ' ')
  return Object.entries(terms).flatMap(([term, pattern]) => {
    const found = pattern.exec(prose)
    return found === null ? [] : [`write "${term}" instead of "${found[0]}"`]
  })
}

/** The help of a command and of all its subcommands, including the examples at the end. */
function fullHelp(command: Command): string {
  const parts: string[] = []
  command.configureOutput({ writeOut: (text) => parts.push(text) }).outputHelp()
  return [...parts, ...command.commands.map(fullHelp)].join('\n')
}

describe('The usual terms of the field', () => {
  it('are used in the help of every command', async () => {
    const silent = new PassThrough() as unknown as NodeJS.WriteStream
    const nothing = () => Promise.reject(new Error('this test starts nothing'))
    const context = { io: new Io(silent, silent, {}), script: '', loadPeer: nothing, loadTrial: nothing }
    const help = fullHelp(await buildProgram(['help'], context, () => {}))
    assert.match(help, /Usage: skein bench peers/)
    assert.deepEqual(paraphrasesIn(help), [])
  })

  it('are used in the description of every key', () => {
    assert.deepEqual(paraphrasesIn(keysPage()), [])
  })
})
