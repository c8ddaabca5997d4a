// Commands that neither train nor connect must not load the engine or the network.
import assert from 'node:assert/strict'
import { pathToFileURL } from 'node:url'
import { run, script, Workplace } from './processes.js'

/** The unbundled program, in which every module is a file. */
const unbundled = script('../../src/cli/main.js')

describe('A command that needs neither network nor engine', () => {
  const place = new Workplace()
  after(() => place.remove())
  const loadedBy = async (...args: string[]) => {
    const hooks = pathToFileURL(script('./fixtures/log-modules.js')).href
    const { stderr } = await run(unbundled, args, place.folder, { NODE_OPTIONS: `--import=${hooks}` })
    return [...stderr.matchAll(/^loads (.*)$/gm)].map(([, url]) => url)
  }
  const heavy =
    /\/(libp2p|@libp2p|@chainsafe|@tensorflow|onnxruntime-node|log-update)\/|\/src\/(network|lab\/simulator)\//

  for (const args of [['--help'], ['status', 'nowhere'], ['up', 'x.yaml']])
    it(`runs ${args.join(' ')} without loading them`, async () => {
      const loaded = await loadedBy(...args)
      assert.ok(
        loaded.some((url) => url.endsWith('/src/cli/program.js')),
        'the loaded modules are told',
      )
      // Help needs all commands, but a given command does not load the others.
      assert.equal(
        loaded.some((url) => url.endsWith('/src/cli/commands/storm.js')),
        args[0] === '--help',
      )
      assert.deepEqual(
        loaded.filter((url) => heavy.test(url)),
        [],
      )
    })
})
