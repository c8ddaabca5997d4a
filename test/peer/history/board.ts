// Reads the event files that skein writes for TensorBoard.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { BinaryReader } from '@bufbuild/protobuf/wire'

/** The fields of a message by their numbers, each as a reader that stands before its value. */
function* fieldsOf(message: Uint8Array): Generator<readonly [number, BinaryReader]> {
  const reader = new BinaryReader(message)
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag()
    yield [field, new BinaryReader(reader.skip(type))]
  }
}
const fieldOf = (message: Uint8Array, wanted: number) =>
  [...fieldsOf(message)].find(([field]) => field === wanted)?.[1]

/** The points of each tag in a folder, in the order in which they were written. A text has the value NaN. */
export function pointsIn(folder: string): Record<string, [step: number, value: number][]> {
  const points: ReturnType<typeof pointsIn> = {}
  for (const name of readdirSync(folder).sort())
    for (let rest = readFileSync(join(folder, name)); rest.length > 0;) {
      const event = rest.subarray(12, 12 + rest.readUInt32LE())
      rest = rest.subarray(16 + event.length)
      for (const [, value] of fieldsOf(fieldOf(event, 5)?.bytes() ?? new Uint8Array())) {
        const bytes = value.bytes()
        const tag = fieldOf(bytes, 1)!.string()
        points[tag] ??= []
        points[tag].push([Number(fieldOf(event, 2)!.int64()), fieldOf(bytes, 2)?.float() ?? Number.NaN])
      }
    }
  return points
}
