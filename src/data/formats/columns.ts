// Finds the column with the text, tolerating small differences in its name.

/** The default column or field for the text. */
export const usualColumn = 'text'

/** The exact match; otherwise the only match that ignores case and surrounding spaces. */
export function columnIn(names: readonly string[], wanted: string): number | undefined {
  const exact = names.indexOf(wanted)
  if (exact >= 0) return exact
  const plain = (name: string): string => name.trim().toLowerCase()
  const alike = names.flatMap((name, i) => (plain(name) === plain(wanted) ? [i] : []))
  return alike.length === 1 ? alike[0] : undefined
}

/** That column's name as the file spells it. */
export const spelled = (names: readonly string[], wanted: string): string | undefined =>
  names[columnIn(names, wanted) ?? -1]

/** The value of that column in a record, with the same tolerance. */
export function fieldOf(fields: Readonly<Record<string, unknown>>, wanted: string): unknown {
  if (Object.hasOwn(fields, wanted)) return fields[wanted]
  const name = spelled(Object.keys(fields), wanted)
  return name === undefined ? undefined : fields[name]
}

/** Lists column names for a message. They are shortened, because a row mistaken for the header may be long. */
export const listOf = (names: readonly string[]): string =>
  names
    .slice(0, 12)
    .map((name) => name.trim().slice(0, 40))
    .join(', ')
