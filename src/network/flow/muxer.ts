// The stream multiplexer. Only the window of a stream slows down its sender, so a busy receiver may still get
// a full window of data. libp2p resets a stream that has more unread data than its buffer allows, so the
// buffer is as large as the window.
import type { MessageStream, Stream, StreamMuxer, StreamMuxerFactory } from '@libp2p/interface'
import { yamux } from '@libp2p/yamux'

/** Bytes of one stream in flight or unread: 100 ms of a 300 Mbit/s line. */
const WINDOW_BYTES = 4 * 2 ** 20
/** The same for the vectors of members: 130 ms of a 1 Gbit/s line. */
const WIDE_BYTES = 16 * 2 ** 20

/** Yamux grows a window only on a long path. On a short one, it would cut the data into ever smaller frames. */
export const widen = (stream: Stream): Stream =>
  Object.assign(stream, {
    recvWindow: WIDE_BYTES,
    maxReadBufferLength: WIDE_BYTES,
  })

/** What yamux 8.0.16 has beyond libp2p's interface. */
interface Yamux extends StreamMuxer {
  /** Takes a frame with data as a list of byte arrays, and any other frame as one array. */
  send(frame: Parameters<MessageStream['send']>[0]): boolean
  onTransportClosed(): void
}

export const muxer = () => (): StreamMuxerFactory => {
  // A window grows no larger than the buffer. Yamux closes the connection if a frame exceeds the largest window.
  const streamOptions = { maxStreamWindowSize: WIDE_BYTES, maxReadBufferLength: WINDOW_BYTES }
  const factory: StreamMuxerFactory = yamux({ streamOptions })()
  const create = factory.createStreamMuxer.bind(factory)
  factory.createStreamMuxer = (connection) => guarded(create(connection) as Yamux, connection)
  return factory
}

/**
 * Yamux opens a stream in a microtask of its own, where a write to a closed connection would end the process. Only
 * the writer of data can be told of the failure, so other frames are dropped.
 */
function guarded(streams: Yamux, connection: MessageStream): Yamux {
  const send = streams.send.bind(streams)
  streams.send = (frame) => {
    try {
      return send(frame)
    } catch (error) {
      if (frame instanceof Uint8Array) return true
      throw error
    }
  }
  // Yamux only listens for the end, which is past if the other side hung up right after the handshake.
  if (connection.status !== 'open') streams.onTransportClosed()
  return streams
}
