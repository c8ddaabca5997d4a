// Counts the numbered paragraphs of a Word document, which stores only the rules for their numbers (ECMA-376, 17.9).
import type { Archive } from './archive.js'
import type { Format } from './docx-styles.js'
import { integerIn, numeralOf } from './numerals.js'
import { walk } from './xml.js'

/** The values of the elements that define a level, such as `start`, `numFmt` and `lvlText`. */
type Level = Record<string, string | undefined>

/** An `abstractNum`, or a `num` that refers to one and may override its levels. */
interface List {
  readonly levels: (Level | undefined)[]
  /** The key of the list that it refers to. */
  base?: string
  /** The numbers at which its levels start again when they are first used. */
  readonly restarts: (number | undefined)[]
  /** The latest number on each level. All lists with the same base count together. */
  readonly counts: (number | undefined)[]
}

const depths = [0, 1, 2, 3, 4, 5, 6, 7, 8]
/** Word allows no longer pattern for a label. */
const maxPattern = 255
export const bullet = '- '

export class Lists {
  readonly #lists = new Map<string | undefined, List>()

  static async of(archive: Archive, part?: string): Promise<Lists> {
    const all = new Lists()
    let list: List | undefined
    let level: Level = {}
    let depth = 0
    await walk(archive, part, {
      open(name, { val = 'true', ilvl, numId, abstractNumId }, parent) {
        if (name === 'abstractNum' || name === 'num') {
          list = { levels: [], restarts: [], counts: [] }
          all.#lists.set(`${name} ${numId ?? abstractNumId}`, list)
        }
        if (list === undefined) return
        depth = integerIn(ilvl) ?? depth
        if (name === 'abstractNumId') list.base = `abstractNum ${val}`
        else if (name === 'numStyleLink') list.base = `style ${val}`
        else if (name === 'styleLink') all.#lists.set(`style ${val}`, list)
        else if (name === 'startOverride') list.restarts[depth] = integerIn(val)
        else if (name === 'lvl') list.levels[depth] = level = {}
        else if (parent === 'lvl') level[name] = val.slice(0, maxPattern)
      },
    })
    return all
  }

  /** Counts a paragraph. @returns what stands before its text, such as `2.1 ` */
  next({ list: id = '0', level: given, style = '' }: Format): string {
    if (id === '0') return ''
    const list = this.#lists.get(`num ${id}`)
    const direct = this.#lists.get(list?.base)
    const base = this.#lists.get(direct?.base) ?? direct
    if (list === undefined || base === undefined) return bullet
    const levels = depths.map((at) => list.levels[at] ?? base.levels[at])
    const depth = given ?? depths.find((at) => levels[at]?.pStyle === style) ?? 0
    const level = levels[depth]
    if (level === undefined) return bullet
    const { counts } = base
    for (const at of depths) {
      const start = integerIn(levels[at]?.start) ?? 0
      if (at < depth) counts[at] ??= list.restarts[at] ?? start
      else if (at === depth) counts[at] = list.restarts[at] ?? (counts[at] ?? start - 1) + 1
      else if (depth < (integerIn(levels[at]?.lvlRestart) ?? at)) counts[at] = undefined
    }
    list.restarts[depth] = undefined
    if (level.numFmt === 'bullet') return bullet
    const isAllDecimal = /^(1|true|on)$/.test(level.isLgl ?? '')
    const label = (level.lvlText ?? '')
      .replace(/%([1-9])/g, (_, place) => {
        const { numFmt = '' } = levels[place - 1] ?? {}
        return numeralOf(
          counts[place - 1] ?? 0,
          isAllDecimal && numFmt !== 'decimalZero' ? 'decimal' : numFmt,
        )
      })
      .trim()
    return label && `${label} `
  }
}
