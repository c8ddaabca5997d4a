// The messages of shared steps between two real meshes.
import assert from 'node:assert/strict'
import { STEPS_PROTOCOL } from '../../../src/network/direct/steps.js'
import { encode } from '../../../src/protocol/wire/codec.js'
import { maxPieceValues, type StepMessage } from '../../../src/protocol/wire/shared-steps.js'
import { join, payloadOf, startPeer } from '../peers.js'
import { closeAll, framed, startRaw } from '../raw.js'

const team = 'a1' as StepMessage['team']
const mean = (piece: number, values: Uint8Array): StepMessage => ({
  type: 'mean',
  team,
  step: 1,
  piece,
  values,
})

describe('The messages of shared steps', () => {
  afterEach(closeAll)

  it('arrive whole and in order, whatever their size', async () => {
    const [near, far] = await Promise.all([startPeer(), startPeer()])
    await join(near, far)
    const sent: StepMessage[] = [
      { type: 'ready', team },
      ...[2 * maxPieceValues, 0, 2, 2 * maxPieceValues].map((bytes, i) => mean(i, payloadOf(bytes, i))),
      { type: 'leave', team, step: 1 },
    ]
    const heard: StepMessage[] = []
    await new Promise<void>((resolve) => {
      far.mesh.steps.listen((_, message) => {
        heard.push('values' in message ? { ...message, values: new Uint8Array(message.values) } : message)
        if (message.type === 'leave') resolve()
      })
      for (const message of sent) near.mesh.steps.send(far.mesh.self, message)
    })
    assert.deepEqual(heard, sent)
  })

  it('are refused if the values of a piece do not follow', async () => {
    const [peer, raw] = await Promise.all([startPeer(), startRaw()])
    const stream = await raw.open(peer, STEPS_PROTOCOL)
    stream.send(framed(encode(mean(0, new Uint8Array()))))
    await stream.close()
    assert.match((await peer.heard('refused')).reason, /the values of a piece are missing/)
  })
})
