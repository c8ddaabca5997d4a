// Encodes TensorBoard's event files: TFRecord frames around the messages of TensorFlow's event.proto.

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { crc32c } from '../../base/crc.js'
import type { Change } from '../../protocol/swarmfile/genesis.js'

const fields = {
  event: { wallTime: 1, step: 2, fileVersion: 3, summary: 5 },
  summary: { value: 1 },
  value: { tag: 1, simpleValue: 2, tensor: 8, metadata: 9 },
  tensor: { dtype: 1, stringValue: 8 },
  metadata: { pluginData: 1 },
  pluginData: { pluginName: 1 },
}

const eventAt = (seconds: number) =>
  new BinaryWriter().tag(fields.event.wallTime, WireType.Bit64).double(seconds)

/** The first event of a file. @param seconds since 1970 */
export const headerEvent = (seconds: number): Uint8Array =>
  framed(eventAt(seconds).tag(fields.event.fileVersion, WireType.LengthDelimited).string('brain.Event:2'))

/** An event has only one step, so metrics are written once for each horizontal axis, as in `training_loss/by_tokens`. */
export function metricEvents(
  seconds: number,
  axes: Readonly<Record<string, number>>,
  metrics: Readonly<Record<string, number | string | undefined>>,
): Uint8Array[] {
  return Object.entries(axes).map(([axis, step]) => {
    const event = eventAt(seconds).tag(fields.event.step, WireType.Varint).int64(Math.round(step))
    event.tag(fields.event.summary, WireType.LengthDelimited).fork()
    for (const [name, value] of Object.entries(metrics)) {
      if (value === undefined) continue
      event.tag(fields.summary.value, WireType.LengthDelimited).fork()
      event.tag(fields.value.tag, WireType.LengthDelimited).string(`${name}/${axis}`)
      if (typeof value === 'string') writeText(event, value)
      else event.tag(fields.value.simpleValue, WireType.Bit32).float(Math.fround(value))
      event.join()
    }
    return framed(event.join())
  })
}

/** `DT_STRING` of TensorFlow's types.proto. */
const stringType = 7

function writeText(value: BinaryWriter, text: string): void {
  const field = (number: number) => value.tag(number, WireType.LengthDelimited)
  field(fields.value.tensor).fork().tag(fields.tensor.dtype, WireType.Varint).int32(stringType)
  // TensorBoard reads Markdown, which leaves indented lines as they are.
  field(fields.tensor.stringValue).string(text.replace(/^/gm, '    ')).join()
  field(fields.value.metadata).fork()
  field(fields.metadata.pluginData).fork()
  field(fields.pluginData.pluginName).string('text').join().join()
}

/** The mark of a change: a point among the curves, and its words among the texts. */
export const changeMetrics = ({ stage, what }: Change) => ({ stage, changes: what.join('\n') })

export const sourceMetric = (source: string): string => `validation_loss_${source}`

/** The validation losses of a mixture's sources as metrics. */
export const sourceMetrics = (sources: Readonly<Record<string, number>> = {}): Record<string, number> =>
  Object.fromEntries(Object.entries(sources).map(([name, loss]) => [sourceMetric(name), loss]))

function framed(event: BinaryWriter): Uint8Array {
  const message = event.finish()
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
