// A trainer that needs no Python, written from the protocol's page alone. Each step halves the distance of its
// parameters from 1. Its argument is JSON with its `Behaviour`.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

export interface Behaviour {
  readonly shape?: readonly number[]
  readonly protocol?: number
  readonly steps?: number
  /** Each step moves its parameters by up to this much instead, so that it never converges. */
  readonly drift?: number
  /** Its loop ends after so many steps. */
  readonly endsAfter?: number
  /** It dies in this step, unless the file `once` exists, which it creates then. */
  readonly diesAt?: number
  readonly once?: string
  readonly isSilent?: boolean
  /** Receives its parameters at the end, and the progress of each step. */
  readonly result?: string
}

const { shape = [2, 3], protocol = 1, steps, ...own }: Behaviour = JSON.parse(process.argv[2] ?? '{}')
const [host, port, secret] = (process.env.SKEIN_TRAINER ?? '').split(':')
const socket = connect({ host, port: Number(port), noDelay: true })
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const valuesIn = (file: string) => new Float32Array(new Uint8Array(readFileSync(file)).buffer)

let theta = new Float32Array(shape.reduce((all, extent) => all * extent))
const progress: number[] = []
socket.write(`${secret}\n`)
send({ protocol, ranks: 1, device: 'abacus', steps, tensors: [{ name: 'weight', shape }] })

for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.do === 'finish') {
    if (own.result !== undefined) writeFileSync(own.result, JSON.stringify({ theta: [...theta], progress }))
    console.log('10%\r100%\nsaved')
    break
  }
  if (request.do === 'load') theta = valuesIn(request.file)
  if (request.do === 'rebase') {
    const since = valuesIn(request.since)
    theta = valuesIn(request.file).map((start, i) => start + theta[i] - since[i])
  }
  if (request.do === 'write') writeFileSync(request.file, theta)
  if (request.do === 'subtract')
    writeFileSync(
      request.file,
      valuesIn(request.file).map((start, i) => start - theta[i]),
    )
  send(request.do === 'step' ? step(request.progress) : {})
}
socket.destroy()

function step(share: number): object {
  if (progress.length === own.endsAfter) return { ended: true }
  if (progress.push(share) === own.diesAt && !(own.once && existsSync(own.once))) {
    if (own.once) writeFileSync(own.once, '')
    console.error('Traceback\nRuntimeError: out of beads\nlast words')
    process.exit(1)
  }
  const loss = 2 - theta[0]
  theta = theta.map((value, i) =>
    own.drift === undefined ? (value + 1) / 2 : value + own.drift * Math.sin(i),
  )
  return own.isSilent ? {} : { loss, ...(progress.length === 3 && { validationLoss: 0.25 }) }
}
