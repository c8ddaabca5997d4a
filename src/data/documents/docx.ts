// The text of a Word document and its footnotes, with tracked changes accepted.
import type { CorpusStats } from '../corpus-stats.js'
import type { DataFile } from '../data-file.js'
import { Archive } from './archive.js'
import { mainPartOf, relationsOf, walk } from './xml.js'

/** Deleted text, earlier formatting, a second copy of each text box, and the pronunciation above Japanese words. */
const skip = ['del', 'moveFrom', 'rPrChange', 'pPrChange', 'Fallback', 'rt']
const characters = new Map(Object.entries({ tab: '\t', ptab: '\t', br: '\n', cr: '\n', noBreakHyphen: '-' }))

const withoutLayout = (path: string): string =>
  `The equations of ${path} lose their fraction bars, powers and brackets, so that ½ is read as 12. If they matter, write them as plain text.`

export async function textOfDocx(file: DataFile, found: CorpusStats): Promise<string> {
  const archive = await Archive.open(file)
  const main = await mainPartOf(archive)
  const related = await relationsOf(archive, main)
  const notes = ['footnotes', 'endnotes'].flatMap(
    (kind) => related.find(({ type }) => type === kind)?.path ?? [],
  )
  const texts: string[] = []
  for (const part of [main, ...notes]) texts.push(await textOf(archive, part, found))
  return texts.filter((text) => text !== '').join('\n\n')
}

async function textOf(archive: Archive, part: string, found: CorpusStats): Promise<string> {
  const parts: string[] = []
  /** What comes before the next text, if any follows. */
  let [gap, bullet] = ['', '']
  let cells = 0
  let isHidden = false
  const write = (text = '') => {
    if (isHidden || text === '') return
    parts.push(gap + bullet + text)
    gap = bullet = ''
  }
  await walk(archive, part, {
    skip,
    open(name, { val = 'true' }, parent) {
      if (name === 'r') isHidden = false
      else if (name === 'vanish') isHidden = /^(1|true|on)$/.test(val)
      else if (name === 'tbl') gap = '\n\n'
      else if (name === 'tc') cells += 1
      else if (name === 'p') gap ||= cells > 0 ? ' ' : '\n\n'
      else if (name === 'numId' && val !== '0') bullet = '- '
      else if (parent === 'r') write(characters.get(name))
    },
    text: (text, parent) => parent === 't' && write(text),
    close(name) {
      if (name === 'oMath') found.warn(withoutLayout(archive.path))
      else if (name === 'p') bullet = ''
      else if (name === 'tr') gap = '\n'
      else if (name === 'tbl' || name === 'txbxContent') gap = '\n\n'
      if (name !== 'tc') return
      cells -= 1
      gap += '\t'
    },
  })
  return parts.join('').trim()
}
