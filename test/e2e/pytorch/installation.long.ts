// The check at the end of `skein install torch`, with a real PyTorch.
import assert from 'node:assert/strict'
import { checked, tested } from '../../../src/cli/install/install-torch.js'
import { python } from './environment.js'

describe('The Python of these tests', () => {
  it('passes the check of an installation, with a PyTorch that skein would install', () => {
    const [version, from, before] = [
      checked(python, process.env).version,
      tested.torch.from,
      tested.torch.before,
    ].map((one) => Number(/^2\.(\d+)/.exec(one)?.[1]))
    assert.ok(version >= from && version < before)
  })
})
