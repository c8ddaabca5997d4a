// Recovers the numbers, lists and records that a table without types has written as text.
import { unpacked } from '../chat/values.js'

/** Parses a cell as a decimal number; undefined if it is something else. */
export function numberIn(value: unknown): number | undefined {
  if (typeof value === 'number') return value
  return typeof value === 'string' && /^-?\d+(\.\d+)?$/.test(value.trim()) ? Number(value) : undefined
}

/** A string and the space before the next one, or what NumPy writes around a list. */
const numpyParts =
  /('[^'\\]*(?:\\.[^'\\]*)*'?|"[^"\\]*(?:\\.[^"\\]*)*"?)(\s+(?=['"]))?|array\(|(?:,\s+dtype=\w+)?\)/gs

/** Parses a list or record in a cell, like `unpacked`. It also reads NumPy arrays: `['a' 'b']` and `array([1])`. */
export function parseCell(value: unknown): unknown {
  const usual = unpacked(value)
  if (typeof usual !== 'string' || !/^\s*[[{]/.test(usual)) return usual
  const parsed = unpacked(usual.replace(numpyParts, (_, text = '', gap) => (gap ? `${text},` : text)))
  return typeof parsed === 'string' ? value : parsed
}
