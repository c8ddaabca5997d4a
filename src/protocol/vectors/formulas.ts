// Formulas for the elements of vectors, one per line: `m = beta * m + g`. They may only use operations whose rounding
// IEEE 754 defines exactly, so evaluating them in the written order gives the same bits everywhere.

/** The functions, each with its number of arguments. */
const arities = { sqrt: 1, abs: 1, sign: 1, min: 2, max: 2, pow: 2 } as const
export type FunctionName = keyof typeof arities
export const isFunction = (word: string): word is FunctionName => Object.hasOwn(arities, word)

/** Bounds how deeply a formula nests. */
export const maxWords = 64

export class FormulaError extends Error {}

export type Operator = '+' | '-' | '*' | '/'

export type Expression =
  | { readonly kind: 'number'; readonly value: number }
  | { readonly kind: 'name'; readonly name: string }
  | { readonly kind: 'call'; readonly name: FunctionName; readonly of: readonly Expression[] }
  | {
      readonly kind: 'operation'
      readonly operator: Operator
      readonly left: Expression
      readonly right: Expression
    }

/** Assigns a value to a name. Later formulas read the new value. */
export interface Formula {
  readonly name: string
  readonly value: Expression
}

/**
 * A semicolon also ends a formula, and `#` starts a comment.
 *
 * @throws FormulaError naming the line and the word that cannot be parsed
 */
export function parseFormulas(text: string): Formula[] {
  const lines = text
    .replace(/#.*/g, '')
    .split(/[\n;]/)
    .filter((line) => line.trim() !== '')
  return lines.map((line) => new Line(line).formula())
}

/** Parses one line from left to right, with a method for each grammar rule. */
class Line {
  readonly #words: string[]
  #next = 0

  constructor(private readonly text: string) {
    this.#words = text.match(/[a-z]\w*|[\d.]+(?:e[+-]?\d+)?|\S/gi) ?? []
  }

  formula(): Formula {
    if (this.#words.length > maxWords)
      throw this.#error(`has more than ${maxWords} names, numbers and signs; split it`)
    const name = this.#take()
    if (!isName(name) || this.#take() !== '=') throw this.#wrong()
    const value = this.#sum()
    if (this.#next < this.#words.length) {
      this.#next += 1
      throw this.#wrong()
    }
    return { name, value }
  }

  /** A sum of terms, evaluated from left to right. */
  #sum(): Expression {
    return this.#operations(['+', '-'], () => this.#operations(['*', '/'], () => this.#factor()))
  }

  #operations(operators: readonly Operator[], operand: () => Expression): Expression {
    let left = operand()
    for (;;) {
      const operator = operators.find((one) => one === this.#words[this.#next])
      if (operator === undefined) return left
      this.#next += 1
      left = { kind: 'operation', operator, left, right: operand() }
    }
  }

  #factor(): Expression {
    const word = this.#take()
    if (word === '(') return this.#sumBefore(')')
    if (word === '-')
      return { kind: 'operation', operator: '*', left: { kind: 'number', value: -1 }, right: this.#factor() }
    if (isFunction(word)) return this.#call(word)
    if (isName(word) && this.#words[this.#next] === '(')
      throw this.#error(`calls ${word}, but the functions are ${Object.keys(arities).join(', ')}`)
    if (isName(word)) return { kind: 'name', name: word }
    const value = Number(word || Number.NaN)
    if (Number.isNaN(value)) throw this.#wrong()
    if (Math.fround(value) === Infinity)
      throw this.#error(`has the number ${word}, which is too large for fp32`)
    return { kind: 'number', value }
  }

  #call(name: FunctionName): Expression {
    if (this.#take() !== '(') throw this.#wrong()
    const ends = arities[name] === 1 ? [')'] : [',', ')']
    return { kind: 'call', name, of: ends.map((end) => this.#sumBefore(end)) }
  }

  #sumBefore(end: string): Expression {
    const inner = this.#sum()
    if (this.#take() !== end) throw this.#wrong()
    return inner
  }

  /** @returns the next word, or an empty one at the end */
  #take(): string {
    return this.#words[this.#next++] ?? ''
  }

  /** The error for the word taken last. */
  #wrong(): FormulaError {
    const word = this.#words[this.#next - 1]
    const place = word === undefined ? 'ends too early' : `has an unexpected '${word}' as word ${this.#next}`
    return this.#error(place)
  }

  #error(problem: string): FormulaError {
    return new FormulaError(`the formula '${this.text.trim()}' ${problem}`)
  }
}

const isName = (word: string): boolean => /^[a-z]/i.test(word) && !isFunction(word)

export function namesIn(expression: Expression): readonly string[] {
  switch (expression.kind) {
    case 'number':
      return []
    case 'name':
      return [expression.name]
    case 'call':
      return expression.of.flatMap(namesIn)
    case 'operation':
      return [...namesIn(expression.left), ...namesIn(expression.right)]
  }
}

/** The names that are used before a formula has given them a value. */
export function freeNames(formulas: readonly Formula[]): string[] {
  const [free, given] = [new Set<string>(), new Set<string>()]
  for (const { name, value } of formulas) {
    for (const used of namesIn(value)) if (!given.has(used)) free.add(used)
    given.add(name)
  }
  return [...free]
}
