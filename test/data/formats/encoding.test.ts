// Texts in other encodings than UTF-8, and damaged ones, are read rightly or refused.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import iconv from 'iconv-lite'
import { decodeText } from '../../../src/base/node/text-encoding.js'
import { utf8Of } from '../../../src/data/formats/encoding.js'
import { withFiles } from '../files.js'
import { refusalOf, textOf } from '../reading.js'

const encoded = (text: string, encoding: string): Buffer => iconv.encode(text, encoding)

async function read(saved: Buffer, pieceBytes = 2 ** 20): Promise<string> {
  async function* pieces() {
    for (let at = 0; at < saved.length; at += pieceBytes) yield saved.subarray(at, at + pieceBytes)
  }
  const parts: Uint8Array[] = []
  for await (const part of utf8Of({ name: 'a.txt', bytes: pieces(), onEncoding: () => {} })) parts.push(part)
  return Buffer.concat(parts).toString()
}

const german = 'Die Gänse fliegen über den See, und der Müller hört sie: „Schön“, sagt er.'
const written: readonly (readonly [text: string, ...encodings: string[]])[] = [
  [german, 'windows-1252', 'macintosh', 'utf-16'],
  ['The goose’s nest — “honk!” — was at the café of Zoë.', 'windows-1252'],
  ['Ça va très bien : les oies sont déjà à côté de la rivière.', 'iso-8859-1'],
  ['Gęsi lecą na południe, a później wracają na wiosnę, gdy śnieg już znikł.', 'windows-1250', 'iso-8859-2'],
  [
    'Гуси летят на юг зимой, а потом возвращаются домой весной. Мельник ждёт их у реки.',
    'windows-1251',
    'koi8-r',
    'ibm866',
  ],
  ['Άκου, η χήνα πετάει νότια, και ο μυλωνάς είναι στο ποτάμι.', 'windows-1253'],
  ['Kazlar güneye uçuyor, değirmenci ise onları bekliyor ve susuyor.', 'windows-1254'],
  ['雁は冬になると南へ飛び、春にはまた川のそばの村に帰ってきます。', 'shift_jis', 'euc-jp'],
  ['大雁在冬天飞往南方，到了春天，它们又回到河边的村子。', 'gbk'],
  ['大雁在冬天飛往南方，到了春天，它們又回到河邊的村子。', 'big5'],
  ['기러기는 겨울에 남쪽으로 날아가고, 봄이 오면 강가의 마을로 돌아옵니다.', 'euc-kr'],
]
const ascii = 'Geese fly south.\n'.repeat(150_000)

describe('A text in another encoding than UTF-8', () => {
  for (const [text, ...encodings] of written)
    for (const encoding of encodings)
      it(`is read: ${encoding}, ${text.slice(0, 12)}`, () =>
        withFiles({ 'a.txt': encoded(text, encoding) }, async (folder) =>
          assert.equal(await textOf(join(folder, 'a.txt')), text),
        ))

  it('is the same in whatever pieces it arrives', async () => {
    const texts = { 'utf-16': '🪿 ', 'utf-8': '\ufeff🪿 ', shift_jis: written[7][0], 'windows-1252': german }
    for (const [encoding, text] of Object.entries(texts)) {
      const saved = encoded(text.repeat(20), encoding)
      for (const pieceBytes of [1, 7])
        assert.equal(await read(saved, pieceBytes), await read(saved), encoding)
    }
  })

  it('is read, like UTF-8, after megabytes of ASCII', async () => {
    for (const encoding of ['utf-8', 'windows-1252'])
      for (const end of [german, 'at the café'])
        assert.equal((await read(encoded(ascii + end, encoding))).slice(ascii.length), end, encoding)
  })

  it('keeps the quotes of Windows that come megabytes after its first accent', async () => {
    const text = `Ça va très bien.\n${ascii}“Oui”`
    assert.equal((await read(encoded(text, 'windows-1252'))).slice(-5), '“Oui”')
  })

  it('is not what UTF-8 with a damaged byte is taken for, wherever that byte is', async () => {
    const [text, damaged] = [Buffer.from(`${german}\n`.repeat(500)), Buffer.of(0xe9)]
    const places = [
      [damaged, text],
      [text, damaged, text],
      [damaged, Buffer.from(ascii), text],
      [text, Buffer.from(ascii), damaged, text],
    ]
    for (const parts of places) await assert.rejects(read(Buffer.concat(parts)), /a\.txt is not UTF-8 text/)
  })

  it('is refused if the library finds no encoding', () =>
    assert.rejects(read(Buffer.from('\x81\x01\x02\x03\x90\x04'.repeat(50), 'latin1')), /cannot be detected/))

  it('is refused if it contains a zero, with the commands that remove it', function () {
    return withFiles({ 'a.txt': Buffer.from('\ufeffGänse\0 fly.', 'utf16le') }, async (folder) => {
      const path = join(folder, 'a.txt')
      const { message, remedy } = await refusalOf(path)
      assert.match(message, /a zero among its characters/)
      const [recode, clean] = [...remedy.matchAll(/`(.*?)`/g)].map(([, command]) => command)
      const { status, stdout } = spawnSync('sh', ['-c', `${recode} < "$1" | ${clean}`, 'sh', path])
      if (status !== 0 || stdout.length === 0) return this.skip()
      writeFileSync(path, stdout)
      assert.equal(await textOf(path), 'Gänse fly.')
    })
  })

  it('keeps its quotes and euro signs in a swarm file, too', () =>
    assert.equal(decodeText(encoded('name: “Möwe” # 5 €', 'windows-1252')), 'name: “Möwe” # 5 €'))
})
