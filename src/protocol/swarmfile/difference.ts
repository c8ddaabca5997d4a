// Says how two configurations differ, key by key.

import { isObject } from '../../base/records.js'
import { canonicalJson } from './canonical-json.js'

/**
 * Describes how two run configurations (JSON text) differ, naming each key with both values; empty if they
 * agree. If either is not JSON it says so instead of throwing, because the text may come from any peer.
 *
 * @param places the words that follow each of the two values
 * @param meaning what is compared of the value at a path
 */
export function genesisDifference(
  mine: string,
  theirs: string,
  places: readonly [mine: string, theirs: string] = ['here', 'there'],
  meaning = (_path: string, value: unknown): unknown => value,
): string {
  const differences = (a: unknown, b: unknown, path: string): readonly string[] => {
    if (isObject(a) && isObject(b)) {
      const keys = [...new Set([...Object.keys(a), ...Object.keys(b)])].sort()
      return keys.flatMap((key) => differences(a[key], b[key], path === '' ? key : `${path}.${key}`))
    }
    if (textOf(meaning(path, a)) === textOf(meaning(path, b))) return []
    return [`${path || 'the configuration'} is ${textOf(a)} ${places[0]} and ${textOf(b)} ${places[1]}`]
  }
  let values: readonly unknown[]
  try {
    values = [JSON.parse(mine), JSON.parse(theirs)]
  } catch {
    return mine === theirs ? '' : 'the received configuration is not valid JSON'
  }
  return differences(values[0], values[1], '').join('; ')
}

const textOf = (value: unknown): string => (value === undefined ? 'not set' : canonicalJson(value))
