// Recognises documents, archives, mail and drawings.
import type { FileFormat } from '../corpus/data-file.js'
import type { Refusal } from '../formats/binary-formats.js'
import { withoutPassword } from './unreadable.js'

/** ZIP-based formats. They are recognised by their extension, or else by an entry near the start of the archive. */
const zipped = [
  { kind: 'zip', ending: /\.zip$/i },
  { kind: 'docx', ending: /\.do[ct][xm]$/i, entry: 'word/document.xml' },
  { kind: 'xlsx', ending: /\.xl[st][xm]$/i, entry: 'xl/workbook.xml' },
  { kind: 'epub', ending: /\.epub$/i, entry: 'mimetypeapplication/epub+zip' },
] as const

/** The line above each message of a mailbox. */
export const mboxLine = /From [^\r\n]{1,300}\d:\d\d[^\r\n]{0,30}\r?\n(?=[\w-]{1,70}:)/
/** Fields that only mail programs write. */
export const transportField =
  /^(?:Received: (?:from|by) |Message-ID:\s{1,9}<|MIME-Version:|Return-Path:|DKIM-Signature:|Content-Transfer-Encoding:)/im

/** @param head the beginning of the file, a character for each byte */
export function documentFormat(name: string, head: string): FileFormat | Refusal | null {
  if (head.startsWith('%PDF-') || (/\.pdf$/i.test(name) && head.slice(0, 1_024).includes('%PDF-')))
    return { kind: 'pdf' }
  if (head.startsWith('{\\rtf')) return { kind: 'rtf' }
  const named = zipped.find(({ ending }) => ending.test(name))
  if (head.startsWith('PK\x03\x04')) {
    // A presentation may have a workbook in it.
    const found =
      named ?? zipped.find((one) => 'entry' in one && head.includes(one.entry) && !head.includes('ppt/'))
    return found === undefined ? null : { kind: found.kind }
  }
  // Office keeps encrypted documents in the container of its old formats.
  if (named !== undefined && head.startsWith('\xd0\xcf\x11\xe0'))
    return { what: 'an encrypted Office document', remedy: withoutPassword }
  if (isMailbox(head)) return { kind: 'mbox' }
  return isMail(name, head.replace(/^\xef\xbb\xbf/, '')) ? { kind: 'mail' } : null
}

function isMailbox(head: string): boolean {
  if (mboxLine.exec(head.slice(0, 500))?.index !== 0) return false
  // A note may begin with "From 9:00 to 10:30".
  const [header] = head.split(/\n\r?\n/, 1)
  return /^From:|^From .* \w{3} \w{3} [ \d]?\d \d\d:\d\d/im.test(header) || transportField.test(header)
}

function isMail(name: string, head: string): boolean {
  // A note may begin with a pasted mail, and go on after it.
  if (!/^[\w-]+:/.test(head) || /\.(txt|md)$/i.test(name)) return false
  const [header] = head.split(/\n\r?\n/, 1)
  return /\.eml$/i.test(name) || (/^From:/im.test(header) && transportField.test(header))
}

/** Images that are stored as text. */
export const drawingOf = (name: string, head: string): Refusal | null =>
  /\.(svgz?|drawio|excalidraw|xpm)$/i.test(name) || head.startsWith('%!PS-Adobe')
    ? { what: 'an image', remedy: 'choose a text file, or add --noise keep to train on its source code' }
    : null
