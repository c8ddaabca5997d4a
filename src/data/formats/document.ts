// Documents as they are passed from a file to a corpus.
import type { Conversation, UnusableConversation } from '../chat/conversation.js'

/** A document or a part of one; long documents come in several parts. */
export interface DocumentPart {
  /** Whether this is the first part of its document. */
  readonly starts: boolean
  /** UTF-8. */
  readonly bytes: Uint8Array
  /** Set for a complete document with marks around what is not learned (chat/loss-mask.ts). */
  readonly isMarked?: boolean
  /** Set for a complete document in which the name of the end token is ordinary text. */
  readonly quotesEnd?: boolean
  /** For a conversation: the `exampleHash` of its messages, which is the same for every chat template. */
  readonly hash?: number
}
export type DocumentStream = AsyncGenerator<DocumentPart, void, undefined>

/** The content of a row or record: a text, which may be blank, or a conversation. */
export type Row = string | Conversation | UnusableConversation
export type Rows = AsyncGenerator<Row, void, undefined>

/** Makes a document of a text by ending it with a newline and an empty line. */
export const wholeDocument = (text: string): DocumentPart => ({
  starts: true,
  bytes: new TextEncoder().encode(`${withoutLastNewlines(text)}\n\n`),
})

/** Like `wholeDocument`, for a text with marks. */
export function markedDocument(text: Uint8Array): DocumentPart {
  let end = text.length
  while (end > 0 && text[end - 1] === newline) end -= 1
  return { starts: true, bytes: Buffer.concat([text.subarray(0, end), emptyLine]), isMarked: true }
}

const newline = 0x0a
const emptyLine = Buffer.of(newline, newline)

function withoutLastNewlines(text: string): string {
  let end = text.length
  while (end > 0 && text[end - 1] === '\n') end -= 1
  return text.slice(0, end)
}
