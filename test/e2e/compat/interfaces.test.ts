// A program that follows the manual keeps working, unless the changelog says what to change in it.

import assert from 'node:assert/strict'
import { packageVersion } from '../../../src/base/node/program-version.js'
import { PROTOCOL_VERSION } from '../../../src/protocol/wire/envelope.js'
import { PageServer, routes } from '../../../src/views/web/server.js'
import { pages, textOf } from '../docs/pages.js'
import {
  brokenPromises,
  currentInterfaces,
  storedInterfaces,
  unannounced,
  upgradeSteps,
} from './interfaces.js'

describe('The public interfaces', () => {
  const stored = new Set(storedInterfaces())
  let current: ReadonlySet<string>
  before(async () => {
    current = await currentInterfaces()
  })

  it('keep every promise in the stored list, or have an upgrade step', () => {
    assert.deepEqual(
      unannounced(brokenPromises(stored, current), upgradeSteps()),
      [],
      'programs rely on these: keep them, or name them in an upgrade step in CHANGELOG.md and run `npm run interfaces`',
    )
  })

  it('may lose what an upgrade step names, with everything below it', () => {
    const named = ['key run.old', 'key run.old.rate takes number', 'flag skein up --engine takes "gone"']
    const others = ['key run.older', 'key run.seed takes string', 'flag skein up --engine takes "cpu"']
    const steps = 'Delete `run.old`, whose seed is unused. The engine `gone` is now called cpu.'
    assert.deepEqual(unannounced([...named, ...others], steps), others)
  })

  it('may narrow the type of an output, but neither change nor widen it', () => {
    const line = (types: string) => `event applied.loss gives ${types}`
    const breaks = (types: string) =>
      brokenPromises([line('null | number')], new Set([line(types)])).length > 0
    assert.deepEqual(['number', 'null | string', 'nothing | null | number'].map(breaks), [false, true, true])
  })

  it('are all in the stored list', () => {
    const added = [...current].filter((name) => !stored.has(name))
    assert.deepEqual(added, [], 'these are new: run `npm run interfaces`')
  })

  it('include only routes that the server answers', async () => {
    const page = await PageServer.open({
      host: '127.0.0.1',
      port: 0,
      peers: async () => [],
      ask: async () => {},
    })
    try {
      for (const route of routes) {
        const { status, body } = await fetch(new URL(route, page.urls[0]))
        await body?.cancel()
        assert.notEqual(status, 404, route)
      }
    } finally {
      page.close()
    }
  })
})

describe("The package's version", () => {
  it('rises with the protocol version', () => {
    assert.match(packageVersion(), new RegExp(`^0\\.${PROTOCOL_VERSION}\\.\\d+$`))
  })

  it('is the same in the lock file, the Python package and the manual', () => {
    const versions = [
      JSON.parse(textOf('package-lock.json')).version,
      /^version = "(.*)"/m.exec(textOf('src/training/external/python/pyproject.toml'))?.[1],
      ...pages.flatMap((page) => textOf(page).match(/(?<=skein-)[\d.]+(?=\.tgz)/g) ?? []),
    ]
    assert.deepEqual([...new Set(versions)], [packageVersion()])
  })
})
