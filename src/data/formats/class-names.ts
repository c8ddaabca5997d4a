// Names the classes that a dataset stores as numbers. The `datasets` library describes each column as a "feature",
// in the metadata of its Parquet and Arrow files.
import { isObject } from '../../base/records.js'
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { asJson, fieldsOf } from '../chat/values.js'

export const featuresKey = 'huggingface'

/** The feature of each column; empty if the metadata has none. */
export const featuresIn = (metadata = ''): Fields =>
  fieldsOf(fieldsOf(fieldsOf(asJson(metadata)).info).features)

/** The same features, in which each class is named by its number. */
export const withNumbersAsNames = (features: Fields): Fields =>
  JSON.parse(JSON.stringify(features), (_, one) => {
    const names = classNamesOf(one)
    return names === null ? one : { ...one, names: [...names.keys()] }
  })

export const classNamesOf = (feature: unknown): readonly unknown[] | null =>
  isObject(feature) && feature._type === 'ClassLabel' && Array.isArray(feature.names) ? feature.names : null

export const unlabelled = (): UnusableConversation =>
  new UnusableConversation('there is no label (-1)', 'use a split with labels; test sets often have none')

/**
 * The value with a name for each class number, also within lists and records.
 *
 * @throws UnusableConversation if a number stands for no class
 */
export function withClassNames(value: unknown, feature: unknown): unknown {
  if (feature === undefined) return value
  const element = elementOf(feature)
  if (Array.isArray(value)) return value.map((one) => withClassNames(one, element))
  if (isObject(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [key, withClassNames(one, featureAt(feature, key))]),
    )
  const names = classNamesOf(element)
  if (names === null || typeof value !== 'number') return value
  if (value === -1) throw unlabelled()
  if (names[value] !== undefined) return names[value]
  throw new UnusableConversation(
    `the label is none of the ${names.length} classes that the file's metadata names`,
    'correct the metadata, or save the table as CSV to learn the numbers',
  )
}

/** The feature of a field, or of that field in each element of a list. */
export function featureAt(feature: unknown, key: string): unknown {
  const element = elementOf(feature)
  return isObject(element) && !/^-?\d+$/.test(key) ? element[key] : element
}

/** What a list consists of; any other feature stays as it is. */
function elementOf(feature: unknown): unknown {
  if (Array.isArray(feature)) return feature[0]
  return isObject(feature) && '_type' in feature ? (feature.feature ?? feature) : feature
}
