// Walks through the XML files in an archive without building a tree.
import { posix } from 'node:path'
import { Parser } from 'htmlparser2'
import { decodeWith, markedEncoding } from '../../base/node/text-encoding.js'
import type { DataFile } from '../corpus/data-file.js'
import { Archive } from './archive.js'
import { maxDepth, tooDeep } from './unreadable.js'

export type Attributes = Readonly<Record<string, string | undefined>>

/** Names come without their prefix, which each program chooses for itself. */
interface Visitor {
  /** Elements that are passed over with all that is in them. */
  readonly skip?: readonly string[]
  skipped?(name: string, parent?: string): void
  open?(name: string, attributes: Attributes, parent?: string): void
  text?(text: string, parent?: string): void
  close?(name: string): void
}

export const local = (name: string): string => name.slice(name.indexOf(':') + 1)

function withLocalNames(attributes: Record<string, string>): Attributes {
  for (const key in attributes)
    if (key.includes(':') && !key.startsWith('xmlns')) attributes[local(key)] = attributes[key]
  return attributes
}

/** @param part undefined for an optional one that the archive lacks */
export async function walk(archive: Archive, part: string | undefined, visit: Visitor): Promise<void> {
  if (part === undefined) return
  const { skip = [] } = visit
  const open: string[] = []
  let skipped = 0
  const parser = new Parser(
    {
      onopentag(tag, all) {
        const name = local(tag)
        if (open.push(name) > maxDepth) throw tooDeep(archive.path)
        if (skipped > 0 || skip.includes(name)) skipped += 1
        else visit.open?.(name, withLocalNames(all), open.at(-2))
        if (skipped === 1) visit.skipped?.(name, open.at(-2))
      },
      ontext: (text) => skipped === 0 && visit.text?.(text, open.at(-1)),
      onclosetag(tag) {
        open.pop()
        if (skipped > 0) skipped -= 1
        else visit.close?.(local(tag))
      },
    },
    { xmlMode: true },
  )
  const bytes = await archive.read(part)
  parser.write(decodeWith(markedEncoding(bytes) ?? 'utf-8', bytes))
  if (open.length > 0) throw new Error(`${part} is cut off`)
}

/** The attributes of all elements with that name. */
export async function elements(
  archive: Archive,
  part: string,
  wanted: string,
): Promise<readonly Attributes[]> {
  const found: Attributes[] = []
  await walk(archive, part, { open: (name, attributes) => name === wanted && found.push(attributes) })
  return found
}

/** Where a link in a part leads. */
export const linked = (part: string, target: string): string =>
  posix.resolve('/', posix.dirname(part), target).slice(1)

/** The parts of an Office document that one of them refers to. */
async function relationsOf(archive: Archive, part: string) {
  const list = linked(part, `_rels/${posix.basename(part)}.rels`)
  const all = archive.has(list) ? await elements(archive, list, 'Relationship') : []
  return all.map(({ Id, Type = '', Target = '' }) => ({
    id: Id,
    type: posix.basename(Type),
    path: linked(part, Target),
  }))
}

export async function mainPartOf(archive: Archive): Promise<string> {
  const main = (await relationsOf(archive, '')).find(({ type }) => type === 'officeDocument')
  if (main === undefined) throw new Error('its main part is missing')
  return main.path
}

/** Opens a Word or Excel file. `partOf` finds an optional part, such as its styles. */
export async function openOffice(file: DataFile) {
  const archive = await Archive.open(file)
  const main = await mainPartOf(archive)
  const related = await relationsOf(archive, main)
  const partOf = (kind: string) => related.find(({ type, path }) => type === kind && archive.has(path))?.path
  return { archive, main, related, partOf }
}
