// Ports on loopback at which a dial does not end as usual.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export interface Port {
  /** Without a peer id. */
  readonly address: string
  /** Resolves once it has been dialed. */
  readonly dialed: Promise<unknown>
  /** Ends its connections. New ones are still accepted. */
  hangUp(): void
  close(): void
}

const open = new Set<Port>()

async function portThat(handles: (socket: Socket) => void): Promise<Port> {
  const sockets: Socket[] = []
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}))
    handles(socket)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const port: Port = {
    address: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`,
    dialed: once(server, 'connection'),
    hangUp() {
      for (const socket of sockets.splice(0)) socket.destroy()
    },
    close() {
      server.close()
      port.hangUp()
    },
  }
  open.add(port)
  return port
}

/** Never answers, like a router that drops what it does not expect. */
export const silentPort = (): Promise<Port> => portThat((socket) => socket.resume())

/** Forwards to the port of an address on loopback. */
export const portTo = (address: string): Promise<Port> =>
  portThat((socket) => {
    const onward = connect(Number(/\/tcp\/(\d+)/.exec(address)?.[1]), '127.0.0.1').on('error', () => {})
    socket.on('close', () => onward.destroy())
    socket.pipe(onward).pipe(socket)
  })

export function closePorts(): void {
  for (const port of open) port.close()
  open.clear()
}
