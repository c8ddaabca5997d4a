// Runs Jinja within limits, because templates come from strangers. Work is counted, not timed, so that every
// machine accepts the same conversations.
import { Environment, Interpreter, type Template } from '@huggingface/jinja'
import type { Node } from './as-in-python.js'
import { toValue, type Value } from './values.js'

/** The template needs more than any real one. The message completes "it ...". */
export class TemplateLimitExceeded extends Error {}

/** The template has called `raise_exception`. */
export class TemplateRejection extends Error {}

/** The maximum length of a `range`, as in Python's Jinja sandbox. */
const longestRange = 100_000
const deepest = 64
/** Sizes are in characters; an element of a list or mapping counts as this many. */
const elementSize = 16
/** Handling a value of this size counts as one step. */
const sizePerStep = 64

/** The limits grow with the size of the variables. */
const limitsFor = (size: number) => ({
  steps: Math.min(100_000 + 50 * size, 10_000_000),
  size: 2_000_000 + 8 * size,
  /** The limit on estimated sizes. It is generous, because estimates are far too high for ordinary arguments. */
  estimate: 64_000_000 + 64 * size,
})

/** @throws TemplateLimitExceeded, or Error if the template fails */
export function render(
  { parsed }: Pick<Template, 'parsed'>,
  variables: Readonly<Record<string, unknown>>,
): string {
  const environment = new Environment(globalScope)
  const given = Object.entries(variables).map(([name, value]) => environment.set(name, value) as Value)
  return new BoundedInterpreter(environment, given).evaluate({ ...parsed }, environment).value as string
}

/** The globals of a template. The library does not export its own, and its `range` has no limit. */
const globals = {
  ...{ true: true, false: false, none: null, True: true, False: false, None: null },
  raise_exception: (message: string) => {
    throw new TemplateRejection(message)
  },
  range: (first: number, second?: number, step = 1) => {
    const [start, stop] = second === undefined ? [0, first] : [first, second]
    if (step === 0) throw new Error('the step of a range must not be zero')
    const length = Math.ceil((stop - start) / step)
    if (length > longestRange)
      throw new TemplateLimitExceeded(`makes a range of more than ${longestRange} numbers`)
    return Array.from({ length }, (_, i) => start + i * step)
  },
}

/** Shared by all renderings: a template assigns only to its own scope. */
const globalScope = new Environment()
for (const [name, value] of Object.entries(globals)) globalScope.set(name, value)

type Arguments = readonly [positional: readonly Value[], named: ReadonlyMap<string, Value>]

/** The interpreter's methods that we use. All but `evaluate` are private; tests fail if one is no longer called. */
declare class Hooks {
  constructor(environment: Environment)
  evaluate(node: Node | undefined, environment: Environment): Value
  renderBlock(nodes: readonly Node[], environment: Environment): string
  applyFilter(operand: Value, filter: Node, environment: Environment): Value
  evaluateArguments(nodes: readonly Node[], environment: Environment): Arguments
}

interface Measure {
  readonly size: number
  readonly depth: number
  /** Whether it contains a namespace, the only kind of value that a template can change. */
  readonly canChange: boolean
}

/** Filters that repeat an argument for each part of their operand, and so could fill the memory in one step. */
const multiplying: ReadonlySet<unknown> = new Set([
  'replace',
  'join',
  'indent',
  'tojson',
  'format',
  '*',
  'map',
  'select',
  'reject',
  'selectattr',
  'rejectattr',
])

const tooLarge = () =>
  new TemplateLimitExceeded('makes a text or list with millions of characters more than the conversation')

class BoundedInterpreter extends (Interpreter as unknown as typeof Hooks) {
  #limits = limitsFor(Number.POSITIVE_INFINITY)
  readonly #measures = new Map<Value, Measure>()
  #steps = 0
  #longestText = 0
  /** The operand of a multiplying filter whose arguments come next. */
  #operand: Value | null = null

  constructor(environment: Environment, given: readonly Value[]) {
    super(environment)
    this.#limits = limitsFor(given.reduce((sum, value) => sum + this.#measure(value).size, 0))
  }

  override evaluate(node: Node | undefined, environment: Environment): Value {
    const result = super.evaluate(node, environment)
    // The filter `first` gives nothing for an empty list.
    if (result === undefined) return result
    const { value } = result
    const length = typeof value === 'string' ? value.length : 0
    this.#handle(typeof value === 'object' ? this.#measure(result).size : length)
    this.#longestText = Math.max(this.#longestText, length)
    return node?.type === 'MemberExpression' && result.type === 'FunctionValue'
      ? this.#method(result)
      : result
  }

  override renderBlock(nodes: readonly Node[], environment: Environment): string {
    this.#spend(nodes.length)
    const text = super.renderBlock(nodes, environment)
    this.#handle(text.length)
    return text
  }

  override applyFilter(operand: Value, filter: Node, environment: Environment): Value {
    if (multiplying.has(filter.callee?.value)) this.#operand = operand
    if (filter.compute === undefined) return super.applyFilter(operand, filter, environment)
    const [args, named] = this.evaluateArguments(filter.args ?? [], environment)
    const library = (value: string, item: Value) =>
      super.applyFilter(item, { type: 'Identifier', value }, environment)
    return filter.compute(operand ?? toValue(undefined), { args, named, library })
  }

  override evaluateArguments(nodes: readonly Node[], environment: Environment): Arguments {
    const operand = this.#operand
    this.#operand = null
    const [positional, named] = super.evaluateArguments(nodes, environment)
    if (operand !== null)
      for (const one of [...positional, ...named.values()])
        this.#expect(
          this.#measure(operand).size * (typeof one.value === 'number' ? one.value : this.#measure(one).size),
        )
    return [positional, named]
  }

  /** Guards `text.replace(old, new)`, which multiplies too. Its text is among those evaluated so far. */
  #method(method: Value): Value {
    const call = method.value as (given: readonly Value[], scope: Environment) => Value
    const value: typeof call = (given, scope) => {
      if (typeof given[1]?.value === 'string') this.#expect(this.#longestText * given[1].value.length)
      return call(given, scope)
    }
    return Object.create(method, { value: { value } })
  }

  #measure(value: Value | undefined, level = 0): Measure {
    const inner = value?.value
    if (value === undefined || typeof inner !== 'object' || inner === null)
      return { size: typeof inner === 'string' ? inner.length : 0, depth: 0, canChange: false }
    const known = this.#measures.get(value)
    if (level + (known?.depth ?? 0) > deepest)
      throw new TemplateLimitExceeded(`nests values more than ${deepest} deep`)
    if (known !== undefined) return known
    const measure = { size: 0, depth: 0, canChange: value.type === 'NamespaceValue' }
    const elements = inner as Value[] | Map<string, Value>
    elements.forEach((element: Value, key: number | string) => {
      this.#spend(1)
      const { size, depth, canChange } = this.#measure(element, level + 1)
      measure.size += size + elementSize + (typeof key === 'string' ? key.length : 0)
      measure.depth = Math.max(measure.depth, depth + 1)
      measure.canChange ||= canChange
    })
    if (!measure.canChange) this.#measures.set(value, measure)
    return measure
  }

  #handle(size: number): void {
    if (size > this.#limits.size) throw tooLarge()
    this.#spend(1 + size / sizePerStep)
  }

  #expect(estimate: number): void {
    if (estimate > this.#limits.estimate) throw tooLarge()
  }

  #spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > this.#limits.steps)
      throw new TemplateLimitExceeded(
        'takes too many steps: the limit is 100000 and 50 for each character, but at most 10 million',
      )
  }
}
