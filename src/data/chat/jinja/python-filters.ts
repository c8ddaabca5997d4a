// The filters, tests and operators that the Jinja library lacks, or computes differently from Python's Jinja.
import { Environment } from '@huggingface/jinja'
import { sum } from '../../../base/statistics.js'
import { areEqual, isTruthy, itemsOf, repr, str, toList, toValue, type Value } from './values.js'

export interface FilterCall {
  readonly args: readonly Value[]
  readonly named: ReadonlyMap<string, Value>
  /** Applies a filter of the library that takes no arguments. */
  readonly library: (name: string, operand: Value) => Value
}

export type Filter = (operand: Value, call: FilterCall) => Value
type Test = (operand: Value, argument: Value) => boolean

const missing = toValue(undefined)
const numberIn = ({ value }: Value) => value as number
const asFloat = (value: number): Value => Object.assign(toValue(0.5), { value })
const isFloat = ({ type }: Value) => type === 'FloatValue'

const named = <One>(table: Record<string, One>): [string, One][] =>
  Object.entries(table).flatMap(([names, one]) => names.split(' ').map((name): [string, One] => [name, one]))

export const pythonTests: ReadonlyMap<string, Test> = new Map(
  named<Test>({
    '== eq equalto': areEqual,
    '!= ne': (a, b) => !areEqual(a, b),
    '< lt lessthan': (a, b) => numberIn(a) < numberIn(b),
    '<= le': (a, b) => numberIn(a) <= numberIn(b),
    '> gt greaterthan': (a, b) => numberIn(a) > numberIn(b),
    '>= ge': (a, b) => numberIn(a) >= numberIn(b),
    in: (a, b) =>
      typeof b.value === 'string' ? b.value.includes(str(a)) : itemsOf(b).some((one) => areEqual(a, one)),
    float: isFloat,
    iterable: ({ type }) => /^(Array|Tuple|Object|String|Undefined)Value$/.test(type),
  }),
)

const libraryTests = new Environment().tests as ReadonlyMap<string, unknown> as ReadonlyMap<string, Test>

function passes(operand: Value, [name, argument]: readonly Value[]): boolean {
  if (name === undefined) return isTruthy(operand)
  const test = pythonTests.get(str(name)) ?? libraryTests.get(str(name))
  if (test === undefined) throw new Error(`there is no test ${str(name)}`)
  return test(operand, argument)
}

const attributeOf = (item: Value, path: Value): Value =>
  str(path)
    .split('.')
    .reduce(
      ({ value }, key) =>
        (value instanceof Map ? value.get(key) : Array.isArray(value) ? value[Number(key)] : null) ?? missing,
      item,
    )

const orElse = (value: Value, fallback: Value): Value => (value.type === missing.type ? fallback : value)

const selecting =
  (wanted: boolean): Filter =>
  (operand, { args }) =>
    toList(itemsOf(operand).filter((item) => passes(item, args) === wanted))

const selectingByAttribute =
  (wanted: boolean): Filter =>
  (operand, { args: [path, ...test] }) =>
    toList(itemsOf(operand).filter((item) => passes(attributeOf(item, path), test) === wanted))

const stripping =
  (left: boolean, right: boolean): Filter =>
  (operand, { args: [characters] }) => {
    const text = str(operand)
    const listed = typeof characters?.value === 'string' ? new Set(characters.value.split('')) : null
    const isStripped = (at: number) => listed?.has(text[at]) ?? /\p{White_Space}/u.test(text[at])
    let [from, to] = [0, text.length]
    while (left && from < to && isStripped(from)) from++
    while (right && from < to && isStripped(to - 1)) to--
    return toValue(text.slice(from, to))
  }

const extreme =
  (comparison: string): Filter =>
  (operand) =>
    itemsOf(operand).reduce(
      (best, item) => (best === missing || pythonTests.get(comparison)!(item, best) ? item : best),
      missing,
    )

/** Python rounds an exact tie to the even digit, and `toFixed` away from zero. */
function rounded(value: number, digits: number): number {
  const isTie = Math.abs(value * 2 ** (digits + 1)) % 2 === 1
  return isTie ? (2 * Math.round((value * 10 ** digits) / 2)) / 10 ** digits : Number(value.toFixed(digits))
}

/** Python's `%` on a text. A width has at most two digits, so that it cannot fill the memory. */
const format: Filter = (operand, { args, named }) => {
  let used = 0
  const convert = (whole: string, key: string, flag: string, width: string, digits: string, type: string) => {
    if (whole === '%%') return '%'
    const value = key === undefined ? args[used++] : named.get(key)
    if (value === undefined || !/[srdif]/.test(type)) throw new Error(`format cannot fill in ${whole}`)
    const places = Number(digits ?? 6)
    const text = /[sr]/.test(type)
      ? (type === 's' ? str : repr)(value).slice(0, digits === undefined ? undefined : places)
      : type === 'f'
        ? rounded(numberIn(value), places).toFixed(places)
        : String(Math.trunc(numberIn(value)))
    if (flag === '0' && /[dif]/.test(type)) return text.padStart(Number(width), '0').replace(/^(0+)-/, '-$1')
    return flag === '-' ? text.padEnd(Number(width)) : text.padStart(Number(width))
  }
  return toValue(str(operand).replace(/%(?:\((\w+)\))?([-0]?)(\d{0,2})(?:\.(\d\d?))?(.?)/g, convert))
}

/** Gives sorted pairs of a value and the items that have it. Texts are compared without regard to case. */
const groupby: Filter = (operand, { args, named }) => {
  const path = args[0] ?? named.get('attribute')
  const groups = new Map<string | number, [Value, Value[]]>()
  for (const item of itemsOf(operand)) {
    const value = orElse(attributeOf(item, path), named.get('default') ?? missing)
    const key = typeof value.value === 'number' ? value.value : str(value).toLowerCase()
    if (!groups.has(key)) groups.set(key, [value, []])
    groups.get(key)![1].push(item)
  }
  const sorted = [...groups].sort(([a], [b]) => (a < b ? -1 : 1))
  return toList(
    sorted.map(([, [grouper, items]]) => {
      const fields = { grouper, list: toList(items) }
      // The library looks up the attributes of a list in `builtins`.
      return Object.defineProperty(toList(Object.values(fields)), 'builtins', {
        value: new Map(Object.entries(fields)),
      })
    }),
  )
}

export const pythonFilters: ReadonlyMap<string, Filter> = new Map(
  named<Filter>({
    string: (operand) => (typeof operand.value === 'string' ? operand : toValue(str(operand))),
    'length count': (operand) =>
      toValue((typeof operand.value === 'string' ? [...operand.value] : itemsOf(operand)).length),
    list: (operand) => toList(itemsOf(operand)),
    first: (operand) => itemsOf(operand).at(0) ?? missing,
    last: (operand) => itemsOf(operand).at(-1) ?? missing,
    min: extreme('<'),
    max: extreme('>'),
    sum: (operand, { named }) => {
      const path = named.get('attribute')
      return toValue(sum(itemsOf(operand).map((item) => numberIn(path ? attributeOf(item, path) : item))))
    },
    round: (operand, { args, named }) => {
      const digits = numberIn(args[0] ?? named.get('precision') ?? toValue(0))
      const method = str(args[1] ?? named.get('method') ?? missing)
      const [value, scale] = [numberIn(operand), 10 ** digits]
      if (method === 'ceil' || method === 'floor') return asFloat(Math[method](value * scale) / scale)
      return (isFloat(operand) ? asFloat : toValue)(rounded(value, digits))
    },
    'default d': (operand, { args: [fallback = toValue(''), ifFalse], named }) =>
      isTruthy(ifFalse ?? named.get('boolean') ?? missing) && !isTruthy(operand)
        ? fallback
        : orElse(operand, fallback),
    'trim strip': stripping(true, true),
    lstrip: stripping(true, false),
    rstrip: stripping(false, true),
    upper: (operand) => toValue(str(operand).toUpperCase()),
    lower: (operand) => toValue(str(operand).toLowerCase()),
    format,
    groupby,
    select: selecting(true),
    reject: selecting(false),
    selectattr: selectingByAttribute(true),
    rejectattr: selectingByAttribute(false),
    map: (operand, call) => {
      const path = call.named.get('attribute')
      const [name, ...more] = call.args.map(str)
      if (more.length > 0) throw new Error('map cannot pass arguments to a filter')
      const mapped = (item: Value) =>
        path === undefined
          ? (pythonFilters.get(name)?.(item, { ...call, args: [] }) ?? call.library(name, item))
          : orElse(attributeOf(item, path), call.named.get('default') ?? missing)
      return toList(itemsOf(operand).map(mapped))
    },
    '*': (operand, { args: [factor] }) => {
      if (typeof operand.value === 'string')
        return toValue(operand.value.repeat(Math.max(0, numberIn(factor))))
      if (typeof operand.value !== 'number' || typeof factor.value !== 'number')
        throw new Error('only a number or a text can be multiplied by a number')
      return (isFloat(operand) || isFloat(factor) ? asFloat : toValue)(operand.value * factor.value)
    },
  }),
)
