// Joins tables with one message per row, as OpenAssistant publishes them, into conversations.
import { type Conversation, type Fields, type Message, UnusableConversation } from '../chat/conversation.js'
import { messagesOf } from '../chat/messages.js'
import { unusedField } from '../chat/record.js'
import { flagOf, isEmpty } from '../chat/values.js'
import type { CorpusStats } from '../corpus/stats.js'
import { numberIn } from './cells.js'
import type { Row, Rows } from './document.js'

const required = ['message_tree_id', 'message_id', 'role', 'text']
export const treeColumns = [...required, 'parent_id', 'rank', 'deleted', 'review_result']

export const isMessageTree = (names: readonly string[]): boolean =>
  required.every((name) => names.includes(name))

/** One message and its place in a tree. */
interface TreeNode extends Conversation {
  readonly id: string
  /** The id of the message that this one replies to; null for the root. */
  readonly parent: string | null
  /** 0 for the best of the replies to a message. */
  readonly rank: number
  readonly isRejected: boolean
}

export const treeNodeOf = (fields: Fields): TreeNode => ({
  messages: messagesOf([{ role: fields.role, content: fields.text }], []),
  column: 'role, text, parent_id',
  unused: Object.keys(fields).flatMap((name) => (treeColumns.includes(name) ? [] : unusedField(name))),
  id: String(fields.message_id),
  parent: isEmpty(fields.parent_id) ? null : String(fields.parent_id),
  rank: numberIn(fields.rank) ?? Number.MAX_VALUE,
  isRejected: flagOf(fields.deleted) === true || flagOf(fields.review_result) === false,
})

const isNode = (row: Row): row is TreeNode => typeof row === 'object' && 'parent' in row

/** Gives one conversation for each tree, along its best replies, which may be in any order. Other rows pass through. */
export async function* withTreesJoined(rows: Rows, found: CorpusStats): Rows {
  const roots: TreeNode[] = []
  const bestReplies = new Map<string, TreeNode>()
  let unusedReplies = 0
  for await (const row of rows) {
    if (!isNode(row)) yield row
    else if (row.parent === null) roots.push(row)
    else {
      unusedReplies += 1
      const isBest = row.rank < (bestReplies.get(row.parent)?.rank ?? Number.POSITIVE_INFINITY)
      if (isBest && !row.isRejected) bestReplies.set(row.parent, { ...row, unused: [] })
    }
  }
  for (const root of roots) {
    const messages: Message[] = [...root.messages]
    for (let reply = bestReplies.get(root.id); reply !== undefined; reply = bestReplies.get(reply.id)) {
      // Repeated ids could form a cycle.
      bestReplies.delete(reply.parent as string)
      messages.push(...reply.messages)
      unusedReplies -= 1
    }
    yield root.isRejected
      ? new UnusableConversation('the first message was deleted or failed its review')
      : { messages, column: root.column, unused: root.unused }
  }
  if (unusedReplies > 0)
    found.leaveUnused({ what: 'other replies', why: 'only the best-ranked ones are followed' }, unusedReplies)
}
