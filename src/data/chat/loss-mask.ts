// Marks parts of a text that are read but not learned, such as the questions in a conversation. Each is
// enclosed in two bytes that never occur in UTF-8.
import type { Range, Text } from '../corpus/text-builder.js'

const opening = 0xfe
const closing = 0xff
const openingMark = Buffer.of(opening)
const closingMark = Buffer.of(closing)

export interface Span extends Range {
  readonly isLearned: boolean
}

/** @param learned the parts to learn, in string indices, ascending */
export function withMarks(
  text: string,
  learned: readonly { readonly from: number; readonly to: number }[],
): Uint8Array {
  let at = 0
  const parts: Uint8Array[] = []
  for (const { from, to } of learned) {
    parts.push(openingMark, Buffer.from(text.slice(at, from)), closingMark, Buffer.from(text.slice(from, to)))
    at = to
  }
  return Buffer.concat(parts)
}

/** The parts of a text in [begin, end), each learned or not, without the marks. */
export function* spansOf(text: Text, begin: number, end: number): Generator<Span> {
  const first = markFrom(text, begin, text.length)
  // If the range begins inside an unlearned part, its closing mark comes before the next opening one.
  let isLearned = first === null || first.byte === opening
  let at = begin
  for (;;) {
    const next = markFrom(text, at, end)
    const until = next?.at ?? end
    if (until > at) yield { begin: at, end: until, isLearned }
    if (next === null) return
    isLearned = next.byte === closing
    at = next.at + 1
  }
}

/** Whether the document that begins here is a conversation. */
export const isMarkedAt = (text: Text, begin: number): boolean =>
  text.subarray(begin, begin + 1)[0] === opening

export const withoutMarks = (text: Uint8Array): Uint8Array => text.filter((byte) => byte < opening)

/** Size of one read. */
const window = 2 ** 16

function markFrom(
  text: Text,
  begin: number,
  end: number,
): { readonly at: number; readonly byte: number } | null {
  for (let at = begin; at < end; at += window) {
    const bytes = text.subarray(at, Math.min(end, at + window))
    for (let i = 0; i < bytes.length; i++) if (bytes[i] >= opening) return { at: at + i, byte: bytes[i] }
  }
  return null
}
