// Entry point of the thread that runs the tab's peer. It takes orders from the page and reports back.

import { sha256 } from '../../../base/node/sha256.js'
import { generateIdentity } from '../../../network/identity.js'
import { runIdOf } from '../../../protocol/swarmfile/genesis.js'
import { isOfLanguage } from '../../../training/model/config.js'
import { templateOfRun } from '../../checkpoints/checkpoint-metadata.js'
import { Reporter } from '../../reporter.js'
import { reasonOf } from '../../runtime/reason.js'
import { hasGpu } from '../engine/has-gpu.js'
import type { TabCommand, TabEvent } from '../messages.js'
import type { RtcOpenRequest } from '../rtc-messages.js'
import { peerConnections } from '../stand-ins/webrtc.js'
import { setShare } from '../stand-ins/workers.js'
import { bytesToLoad, type FoundRun, findRun, modelIn } from './find-run.js'
import { isKept } from './tab-base.js'
import { prepareTab, TabPeer } from './tab-peer.js'

/** Download size of ONNX Runtime, which is twice as large with GPU support. */
const engineBytes = hasGpu().then((has) => (has ? 7.2e6 : 3.8e6))

const tell = (told: TabEvent): void => postMessage(told)
globalThis.RTCPeerConnection = peerConnections((line) =>
  postMessage({ is: 'line', line } satisfies RtcOpenRequest, { transfer: [line] }),
)
const reporterOf = (name: string) => new Reporter(name, [(record) => tell({ is: 'record', record })])
let reporter = reporterOf('browser')
/** Returns the run that was found, with this tab admitted to it. */
let enter: (() => Promise<FoundRun>) | null = null
let peer: TabPeer | null = null
let isPaused = false

async function carryOut(order: TabCommand): Promise<void> {
  switch (order.do) {
    case 'find':
      return find(order.ticket, order.identity ?? (await generateIdentity()))
    case 'train':
      return enter === null ? undefined : train(await enter(), order.name)
    case 'stop':
      return peer?.stop()
    case 'take':
      isPaused = order.isPaused
      peer?.pause(isPaused)
      return setShare(order.share)
    case 'write':
      return peer === null ? undefined : write(peer, order.prompt)
    case 'save':
      for (const file of peer?.model.files() ?? []) tell({ is: 'file', ...file })
      return
  }
}

async function find(ticket: string, identity: Uint8Array): Promise<void> {
  const connect = (isLooking: boolean) =>
    findRun(ticket, identity, { report: (report) => reporter.report(report) }, isLooking, () =>
      tell({ is: 'superseded' }),
    )
  const found = await connect(true)
  enter = async () => (found.membership?.isVisitor ? found.mesh.close().then(() => connect(false)) : found)
  const { genesis } = found
  const { name, frozen } = genesis
  const base = frozen === undefined ? null : { bytes: frozen.bytes, isKept: await isKept(frozen) }
  const bytes = bytesToLoad(genesis) + (await engineBytes) + (base === null || base.isKept ? 0 : base.bytes)
  const run = runIdOf(genesis, sha256)
  const { layout } = modelIn(genesis)
  const writes = isOfLanguage(genesis.run.model)
  const answers = templateOfRun(genesis, null) !== undefined
  tell({ is: 'found', run: { name, run, parameters: layout.size, base, writes, answers, bytes, identity } })
}

async function train(run: FoundRun, name: string): Promise<void> {
  reporter = reporterOf(name)
  peer = new TabPeer(await prepareTab(run, name, reporter))
  const ending = peer.train(tell)
  peer.pause(isPaused)
  const { outcome, reason } = await ending
  tell({ is: 'ended', outcome, reason })
}

/** A failure to write must not stop the training. */
async function write({ model }: TabPeer, prompt: string): Promise<void> {
  let text = ''
  const show = (written: string) => {
    text = written
    tell({ is: 'text', text, isWhole: false })
  }
  const failure = await model.write(prompt, show).then(() => undefined, reasonOf)
  tell({ is: 'text', text, isWhole: true, failure })
}

addEventListener('message', ({ data }: MessageEvent<TabCommand>) => {
  carryOut(data).catch((error) => tell({ is: 'failed', why: reasonOf(error) }))
})
