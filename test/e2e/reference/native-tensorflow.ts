// Native TensorFlow for tests: the one that SKEIN_TENSORFLOW names, or else one installed with the command for users.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'

const folder = fileURLToPath(new URL('.tensorflow/', packageRoot))
const script = fileURLToPath(new URL('src/training/engine/tensorflow/install.sh', packageRoot))
/** The script that created the folder. */
const note = join(folder, 'installed-by')

/** Why it is missing; null if SKEIN_TENSORFLOW points to it. */
export const missingTensorflow = process.env.SKEIN_TENSORFLOW === undefined ? whyNoNativeTensorflow() : null

/** @throws Error if the installation fails */
function whyNoNativeTensorflow(): string | null {
  if (process.platform !== 'linux') return 'it is made on Linux alone'
  const made = existsSync(note) && readFileSync(note, 'utf8') === readFileSync(script, 'utf8')
  const failure = made ? null : install()
  if (failure === null) process.env.SKEIN_TENSORFLOW = folder
  return failure
}

function install(): string | null {
  console.log('    installing TensorFlow in .tensorflow, once: a minute')
  const { status, stdout, stderr } = spawnSync('sh', [script, folder], {
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  if (status === 0) {
    writeFileSync(note, readFileSync(script))
    return null
  }
  const [needed] = /^\S+ has no pip/m.exec(stderr) ?? []
  if (needed !== undefined) return needed
  if (/connection broken|Max retries exceeded|ENOTFOUND|ECONNREFUSED|EAI_AGAIN/i.test(stderr))
    return 'the registries are out of reach'
  throw new Error(`${script} failed:\n${stdout}${stderr}`)
}
