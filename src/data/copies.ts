// Finds files whose text a folder has twice, which would let a model train on what is held out.
import { basename, extname } from 'node:path'
import { contentName } from '../base/node/content-name.js'
import type { DataFile, FileFormat } from './data-file.js'

/** The endings of the files that are read instead of a document with the same name. */
const conversions: Partial<Record<FileFormat['kind'], readonly string[]>> = {
  pdf: ['.txt', '.docx', '.epub', '.rtf'],
  docx: ['.txt'],
  epub: ['.txt'],
  rtf: ['.txt', '.docx'],
  xlsx: ['.csv', '.tsv'],
}

/** @returns why each copy is skipped */
export async function copiesAmong(files: readonly DataFile[]): Promise<ReadonlyMap<DataFile, string>> {
  const names = new Set(files.map(({ name }) => name))
  const copies = new Map<DataFile, string>()
  for (const file of files) {
    const { name, form = { kind: 'text' } } = file
    const stem = name.slice(0, name.length - extname(name).length)
    const other = conversions[form.kind]?.find((ending) => stem + ending !== name && names.has(stem + ending))
    if (other !== undefined) copies.set(file, `the ${other} file of the same name is read instead`)
  }
  const keyOf = ({ name, bytes }: DataFile) => `${basename(name)} ${bytes}`
  const packed = files.filter(({ isPacked }) => isPacked)
  const keys = new Set(packed.map(keyOf))
  const seen = new Set<string>()
  const loose = files.filter((file) => !file.isPacked && keys.has(keyOf(file)))
  for (const file of [...loose, ...packed]) {
    const content = keyOf(file) + contentName(await file.read(0, file.bytes))
    if (file.isPacked && seen.has(content)) copies.set(file, 'it is a copy of another file in the folder')
    seen.add(content)
  }
  return copies
}
