// Turns a WhatsApp chat into conversations in which one person is the assistant.
import type { CorpusStats } from '../corpus/stats.js'
import { maxUnpackedBytes, tooLarge, Unreadable } from '../documents/unreadable.js'
import type { ByteStream } from '../formats/bytes.js'
import { listOf, spelled } from '../formats/columns.js'
import type { Rows } from '../formats/document.js'
import { asOptions } from '../formats/pairs.js'
import type { Message } from './conversation.js'
import { quoted } from './values.js'

interface Sent {
  /** The sender; undefined for a notice from WhatsApp itself. */
  readonly who: string | undefined
  readonly text: string
  /** In milliseconds, for each order of day, month and year: the export does not say which the phone uses. */
  readonly times: readonly number[]
}

const stamp =
  /^[\u200e\u200f]?\[?(\d{1,4})[./-] ?(\d{1,2})[./-] ?(\d{1,4})\.?,? (\d{1,2})[:.](\d\d)(?:[:.]\d\d)?(?:\s?([ap])\.?\s?m\.?)?(?:\]| -) (?:((?:[^:\n"“„]|["“„][^:\n"“”„]{1,30}["“”]){1,60}):(?: |$))?/gim

/** Normalizes a name. Exports add direction marks, unusual spaces, and a tilde for people who are not contacts. */
const plainName = (name: string): string =>
  name
    .replace(/\p{Cf}|~/gu, '')
    .replace(/\s/g, ' ')
    .trim()
    .normalize()

function messagesIn(chat: string): readonly Sent[] {
  const stamps = [...chat.matchAll(stamp)]
  return stamps.map((found, i) => {
    const [a, b, c, hour, minute] = found.slice(1, 6).map(Number)
    const [half, who] = found.slice(6)
    const hours = half === undefined ? hour : (hour % 12) + (/p/i.test(half) ? 12 : 0)
    const orders = [
      [c, b, a],
      [c, a, b],
      [a, b, c],
    ]
    return {
      who: who && plainName(who),
      text: chat.slice(found.index + found[0].length, stamps[i + 1]?.index).trim(),
      times: orders.map(([year, month, day]) =>
        month > 12 || day > 31 ? Number.NaN : Date.UTC(year, month - 1, day, hours, minute),
      ),
    }
  })
}

/** What WhatsApp writes for media, calls and deleted messages. */
const placeholder = new RegExp(
  [
    // iOS marks it in every language. Pasted text has that mark too, so after a caption only a few words count.
    /^\u200e.*/,
    /(?:\u200e\d+\s\p{L}+\s)?\u200e(?:<.{1,300}>|[\p{L}\p{M} ]{1,30})$/u,
    /^<[^<>\n=/]{1,60}>$|<This message was edited>$/,
    /^[\w-]{1,60}(?:-WA\d+\.\w{2,4}|\.(?:pdf|vcf|docx?|xlsx?|pptx?|txt|csv|zip|jpe?g|png|mp[34])) \([^()\n]{1,30}\)$/,
    /^(?:null|This message was deleted|You deleted this message|Missed (?:voice|video) call)$/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gmu',
)

const spoken = (all: readonly Sent[]) =>
  all.flatMap(({ who, times, text: written }) => {
    const text = written.replace(placeholder, '').trim()
    return who === undefined || text === '' ? [] : [{ who, times, text }]
  })

const namesOf = (sent: readonly { readonly who: string }[]) => [...new Set(sent.map(({ who }) => who))]

export const speakersIn = (chat: string): readonly string[] => namesOf(spoken(messagesIn(chat)))

export const speakerRemedy = (names: readonly string[]): string =>
  `name the person to imitate (${listOf(names)}), as in ${asOptions({ speaker: names[0] ?? 'NAME' })}`

const maxPauseMs = 6 * 3_600_000
/** A chat is cut at the next question after this many turns, so that each conversation fits the context. */
const maxTurns = 20

/** @throws Unreadable if that person wrote nothing */
export async function* conversationsOfChat(
  path: string,
  bytes: ByteStream,
  speaker: string,
  found: CorpusStats,
): Rows {
  const all = messagesIn(await textOf(path, bytes))
  const sent = spoken(all)
  const names = namesOf(sent)
  const own = spelled(names, plainName(speaker))
  if (own === undefined)
    throw new Unreadable(path, `has no message from ${quoted(speaker)}`, speakerRemedy(names))
  for (const one of all)
    if (spoken([one]).length === 0) found.dropNoise('WhatsApp notice', Buffer.byteLength(one.text))
  for (const turns of sessionsOf(sent, own, names.length > 2)) {
    // Templates expect a conversation to begin with the user.
    const opening = turns[0].role === 'assistant' ? turns.shift() : undefined
    if (opening !== undefined) found.dropNoise('unprompted message', Buffer.byteLength(opening.content))
    if (turns.length > 0) yield { messages: turns, column: own }
  }
}

function* sessionsOf(sent: ReturnType<typeof spoken>, own: string, isGroup: boolean): Generator<Message[]> {
  let turns: { role: string; content: string }[] = []
  for (const [i, { who, text, times }] of sent.entries()) {
    const role = who === own ? 'assistant' : 'user'
    const isAfterPause =
      i > 0 && !times.some((time, order) => Math.abs(time - sent[i - 1].times[order]) <= maxPauseMs)
    if (isAfterPause || (turns.length >= maxTurns && role === 'user' && sent[i - 1].who === own)) {
      yield turns
      turns = []
    }
    const content = isGroup && role === 'user' ? `${who}: ${text}` : text
    const last = turns.at(-1)
    if (last?.role === role) last.content += `\n${content}`
    else turns.push({ role, content })
  }
  yield turns
}

async function textOf(path: string, bytes: ByteStream): Promise<string> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const piece of bytes) {
    text += decoder.decode(piece, { stream: true })
    if (text.length > maxUnpackedBytes) throw tooLarge(path, 'divide it into several files')
  }
  return text
}
