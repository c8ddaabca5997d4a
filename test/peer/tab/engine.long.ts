// The engine of a tab in a real browser, compared with Node's. Skipped if there is no browser.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Browser, Page } from 'playwright-core'
import { inMemory } from '../../../src/lab/simulator/task.js'
import type { Adapted, Round, RoundResult } from '../../../src/protocol/ports/trainer.js'
import type { BaseBits } from '../../../src/protocol/swarmfile/adapter-schema.js'
import type { ModelChoice } from '../../../src/protocol/swarmfile/model-schema.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { BLOCK } from '../../../src/training/model/adapters/base-layout.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { sizesOf } from '../../../src/training/model/pretrained/config.js'
import { PageServer } from '../../../src/views/web/server.js'
import { withOwnCache } from '../../support/own-cache.js'
import { tinySetup } from '../../training/engine/setup.js'
import { relativeDifference } from '../../training/model/backend.js'
import { tinyFamilies } from '../../training/model/tiny-families.js'
import { withAdapters } from '../../training/model/with-adapters.js'
import { openBrowser } from '../../views/web/browsers.js'

interface Given {
  readonly setup: object & { readonly tokens: { readonly train: number[]; readonly heldOut: number[] } }
  readonly round: Omit<Round, 'theta'> & { readonly theta: number[] }
}
interface Port {
  onmessage: (event: { readonly data: Answered }) => void
  postMessage(message: object, transfer?: object[]): void
}
interface Answered {
  readonly error?: { readonly message: string }
  readonly result?: RoundResult
}

/** Runs in the page, so it cannot use anything defined outside. */
function trainInTab({ setup, round }: Given): Promise<{ moment: number[]; meanLoss: number }> {
  const { train, heldOut, ...rest } = setup.tokens
  const tokens = { ...rest, train: Uint16Array.from(train), heldOut: Uint16Array.from(heldOut) }
  const Worker = Reflect.get(globalThis, 'Worker') as new (path: string, options: object) => Port
  const { port1: thread, port2 } = new MessageChannel() as unknown as Record<'port1' | 'port2', Port>
  new Worker('thread.js', { type: 'module' }).postMessage(port2, [port2])
  return new Promise((resolve, reject) => {
    thread.onmessage = ({ data: { error, result } }) => {
      if (error) reject(new Error(error.message))
      else if (result) resolve({ moment: [...(result.inner.m as Float32Array)], meanLoss: result.meanLoss })
    }
    thread.postMessage({ workerData: { setup: { ...setup, tokens }, aborted: new Int32Array(2) } })
    thread.postMessage({ method: 'train', args: [{ ...round, theta: Float32Array.from(round.theta) }, 1] })
  })
}

/** The URL of a file's copy in the page. */
const blobIn = (page: Page, path: string): Promise<string> =>
  page.evaluate((bytes) => URL.createObjectURL(new Blob([Uint8Array.from(bytes)])), [...readFileSync(path)])

/** Narrower matrices would stay in 16 bits. */
const blockWide = { width: BLOCK }

/** Adapters for the Llama of the tiny setup. */
async function adaptersOver(baseBits: BaseBits, family: Partial<ModelChoice> = {}): Promise<Adapted> {
  const { model: sizes, tokens } = tinySetup()
  const { model, adapter } = await withAdapters(
    llama(resolveLlama({ ...sizes, ...blockWide, ...family }, tokens.vocabulary)),
    { baseBits },
  )
  assert.ok(model.base!.tensors.some(({ bits }) => bits === baseBits))
  return { adapter, base: model.base!.path }
}

describe('The engine of a tab', () => {
  withOwnCache()
  let browser: Browser
  let server: PageServer

  before(async function () {
    browser = await openBrowser(this, ['--host-resolver-rules=MAP friend.test 127.0.0.1'])
    server = await PageServer.open({ host: '127.0.0.1', port: 0, peers: async () => [], ask: async () => {} })
  })
  after(async () => {
    await browser?.close()
    server?.close()
  })

  /** Compares the first round of an engine in a page with one in Node. */
  async function trainsAsNode(
    page: Page,
    host: string,
    engine: string,
    kind: 'gpt' | 'llama' = 'gpt',
    method: 'adamw' | 'muon' = 'adamw',
    adapted?: Adapted,
    family: Partial<ModelChoice> = {},
  ): Promise<void> {
    const usual = tinySetup({ engine, adapted })
    const setup = {
      ...usual,
      model: { ...usual.model, kind, ...(adapted && blockWide), ...family },
      inner: { ...usual.inner, method },
    }
    const own = await openTrainer({ ...setup, engine: 'onnx-cpu' }, () => {})
    const theta = await own.initial()
    const round = { theta, shard: 0, position: 0, steps: 5 }
    const expected = await own.train(round, () => {})
    const url = new URL(server.linksFor('')[0])
    url.hostname = host
    await page.goto(url.href, { timeout: 60_000 })
    const { train, heldOut, ...rest } = setup.tokens
    const tokens = { train: [...(train as Uint16Array)], heldOut: [...(heldOut as Uint16Array)], ...rest }
    const inPage = adapted && { ...adapted, base: await blobIn(page, adapted.base) }
    const given = { setup: { ...setup, tokens, adapted: inPage }, round: { ...round, theta: [...theta] } }
    const { moment, meanLoss } = await page.evaluate(trainInTab, given)
    await page.close()
    assert.ok(Math.abs(meanLoss - expected.meanLoss) < 1e-5)
    assert.ok(relativeDifference(Float32Array.from(moment), inMemory(expected.inner.m)) < 1e-4)
    await own.close()
  }

  it('gets the same results as Node, and without a GPU downloads only the smaller runtime', async () => {
    const page = await browser.newPage()
    const asked: string[] = []
    page.on('request', (request) => asked.push(request.url()))
    await trainsAsNode(page, '127.0.0.1', 'auto')
    assert.deepEqual(asked.join().match(/[\w.-]+\.wasm\b(?!\.)/g), ['ort-wasm-simd-threaded.wasm'])
  })

  it('gets them for a Llama, too', async () =>
    trainsAsNode(await browser.newPage(), '127.0.0.1', 'auto', 'llama'))

  it('gets them with Muon, too', async () =>
    trainsAsNode(await browser.newPage(), '127.0.0.1', 'auto', 'llama', 'muon'))

  it('gets them for adapters with Muon, which whitens their inputs', async () =>
    trainsAsNode(await browser.newPage(), '127.0.0.1', 'auto', 'llama', 'muon', await adaptersOver(16)))

  // Pages loaded from another machine get neither threads nor the GPU.
  it('gets them with a page from another machine, too', async () =>
    trainsAsNode(await browser.newPage(), 'friend.test', 'auto'))

  // Together they have every operation of the families.
  for (const name of ['Gemma 3', 'Qwen3.5'])
    it(`gets them for adapters of a ${name}`, async () => {
      const { context: _, preset: __, ...family } = sizesOf(tinyFamilies[name], 'config.json').choice
      const adapted = await adaptersOver(16, family)
      await trainsAsNode(await browser.newPage(), '127.0.0.1', 'auto', 'llama', 'adamw', adapted, family)
    })

  // Only the first host gets shared memory.
  for (const host of ['127.0.0.1', 'friend.test'])
    for (const bits of [16, 8, 4] as const)
      it(`gets them for adapters over a base in ${bits} bits, with a page from ${host}`, async () =>
        trainsAsNode(await browser.newPage(), host, 'auto', 'llama', 'adamw', await adaptersOver(bits)))

  describe('on a GPU, which is emulated here', () => {
    let withGpu: Browser
    before(async function () {
      const emulated = [
        '--enable-unsafe-webgpu',
        '--use-webgpu-adapter=swiftshader',
        '--enable-features=Vulkan',
      ]
      withGpu = await openBrowser(this, emulated)
    })
    after(() => withGpu?.close())

    it('gets them, too', async () => {
      await trainsAsNode(await withGpu.newPage(), '127.0.0.1', 'onnx-webgpu', 'gpt')
      await trainsAsNode(await withGpu.newPage(), '127.0.0.1', 'onnx-webgpu', 'llama', 'muon')
    })

    // With a GPU, the processor too is used through the larger build of the runtime.
    for (const bits of [16, 8, 4] as const)
      it(`gets them on the processor for adapters over a base in ${bits} bits`, async () =>
        trainsAsNode(
          await withGpu.newPage(),
          '127.0.0.1',
          'onnx-wasm',
          'llama',
          'adamw',
          await adaptersOver(bits),
        ))

    it('gets them for a Llama with AdamW', async () =>
      trainsAsNode(await withGpu.newPage(), '127.0.0.1', 'onnx-webgpu', 'llama'))

    for (const bits of [16, 8, 4] as const)
      it(`gets them for adapters over a base in ${bits} bits`, async () => {
        const adapted = await adaptersOver(bits)
        await trainsAsNode(await withGpu.newPage(), '127.0.0.1', 'onnx-webgpu', 'llama', 'adamw', adapted)
      })
  })
})
