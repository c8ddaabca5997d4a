// The text of an e-book, with its chapters in reading order.
import { unescape as unescaped } from 'node:querystring'
import type { DataFile } from '../corpus/data-file.js'
import { streamOf } from '../formats/bytes.js'
import { utf8Of } from '../formats/encoding.js'
import { textOfHtml } from '../formats/html.js'
import { StyleSheet } from '../formats/html-styles.js'
import { Archive } from './archive.js'
import { sizeLimit, Unreadable } from './unreadable.js'
import { elements, linked } from './xml.js'

const encryption = 'META-INF/encryption.xml'

export async function textOfEpub(file: DataFile): Promise<string> {
  const archive = await Archive.open(file)
  const chapters = await chaptersOf(archive)
  // Many books without DRM list their fonts here.
  const locked = archive.has(encryption) ? await elements(archive, encryption, 'CipherReference') : []
  if (locked.some(({ URI = '' }) => chapters.has(unescaped(URI))))
    throw new Unreadable(file.name, 'is encrypted by DRM', 'get an edition without DRM, and use that file')
  const styles = new StyleSheet()
  for (const name of archive.names) if (/\.css$/i.test(name)) styles.add(String(await archive.read(name)))
  const book = { path: file.name, isPart: true, styles, grow: sizeLimit(file.name) }
  const texts: string[] = []
  for (const chapter of chapters) {
    const bytes = streamOf(await archive.read(chapter))
    texts.push(await textOfHtml(utf8Of({ name: file.name, bytes, onEncoding: () => {} }), book))
  }
  return texts.filter((text) => text !== '').join('\n\n')
}

async function chaptersOf(archive: Archive): Promise<ReadonlySet<string>> {
  const [root] = await elements(archive, 'META-INF/container.xml', 'rootfile')
  const list = root?.['full-path']
  if (list === undefined) throw new Error('it has no list of chapters')
  const items = new Map((await elements(archive, list, 'item')).map((item) => [item.id, item]))
  const paths = (await elements(archive, list, 'itemref')).flatMap(({ idref }) => {
    const { href = '', properties = '', 'media-type': type = '' } = items.get(idref) ?? {}
    return type.includes('html') && !/\bnav\b/.test(properties) ? [linked(list, unescaped(href))] : []
  })
  return new Set(paths)
}
