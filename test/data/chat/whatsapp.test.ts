// WhatsApp chats as conversations with one person as the assistant.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { accountOf } from './marked.js'

const read = (chat: string, speaker = 'ada l') => accountOf('chat.txt', chat, { speaker })
const chatOf = (...lines: readonly string[]) => lines.map((line) => `3/4/25, 10:00 - ${line}\n`).join('')

describe('A WhatsApp chat with a speaker', () => {
  const phones = [
    ['1/31/25, 11:58\u202fPM -', '2/1/25, 12:01\u202fAM -', '2/1/25, 12:01\u202fPM -', '<Media omitted>'],
    ['[31.01.25, 23:58:00]', '\u200e[01.02.25, 00:01:00]', '[02.02.25, 00:01:00]', '\u200eBild weggelassen'],
    [
      '2025-01-31 23:58 -',
      '2025-02-01 00:01 -',
      '2025-02-01 09:00 -',
      'IMG-20250201-WA0001.jpg (file attached)',
    ],
  ]
  for (const [evening, night, later, media] of phones)
    it(`is divided at pauses, without times and notices: ${evening}`, async () => {
      const chat = [
        ...['Messages are encrypted.', 'Bo: Hi', 'Bo: Note: geese'].map((line) => `${evening} ${line}`),
        ...[`Ada\u00a0L: ${media}`, 'Ada L: Two\r\nlines'].map((line) => `${night} ${line}`),
        ...['Ada L: Up?', 'Bo: Yes', 'Ada L: Good <This message was edited>'].map(
          (line) => `${later} ${line}`,
        ),
      ]
      const { texts, account } = await read(chat.join('\r\n'))
      assert.deepEqual(texts, ['user:Hi\nNote: geese;assistant:«Two\nlines;»', 'user:Yes;assistant:«Good;»'])
      assert.match(account.join(), /^2 WhatsApp notices.*1 unprompted message/)
    })

  it('names the others in a group', async () => {
    const { texts } = await read(chatOf('Bo: A', '~\u202fCy: B', 'Ada L: C'))
    assert.deepEqual(texts, ['user:Bo: A\nCy: B;assistant:«C;»'])
  })

  it('keeps what only resembles a notice', async () => {
    for (const said of ['12.50 (with tip)', 'example.org (cheaper)', 'It is \u200e20 x 30 cm, so it fits']) {
      const { texts } = await read(
        chatOf(
          'Bo "Bear" K: A',
          'Bo changed the subject from "a" to "b: c"',
          `Ada L: ${said}`,
          'Ada L: See \u200eimage omitted',
        ),
      )
      assert.deepEqual(texts, [`user:A;assistant:«${said}\nSee;»`])
    }
  })

  it('lists who writes if that person does not', () =>
    assert.rejects(read(chatOf('Ada L: A', 'Bo: B', 'Bo: C'), 'Ada'), {
      remedy: /\(Ada L, Bo\), as in --speaker ['"]Ada L['"]$/,
    }))

  it('teaches each of their replies once, and nothing that others wrote', () =>
    fc.assert(
      fc.property(fc.array(fc.constantFrom('Bo', 'Cy', 'Ada L'), { size: 'medium' }), async (more) => {
        const all = ['Bo', 'Bo', 'Ada L', ...more]
        const { texts } = await read(chatOf(...all.map((who, i) => `${who}: ${i}`)))
        const learned = texts.join().match(/«.*?»/gs)!.join().match(/\d+/g)!.map(Number)
        assert.deepEqual(
          learned,
          all.flatMap((who, i) => (who === 'Ada L' ? [i] : [])),
        )
      }),
      { numRuns: 30 },
    ))
})
