// Downloads a published model for a test, and tells a hub that cannot be reached from a fault of skein.
import assert from 'node:assert/strict'
import { EnvHttpProxyAgent, fetch } from 'undici'
import { realMain, run } from '../../cli/processes.js'

/**
 * Why the hub cannot be reached; null if it answers, even with a refusal. It is asked without skein's code, which may be
 * what has failed.
 */
export async function whyNoHub(
  model: string,
  endpoint = process.env.HF_ENDPOINT || 'https://huggingface.co',
): Promise<string | null> {
  const url = new URL(`${endpoint.replace(/\/$/, '')}/${model}/resolve/main/config.json`)
  const dispatcher = new EnvHttpProxyAgent()
  try {
    const { status } = await fetch(url, { method: 'HEAD', dispatcher })
    return status === 429 || status >= 500 ? `${url.host} answers with status ${status}` : null
  } catch (error) {
    return `${url.host} does not answer (${(error as Error).cause ?? error})`
  } finally {
    await dispatcher.destroy()
  }
}

/** Exports the model OWNER/NAME to `folder`/NAME, which also puts it in the cache. */
export async function downloadOrSkip(test: Mocha.Context, model: string, folder: string): Promise<void> {
  const { code, stderr } = await run(realMain, ['export', `hf://${model}`], folder)
  if (code === 0) return
  const reason = (await whyNoHub(model)) ?? assert.fail(`the hub answers, but the export failed:\n${stderr}`)
  console.log(`    skipped: ${reason}`)
  test.skip()
}
