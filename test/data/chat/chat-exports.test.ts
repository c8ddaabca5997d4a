// Exports of assistants are read as conversations; those of messengers are recognised.
import assert from 'node:assert/strict'
import { UserError } from '../../../src/base/user-error.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { accountOf, markedIn } from './marked.js'

const said = (role: string, text: unknown, more: object = {}) => ({
  ...{ author: { role }, content: { content_type: 'text', parts: [text] }, recipient: 'all', weight: 1 },
  ...more,
})
/** One branch below a root without a message, and further nodes. */
const tree = (messages: readonly object[], others: object = {}) => ({
  ...{ title: 'Birds', create_time: 1, current_node: `n${messages.length}` },
  mapping: {
    ...Object.fromEntries(
      [null, ...messages].map((message, i) => [
        `n${i}`,
        { message, parent: i === 0 ? null : `n${i - 1}`, children: [] },
      ]),
    ),
    ...others,
  },
})
const read = (...records: readonly object[]) => accountOf('conversations.json', JSON.stringify(records))
const talk = [said('user', 'Who?'), said('assistant', 'Geese.')]
const learned = 'user:Who?;assistant:«Geese.;»'

describe("ChatGPT's export", () => {
  it('gives the branch that was shown last, without hidden messages', async () => {
    const hidden = said('system', 'Secret.', { metadata: { is_visually_hidden_from_conversation: true } })
    const earlier = { old: { message: said('assistant', 'Ducks.'), parent: 'n2', children: [] } }
    assert.deepEqual(await read(tree([hidden, ...talk], earlier)), {
      texts: [learned],
      account: ['earlier versions of messages in 1 row: they were edited or generated again'],
    })
  })

  it('has custom instructions as the system prompt, and thoughts as reasoning', async () => {
    const own = said('user', '', {
      content: { content_type: 'user_editable_context', user_instructions: 'Be short.' },
    })
    const thought = said('assistant', '', {
      content: { content_type: 'thoughts', thoughts: [{ content: 'Hm.' }] },
    })
    assert.deepEqual(await read(tree([own, talk[0], thought, talk[1]])), {
      texts: [`system:Be short.;${learned}`],
      account: ['the reasoning in 1 row: not written by the chat template'],
    })
  })

  it('ends before an image or a tool that answers depend on', async () => {
    const image = said('user', { content_type: 'image_asset_pointer' })
    const search = said('assistant', 'geese', { recipient: 'web' })
    const { texts, account } = await read(tree([...talk, image, talk[1]]), tree([talk[0], search, talk[1]]))
    assert.deepEqual(texts, [learned])
    assert.match(
      account.join('\n'),
      /^1 conversation: the first answer depends on .*\nlater turns in 1 row: they depend/,
    )
  })

  it('may have a circle of parents', async () => {
    const root = { n0: { message: null, parent: 'n2', children: [] } }
    assert.deepEqual((await read(tree(talk, root))).texts, [learned])
  })
})

describe("Claude's export", () => {
  it('is read as conversations', async () => {
    const from = (sender: string, text: string) => ({
      uuid: 'u',
      sender,
      text,
      content: [{ type: 'text', text }],
      files: [],
    })
    assert.deepEqual(
      await read({
        uuid: 'c',
        name: 'Birds',
        chat_messages: [from('human', 'Who?'), from('assistant', 'Geese.')],
      }),
      {
        texts: [learned],
        account: ['`name` in 1 row: not read as part of a conversation'],
      },
    )
  })
})

describe('The export of a messenger', () => {
  const json = (value: unknown) => JSON.stringify(value, null, 1)
  const exports: readonly (readonly [messenger: string, file: string, content: string])[] = [
    [
      'Discord',
      'a.json',
      json({ guild: {}, channel: {}, messages: [{ content: 'Geese fly.', author: { name: 'Bo' } }] }),
    ],
    ['Discord', 'a.csv', 'AuthorID,Author,Date,Content,Attachments\n1,Bo,2025-04-03,Geese fly.,\n'],
    ['Discord', 'a.json', json([{ ID: 1, Timestamp: '2025', Contents: 'Geese fly.', Attachments: '' }])],
    [
      'Telegram',
      'result.json',
      json({
        type: 'personal_chat',
        messages: [
          { type: 'service', date: '2025', actor: 'Bo', text: '' },
          { type: 'message', date: '2025', from: 'Bo', text: ['Geese ', { type: 'bold', text: 'fly' }, '.'] },
        ],
      }),
    ],
    [
      'Messenger or Instagram',
      'a.json',
      json({
        participants: [{ name: 'Bo' }],
        messages: [{ sender_name: 'Bo', timestamp_ms: 1, content: 'Geese fly.' }],
        title: 'Bo',
      }),
    ],
    ['Slack', 'a.json', json([{ type: 'message', user: 'U1', ts: '1.2', text: 'Geese fly.' }])],
    ['WhatsApp', 'a.txt', '[03.04.25, 10:00:00] Bo: Geese fly.\n'.repeat(3)],
    ['WhatsApp', 'a.txt', '4/3/25, 9:00\u202fPM - Bo: Geese fly.\n'.repeat(3)],
  ]
  for (const [messenger, file, content] of exports)
    it(`is named, and read as text, if need be with the column that is suggested: ${messenger}, ${content.slice(0, 12).replace(/\s+/g, '')}`, async () => {
      const found = new CorpusStats()
      const texts = await markedIn(file, content, { found }).catch((error) => {
        assert(error instanceof UserError)
        assert(error.message.endsWith(`is a chat from ${messenger}, which is not read as conversations`))
        return markedIn(file, content, { found, column: /--column (\w+)/.exec(error.remedy)?.[1] })
      })
      assert.match(texts.join(), /Geese fly\./)
      assert.match(found.warnings.join(), new RegExp(`^A chat from ${messenger} is read as plain text`))
    })

  it('is not seen in a text that quotes one line of it', async () => {
    const found = new CorpusStats()
    await markedIn('a.txt', 'He wrote:\n[03.04.25, 10:00:00] Bo: Geese fly.\nAnd they did.\n', { found })
    assert.deepEqual(found.warnings, [])
  })
})
