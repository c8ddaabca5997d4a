// Recognises chats between people, as messengers export them. They are not read as conversations by default, because
// nothing in them says whom a model should imitate.

import { normalizeConversation } from '../chat/conversation.js'
import { speakerRemedy, speakersIn } from '../chat/whatsapp.js'
import type { Messenger } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'

/** A date and a time in the phone's format, as iOS or Android writes them. */
const when = String.raw`\d{1,4}[./-] ?\d{1,2}[./-] ?\d{1,4}\.?,? \d{1,2}[:.]\d\d(?:[:.]\d\d)?(?:\s?[ap]\.?\s?m\.?)?`
const whatsApp = new RegExp(String.raw`^[\u200e\u200f]?(?:\[${when}\]|${when} -) [^:\n]{1,60}: `, 'gimu')

const hasKeys =
  (...keys: readonly string[]) =>
  (head: string) =>
    /^\s*[[{]/.test(head) && keys.every((key) => new RegExp(`[{,]\\s*"${key}"\\s*:`).test(head))

const messengers: readonly (Messenger & { readonly wrote: (head: string) => boolean })[] = [
  { name: 'Discord', column: 'content', wrote: hasKeys('guild', 'channel', 'messages') },
  {
    name: 'Discord',
    column: 'Content',
    wrote: (head) => /^"?AuthorID"?,"?Author"?,"?Date"?,"?Content\b/.test(head),
  },
  { name: 'Discord', column: 'Contents', wrote: hasKeys('ID', 'Timestamp', 'Contents', 'Attachments') },
  { name: 'Telegram', wrote: hasKeys('about', 'chats', 'list') },
  {
    name: 'Telegram',
    column: 'text',
    wrote: (head) =>
      hasKeys('messages', 'date', 'from')(head) &&
      /"type"\s*:\s*"((personal|bot)_chat|(private|public)_(group|supergroup|channel)|saved_messages)"/.test(
        head,
      ),
  },
  { name: 'Telegram', wrote: (head) => head.includes('<div class="message default clearfix') },
  {
    name: 'Messenger or Instagram',
    column: 'content',
    wrote: hasKeys('participants', 'sender_name', 'timestamp_ms'),
  },
  { name: 'Slack', column: 'text', wrote: hasKeys('type', 'user', 'ts', 'text') },
  { name: 'Google Chat', column: 'text', wrote: hasKeys('messages', 'creator', 'created_date', 'topic_id') },
  { name: 'WhatsApp', wrote: (head) => (head.slice(0, 4_000).match(whatsApp)?.length ?? 0) >= 3 },
]

/** @param head the beginning of a file */
export function messengerOf(head: string): Messenger | undefined {
  const found = messengers.find(({ wrote }) => wrote(head))
  return (
    found && {
      name: found.name,
      column: found.column,
      ...(found.name === 'WhatsApp' && { speakers: speakersIn(head) }),
    }
  )
}

const asConversations = `write one conversation per line of a .jsonl file, with the person to imitate as the assistant: ${normalizeConversation}`

export const messengerWarning = ({ name, speakers }: Messenger): string =>
  `A chat from ${name} is read as plain text, not as conversations, so a model will not learn to answer from it. For that, ${speakers === undefined ? `${asConversations}.` : speakerRemedy(speakers)}`

/** For an export in which no text is found. */
export const messengerError = (path: string, { name, column }: Messenger, cause: unknown): Error =>
  dataError(
    `${path} is a chat from ${name}, which is not read as conversations`,
    `${column === undefined ? 'to train on its messages as plain text, export a single chat' : `to train on its messages as plain text, use --column ${column}`}; to teach a model to answer, ${asConversations}`,
    cause,
  )
