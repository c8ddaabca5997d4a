// Divides local files into splits, with the help of their dataset card and the names of their sheets.
import { basename, relative, sep } from 'node:path'
import type { LeftOut } from '../../protocol/ports/corpus-summary.js'
import type { DataFile, FileFormat } from '../corpus/data-file.js'
import { decompressedName } from '../formats/bytes.js'
import { localSubset } from '../hub/splits.js'
import { type ChosenSplits, chooseSplits, requestedNames, type SplitRequest } from './choose-splits.js'
import { type Candidate, isShard, parseSplit } from './split-names.js'

/** The formats that hold records. If a split exists in several, the first is preferred. */
const recordFormats: readonly FileFormat['kind'][] = [
  'parquet',
  'arrow',
  'json-lines',
  'json-list',
  'json-values',
  'table',
  'xlsx',
  'ids',
]
const rankOf = ({ form }: DataFile): number => recordFormats.indexOf(form?.kind ?? 'text')

export const hasRecords = (file: DataFile): boolean => rankOf(file) >= 0

export const asLeftOut = ({ file, why }: ChosenSplits<DataFile>['unused'][number]): LeftOut => ({
  path: file.name,
  bytes: file.bytes,
  why,
})

/**
 * @param folder below which names count; for a single file, that file
 * @param descriptions the files beside the data, which may include its card
 * @throws UserError as `chooseSplits` does, or if the subset is unknown
 */
export async function localSplits(
  corpus: string,
  folder: string,
  files: readonly DataFile[],
  descriptions: readonly DataFile[],
  request: SplitRequest,
): Promise<ChosenSplits<DataFile>> {
  const pathOf = ({ name }: DataFile) => relative(folder, name).replaceAll(sep, '/') || basename(name)
  const card = await cardOf(descriptions.find((file) => pathOf(file) === 'README.md'))
  const all = files.map((file) => ({ file, path: pathOf(file) }))
  const subset = localSubset(corpus, all, card, request.subset ?? null).map(
    ({ file: { file }, ...place }) => ({
      ...place,
      file,
      hasRecords: hasRecords(file) || isShard(place.path) || place.declared !== undefined,
    }),
  )
  const copies = inOtherFormats(subset)
  const inside = new Set(subset.map(({ file }) => file))
  const outside =
    request.subset === undefined
      ? 'the dataset card, README.md, chooses other files'
      : `it is not in the subset ${request.subset}`
  const unused = [
    ...files.filter((file) => !inside.has(file)).map((file) => ({ file, why: outside })),
    ...[...copies].map((file) => ({ file, why: 'a file of the same name in another format is preferred' })),
  ]
  const requested = [request.split, request.validationSplit].flatMap((value) =>
    value === undefined ? [] : requestedNames(value),
  )
  const candidates: Candidate<DataFile>[] = []
  for (const one of subset.filter(({ file }) => !copies.has(file))) {
    const isAlone = one.file.name === corpus
    const sheets = await sheetsAsSplits(one.file, requested, isAlone)
    if (sheets.length === 0) candidates.push(one)
    for (const { name, isHidden } of sheets) {
      const isOptional = !requested.includes(name.toLowerCase())
      const file = { ...one.file, name: `${one.file.name}/${name}`, sheet: name, isOptional }
      if (isHidden) unused.push({ file, why: 'it is a hidden sheet' })
      else candidates.push({ ...one, file, path: isAlone ? name : `${one.path}/${name}` })
    }
  }
  const chosen = chooseSplits(corpus, candidates, request, request.subset ?? basename(corpus))
  return { ...chosen, unused: [...chosen.unused, ...unused] }
}

/** The YAML at the top of a README; null if it has none that is valid, as then it is no dataset card. */
async function cardOf(readme: DataFile | undefined): Promise<unknown> {
  if (readme === undefined) return null
  const text = new TextDecoder().decode(await readme.read(0, readme.bytes))
  const [, metadata] = /^\s*---\r?\n(.*?)\r?\n---/s.exec(text) ?? []
  if (metadata === undefined) return null
  const document = (await import('yaml')).parseDocument(metadata)
  return document.errors.length > 0 ? null : document.toJS()
}

/** Finds `train.csv` beside `train.parquet`, which would repeat every example. */
function inOtherFormats(candidates: readonly Candidate<DataFile>[]): ReadonlySet<DataFile> {
  const splits = candidates.filter(({ file, path }) => hasRecords(file) && parseSplit(path).kind !== null)
  const preferred = new Map<string, DataFile>()
  const copies = new Set<DataFile>()
  for (const { file, path } of splits.sort((a, b) => rankOf(a.file) - rankOf(b.file))) {
    const stem = decompressedName(path).replace(/\.[a-z]+$/i, '')
    if (preferred.getOrInsert(stem, file) !== file) copies.add(file)
  }
  return copies
}

/** The sheets of a workbook if any of them is a split; empty for a file that is read as a whole. */
async function sheetsAsSplits(file: DataFile, requested: readonly string[], isAlone: boolean) {
  if (file.form?.kind !== 'xlsx') return []
  const { sheetNamesOf } = await import('../documents/xlsx.js')
  // A damaged workbook is reported when it is read.
  const sheets = await sheetNamesOf(file).catch(() => [])
  const visible = sheets.filter(({ isHidden }) => !isHidden)
  if (isAlone && requested.length > 0 && visible.length > 0) return sheets
  if (isAlone && visible.length === 1) return []
  const isSplit = (name: string) => parseSplit(name).kind !== null || requested.includes(name.toLowerCase())
  return visible.some(({ name }) => isSplit(name)) ? sheets : []
}
