import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { nodeVersionProblem } from '../../src/cli/node-version.js'

describe('An older Node', () => {
  it('is rejected with the version needed, before loading anything that it does not support', () => {
    for (const version of ['18.20.8', '25.9.0']) {
      assert.match(
        nodeVersionProblem(version) ?? '',
        new RegExp(`this is Node.js ${version}, and skein needs 26`),
      )
      assert.match(nodeVersionProblem(version) ?? '', /what to do: install a newer version/)
    }
    for (const version of ['26.0.0', '100.1.0']) assert.equal(nodeVersionProblem(version), null)
  })

  it('is excluded by package.json too', () => {
    const { engines } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'))
    assert.equal(engines.node, '>=26')
  })
})
