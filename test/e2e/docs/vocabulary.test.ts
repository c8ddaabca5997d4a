// Checks that help, descriptions of keys, comments and test titles use the terms that users know from other trainers.
import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import type { Command } from 'commander'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { Io } from '../../../src/cli/io.js'
import { buildProgram } from '../../../src/cli/program.js'
import { keysPage } from './keys-page.js'
import { textOf } from './pages.js'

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

/** Comments also speak of forward passes and home routers, and use "passes" as a verb. */
const termsInCode = {
  ...terms,
  epoch: /\b((in|its|their|same) passes|pass(es)? over (the|its|their|each|a) (data|dataset|text|shard))\b/i,
  site: /\bhomes?\b(?! (router|network|connection|director))/i,
  generation: /\b(recovery epoch|(term|vote) (and|or) epoch|epoch (and|or) term)\b/i,
}

/** Outside of these folders, a home may be a user's directory or a household. */
const foldersWithSites = /^\w+\/(protocol|lab|views|peer\/(runtime|checkpoints|dataset))\//

const commentOrTitle = /(?<=^| )\/\/ .*|^ *\/\*[\s\S]*?\*\/|^ *(?:it|describe)\(\s*(['"`])(.*?)\1,/gm

/** The comments and test titles of a source file, without the marks that begin the lines of a comment. */
const proseOf = (source: string): string =>
  [...source.matchAll(commentOrTitle)]
    .map(([comment, , title]) => title ?? comment.replace(/^ *(\/\/|\*)/gm, ''))
    .join('\n')

/** Keys and values in backticks keep their names, so they are skipped. */
function paraphrasesIn(text: string, patterns: Record<string, RegExp> = terms): string[] {
  const prose = text.replace(/`[^`]*`/g, '').replace(/\s+/g, ' ')
  return Object.entries(patterns).flatMap(([term, pattern]) => {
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

  it('are used in comments and test titles', () => {
    const { site: _, ...withoutSite } = termsInCode
    const paths = globSync('{src,test}/**/*.{ts,tsx}', { cwd: fileURLToPath(packageRoot) })
    assert.ok(paths.includes('src/protocol/core/peer.ts'))
    const found = paths.flatMap((path) => {
      const patterns = foldersWithSites.test(path) ? termsInCode : withoutSite
      return paraphrasesIn(proseOf(textOf(path)), patterns).map((advice) => `${path}: ${advice}`)
    })
    assert.deepEqual(found, [])
  })

  it('are checked in every kind of comment and title, but not in code', () => {
    const isFlagged = (source: string) => paraphrasesIn(proseOf(source), termsInCode).length > 0
    for (const source of ['// a private\n// run', '/**\n * a private\n * run\n */', 'it(`has homes`, f)'])
      assert.ok(isFlagged(source), source)
    for (const source of ['const { home } = member', '// the key `home`', '// a home router'])
      assert.ok(!isFlagged(source), source)
  })
})
