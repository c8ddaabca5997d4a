// Encodes curves as a TensorBoard event file: TFRecord frames around the messages of TensorFlow's event.proto.

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { crc32c } from '../../base/crc.js'
import { type CurvePoint, type Curves, metricNames } from './curves.js'

const fields = {
  event: { wallTime: 1, step: 2, fileVersion: 3, summary: 5 },
  summary: { value: 1 },
  value: { tag: 1, simpleValue: 2 },
}

/** An event has only one step, so each metric is written twice: by steps and by tokens. Both have the time. */
export function eventFile({ beganAt, points }: Curves): readonly Uint8Array[] {
  const eventAt = (seconds: number) =>
    new BinaryWriter().tag(fields.event.wallTime, WireType.Bit64).double(beganAt / 1000 + seconds)
  const header = eventAt(0).tag(fields.event.fileVersion, WireType.LengthDelimited).string('brain.Event:2')
  const events = points.flatMap((point) =>
    Object.entries({ by_steps: point.updates, by_tokens: point.tokens }).map(([axis, step]) => {
      const event = eventAt(point.seconds)
      event.tag(fields.event.step, WireType.Varint).int64(Math.round(step))
      return event.tag(fields.event.summary, WireType.LengthDelimited).bytes(summaryOf(point, axis))
    }),
  )
  return [header, ...events].map((event) => framed(event.finish()))
}

function summaryOf(point: CurvePoint, axis: string): Uint8Array {
  const summary = new BinaryWriter()
  for (const name of metricNames) {
    const value = point[name]
    if (value === undefined) continue
    summary.tag(fields.summary.value, WireType.LengthDelimited).fork()
    summary.tag(fields.value.tag, WireType.LengthDelimited).string(`${name}/${axis}`)
    summary.tag(fields.value.simpleValue, WireType.Bit32).float(Math.fround(value)).join()
  }
  return summary.finish()
}

function framed(message: Uint8Array): Uint8Array {
  const length = new BinaryWriter().fixed64(message.length).finish()
  return new BinaryWriter()
    .raw(length)
    .fixed32(maskedCrc(length))
    .raw(message)
    .fixed32(maskedCrc(message))
    .finish()
}

function maskedCrc(bytes: Uint8Array): number {
  const crc = crc32c(bytes)
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}
