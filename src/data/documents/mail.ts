// The subject and the decoded body of a mail, or of each one in a mailbox.
import PostalMime from 'postal-mime'
import { decodeWith } from '../../base/node/text-encoding.js'
import { sum } from '../../base/statistics.js'
import type { DataFile } from '../corpus/data-file.js'
import type { CorpusStats } from '../corpus/stats.js'
import { openBytes, streamOf } from '../formats/bytes.js'
import type { Rows } from '../formats/document.js'
import { textOfHtml } from '../formats/html.js'
import { mboxLine } from './detect.js'
import { encrypted, maxUnpackedBytes, tooLarge } from './unreadable.js'

/** The maximum nesting depth of forwarded mails. Deeper ones count as attachments. */
const maxForwards = 10

/** Restores the quotes, dashes and euro of Windows-1252, which some Node versions decode as control characters. */
const withPunctuation = (text: string): string =>
  text.replace(/[\x80-\x9f]+/g, (some) => decodeWith('windows-1252', Buffer.from(some, 'latin1')))

/** HTML whose meaning is lost in the plain text that mail programs send along with it. */
const notation =
  /<(sup|sub|math)[\s>]|rowspan="?([2-9]|1\d)|vertical-align: ?su[pb]|(font-family: ?|face=)["']?(symbol|wingdings)/i

export async function textOfMail(
  path: string,
  bytes: Buffer,
  found: CorpusStats,
  depth = 0,
): Promise<string> {
  const start = bytes.toString('utf8', 0, 3) === '\ufeff' ? 3 : 0
  // The parser would write the date of a forwarded mail in this machine's language and time zone.
  const options = { forceRfc822Attachments: true }
  const {
    subject = '',
    text = '',
    html = '',
    headerLines,
    attachments,
  } = await PostalMime.parse(bytes.subarray(start), options)
  const readsHtml = text.trim() === '' || notation.test(html)
  const shown = readsHtml ? await textOfHtml(streamOf(Buffer.from(html)), { path, isPart: true }) : ''
  const body = shown || text.trim()
  const isSealed = attachments.some(({ mimeType }) => /pgp-encrypted|pkcs7-mime/.test(mimeType))
  if ((isSealed && body === '') || body.startsWith('-----BEGIN PGP MESSAGE')) throw encrypted(path)
  found.dropNoise('mail header', sum(headerLines.map(({ line }) => line.length + 1)))
  const texts = [withPunctuation(`${subject}\n\n${body}`).trim()]
  const isBounce = attachments.some(({ mimeType }) =>
    /^message\/(delivery-status|feedback-report)/.test(mimeType),
  )
  for (const { content, mimeType, disposition } of attachments) {
    const isForwarded = mimeType === 'message/rfc822' && disposition !== 'attachment' && !isBounce
    const inner =
      isForwarded && depth < maxForwards
        ? await textOfMail(path, Buffer.from(content as ArrayBuffer), found, depth + 1).catch(() => null)
        : null
    if (inner === null) found.dropNoise('mail attachment', Buffer.byteLength(content))
    else texts.push(inner)
  }
  return texts.join('\n\n').trim()
}

export async function* textsOfMailbox(file: DataFile, found: CorpusStats): Rows {
  for await (const message of messagesOf(file)) {
    const bytes = Buffer.from(
      message.slice(message.indexOf('\n') + 1).replace(/\n>(>*From )/g, '\n$1'),
      'latin1',
    )
    // One bad message must not cost the thousands beside it.
    const text = await textOfMail(file.name, bytes, found).catch(() => null)
    if (text === null) found.dropNoise('encrypted or damaged mail', bytes.length)
    else yield text
  }
}

const between = new RegExp(`\\n(?=${mboxLine.source})`)
/** Longer than the line between two messages, which may span two pieces. */
const overlap = 500

async function* messagesOf(file: DataFile): AsyncGenerator<string, void, undefined> {
  let [begun, tail] = ['', '']
  for await (const piece of openBytes(file)) {
    const parts = (tail + Buffer.from(piece).toString('latin1')).split(between)
    const last = parts.pop()!
    for (const part of parts) {
      yield begun + part
      begun = ''
    }
    begun += last.slice(0, -overlap)
    tail = last.slice(-overlap)
    if (begun.length > maxUnpackedBytes)
      throw tooLarge(`a message in ${file.name}`, 'delete it from the mailbox')
  }
  yield begun + tail
}
