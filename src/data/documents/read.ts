// Hands a document to the reader for its kind, each of which is loaded only when needed.
import { quoted } from '../chat/values.js'
import type { DataFile, DocumentKind } from '../corpus/data-file.js'
import type { CorpusStats } from '../corpus/stats.js'
import { MissingColumn } from '../data-error.js'
import { isCompressed } from '../formats/bytes.js'
import type { Rows } from '../formats/document.js'
import type { Records } from '../formats/records.js'
import { damaged, resave, Unreadable, wholeOf } from './unreadable.js'

const described: Readonly<Record<DocumentKind, string>> = {
  pdf: 'a PDF',
  docx: 'a Microsoft Word document',
  xlsx: 'a Microsoft Excel workbook',
  epub: 'an e-book (EPUB)',
  rtf: 'a Rich Text Format document',
  mail: 'a mail',
  mbox: 'a mailbox',
  zip: 'a ZIP archive',
}

export const isDocument = ({ form }: Pick<DataFile, 'form'>): boolean =>
  form !== undefined && form.kind in described

/** @throws UserError that says why it gives no text */
export async function* textsOfDocument(
  file: DataFile,
  kind: DocumentKind,
  records: Records,
  found: CorpusStats,
): Rows {
  try {
    if (kind === 'xlsx') return yield* textsOfWorkbook(file, records, found)
    if (kind === 'mbox') return yield* (await import('./mail.js')).textsOfMailbox(file, found)
    const text = await textOf(file, kind, found)
    if (text.trim() === '')
      throw new Unreadable(file.name, `is ${described[kind]} without text`, `if it shows any, ${resave}`)
    yield text
  } catch (error) {
    throw damaged(file.name, described[kind], error)
  }
}

async function textOf(
  file: DataFile,
  kind: Exclude<DocumentKind, 'xlsx' | 'mbox'>,
  found: CorpusStats,
): Promise<string> {
  switch (kind) {
    case 'pdf':
      return (await import('./pdf.js')).textOfPdf(file, found)
    case 'docx':
      return (await import('./docx.js')).textOfDocx(file, found)
    case 'epub':
      return (await import('./epub.js')).textOfEpub(file)
    case 'rtf':
      return (await import('./rtf.js')).textOfRtf(file.name, await wholeOf(file))
    case 'mail':
      return (await import('./mail.js')).textOfMail(file.name, await wholeOf(file), found)
    case 'zip':
      throw new Unreadable(file.name, 'is an archive within an archive', unpack)
  }
}

/** Reads every visible sheet that has the columns. */
async function* textsOfWorkbook(file: DataFile, records: Records, found: CorpusStats): Rows {
  const [{ sheetsOf }, { textsOfRows }] = await Promise.all([
    import('./xlsx.js'),
    import('../formats/table.js'),
  ])
  const skipped: string[] = []
  let largest = {
    rows: 0,
    error: new Unreadable(file.name, 'has no visible cells', 'choose another file') as Error,
  }
  let isRead = false
  for await (const { name, rows, uncalculated } of sheetsOf(file, records)) {
    if (rows === null) skipped.push(`${quoted(name)} is hidden`)
    if (uncalculated !== undefined) {
      const error = notCalculated(file.name, name, uncalculated.address)
      if (!uncalculated.isHeading) throw error
      // It may be only a summary beside the sheets with the data.
      skipped.push(`${quoted(name)} has formulas that were never calculated`)
      if (rows !== null && rows.length >= largest.rows) largest = { rows: rows.length, error }
      continue
    }
    if (rows === null || rows.length === 0) continue
    try {
      yield* textsOfRows(file, [rows], { kind: 'table', separator: '\t', quotes: 'letters' }, records)
      isRead = true
    } catch (error) {
      if (!(error instanceof MissingColumn)) throw error
      skipped.push(`${quoted(name)} has other columns`)
      if (rows.length > largest.rows) largest = { rows: rows.length, error }
    }
  }
  if (!isRead) throw largest.error
  if (skipped.length > 0) found.warn(`Not all sheets of ${file.name} are read: ${skipped.join('; ')}.`)
}

const notCalculated = (path: string, sheet: string, address: string): Error =>
  new Unreadable(
    path,
    `has formulas that were never calculated, such as ${address} in the sheet ${quoted(sheet)}`,
    'open the workbook, recalculate it (Ctrl+Alt+F9 in Excel, Ctrl+Shift+F9 in LibreOffice), and save it',
  )

const unpack = 'unpack it into a folder, and use that folder'

/** The files in an archive, named as if it were a folder, and without hidden ones. @throws UserError */
export async function filesIn(file: DataFile): Promise<readonly DataFile[]> {
  const { Archive } = await import('./archive.js')
  try {
    const archive = await (isCompressed(file.name) ? Archive.open(file) : Archive.onDisk(file, unpack))
    return archive.names
      .filter((member) => !/(^|\/)(\.[^./]|__MACOSX\/)/.test(member))
      .map((member) => ({
        name: `${file.name}/${member}`,
        member,
        changed: file.changed,
        stamp: file.stamp,
        ...archive.file(member),
      }))
  } catch (error) {
    throw damaged(file.name, described.zip, error)
  }
}
