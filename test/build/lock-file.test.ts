// What a plain `npm ci` does follows from the lock file.
import assert from 'node:assert/strict'
import { textOf } from '../e2e/docs/pages.js'

describe('The lock file', () => {
  const packages: Record<string, { hasInstallScript?: true }> = JSON.parse(
    textOf('package-lock.json'),
  ).packages

  // That step downloads CUDA libraries from another host. The option that skips it makes npm 11 warn, and npm 10 ignores
  // `allowScripts`, but both run only the steps that the lock file announces.
  it("does not announce ONNX Runtime's install step", () => {
    assert.equal(
      packages['node_modules/onnxruntime-node'].hasInstallScript,
      undefined,
      'delete "hasInstallScript" from the entry node_modules/onnxruntime-node of package-lock.json',
    )
  })
})
