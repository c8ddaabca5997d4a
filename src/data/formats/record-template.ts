// Writes a prompt, an answer or a text from the columns of a record, with Jinja.
import { Template } from '@huggingface/jinja'
import { UserError } from '../../base/user-error.js'
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { render, TemplateLimitExceeded } from '../chat/jinja/sandbox.js'
import { isEmpty, quoted } from '../chat/values.js'
import { dataError } from '../data-error.js'
import { numberIn, parseCell } from './cells.js'
import { withClassNames } from './class-names.js'
import { spelled } from './columns.js'
import type { Selector } from './selectors.js'

/**
 * How a template uses a column. A class is both a name and a number, and a cell of a CSV file may stand for a number
 * or a list, so the use decides: `{{ label }}` writes the name, and `{{ choices[label] }}` takes the number.
 */
type Use = 'text' | 'number' | 'condition' | 'structure'

/** A node of the syntax tree, whose types the library does not export. */
interface Node {
  readonly type: string
  value?: unknown
  [child: string]: unknown
}

const builtIn = /^([tT]rue|[fF]alse|[nN]one|range|raise_exception|namespace|loop|caller)$/
const listFilters = /^(join|first|last|length|list|sort|reverse|unique|map|selectattr|rejectattr|items)$/
const example = "'Is it true that {{ claim }}?'"
/** The name under which `checkExists` is called. It has spaces, so it cannot shadow a template's own variable. */
const checkName = 'check that it exists'

export class RecordTemplate {
  readonly #template: Template
  readonly #variables = new Map<string, { readonly name: string; readonly use: Use }>()
  /** Columns that the template tests before it uses them. */
  readonly #optional = new Set<string>()

  /** @throws UserError if it is invalid, or the same for every record */
  constructor(private readonly source: string) {
    try {
      this.#template = new Template(source)
    } catch (cause) {
      const why = cause instanceof TypeError ? 'a tag or block is not closed' : (cause as Error).message
      const remedy = `write it in Jinja, such as ${example}; in column names, write _ for a space`
      throw new UserError('usage', `the template ${quoted(source)} cannot be read: ${why}`, remedy, { cause })
    }
    this.#visit(this.#template.parsed as unknown as Node, 'text', new Set())
    if (this.#variables.size === 0)
      throw new UserError(
        'usage',
        `the template ${quoted(source)} uses no column`,
        `name one, as in ${example}`,
      )
  }

  selector(names: readonly string[]): Selector {
    const identifiers = names.map((name) => name.trim().replace(/\W/g, '_'))
    const columnOf = (name: string): string | undefined =>
      spelled(names, name) ?? names[identifiers.indexOf(spelled(identifiers, name) ?? name)]
    const variables = [...this.#variables].map(([key, one]) => ({ ...one, key, column: columnOf(one.name) }))
    const columns = [...new Set(variables.flatMap(({ column }) => column ?? []))]
    const isNeeded = (name: string) => columns.length === 0 || !this.#optional.has(name)
    return {
      kind: 'template',
      name: this.source,
      columns,
      missing: variables.find(({ name, column }) => column === undefined && isNeeded(name))?.name,
      valueIn: (fields, features) => {
        const values = variables.map(({ key, name, column = name, use }) => {
          const stored = columns.includes(column) ? fields[column] : undefined
          if (isEmpty(stored) && this.#optional.has(name)) return [key, undefined]
          return [key, valueFor(use, stored ?? '', features[column])]
        })
        // The template's own words would turn a row without values into an example.
        const isBlank = values.every(([, value]) => typeof value === 'string' && value.trim() === '')
        return isBlank ? '' : this.#render(Object.fromEntries(values))
      },
    }
  }

  #render(variables: Fields): string {
    try {
      return render(this.#template, { ...variables, [checkName]: checkExists })
    } catch (cause) {
      const [template, why] = [`the template ${quoted(this.source)}`, (cause as Error).message.slice(0, 200)]
      if (cause instanceof TemplateLimitExceeded)
        throw dataError(`${template} is stopped because it ${why}`, 'simplify the template', cause)
      throw new UnusableConversation(
        `${template} fails: ${why}`,
        'correct the template; `| default("")` allows a value to be missing',
      )
    }
  }

  /** Finds the columns, and gives each use of one a variable of its own. @param locals what the template defines */
  #visit(node: Node, use: Use, locals: Set<unknown>): void {
    if (node.type === 'Identifier') {
      const name = node.value as string
      if (locals.has(name) || builtIn.test(name)) return
      node.value = `${name} as ${use}`
      this.#variables.set(node.value as string, { name, use })
      return
    }
    const scope = node.type === 'For' || node.type === 'Macro' ? new Set(locals) : locals
    if (node.type === 'Macro') locals.add((node.name as Node).value)
    for (const name of namesIn(node.type === 'Macro' ? [node.name, node.args] : node.loopvar)) scope.add(name)
    for (const [key, value] of Object.entries(node)) {
      for (const child of nodesIn(value)) {
        const inner = useOf(node, key, use)
        if (child.type === 'Identifier' && isTested(node, key, inner))
          this.#optional.add(child.value as string)
        if (!isName(node, key, child)) this.#visit(child, inner, scope)
      }
      if (/^(body|alternate|defaultBlock)$/.test(key)) node[key] = nodesIn(value).flatMap(asOutput)
    }
    for (const name of namesIn(node.assignee)) locals.add(name)
  }
}

function nodesIn(value: unknown): readonly Node[] {
  if (Array.isArray(value) || value instanceof Map) return [...value].flatMap(nodesIn)
  return typeof value === 'object' && value !== null ? [value as Node] : []
}

const namesIn = (value: unknown): readonly unknown[] =>
  nodesIn(value).flatMap((node) =>
    node.type === 'Identifier' ? [node.value] : namesIn(node.key ?? node.value),
  )

/** Whether the child names a field, a filter or the like, rather than a value. */
const isName = ({ type, computed }: Node, key: string, child: Node): boolean =>
  child.type === 'Identifier' &&
  (/^(operator|filter|callee|key|assignee)$/.test(key) ||
    (key === 'property' && !computed) ||
    (key === 'test' && type === 'TestExpression'))

const operatorOf = (node: Node): string => String((node.operator as Node | undefined)?.value)

function filterOf(node: Node): string {
  const filter = node.filter as Node | undefined
  return String(((filter?.callee as Node | undefined) ?? filter)?.value)
}

const isTested = (node: Node, key: string, use: Use): boolean =>
  use === 'condition' ||
  node.type === 'TestExpression' ||
  filterOf(node) === 'default' ||
  (key === 'left' && operatorOf(node) === 'or')

/** How a node uses its child. @param outer how the node itself is used */
function useOf(node: Node, key: string, outer: Use): Use {
  const [operator, filter] = [operatorOf(node), filterOf(node)]
  if (key === 'test' || key === 'condition' || operator === 'not') return 'condition'
  if (operator === 'and' || operator === 'or' || key === 'lhs') return outer
  if (key === 'object' || key === 'iterable' || listFilters.test(filter)) return 'structure'
  // A mapping may have class names as its keys.
  if (key === 'property') return (node.object as Node).type === 'ObjectLiteral' ? 'text' : 'number'
  const isCalculation = /^([-*/%]|[<>]=?)$/.test(operator) || /^(int|float|abs)$/.test(filter)
  return isCalculation || (operator !== '~' && hasNumber([node.left, node.right])) ? 'number' : 'text'
}

const hasNumber = (value: unknown): boolean =>
  nodesIn(value).some(
    (node) => /^(Integer|Float)Literal$/.test(node.type) || hasNumber([node.value, node.argument]),
  )

function valueFor(use: Use, stored: unknown, feature: unknown): unknown {
  const named = withClassNames(stored, feature)
  if (use === 'number') return numberIn(stored) ?? stored
  if (use === 'condition') return typeof stored === 'string' && /^(0|false)$/i.test(stored) ? false : stored
  return use === 'structure' ? parseCell(named) : named
}

/** Lets `\n` stand for a line break, which is hard to type in a shell, and keeps a misspelled field from vanishing. */
function asOutput(node: Node): readonly Node[] {
  if (node.type === 'StringLiteral') node.value = (node.value as string).replaceAll('\\n', '\n')
  if (node.type !== 'MemberExpression') return [node]
  const what = node.computed ? 'such element' : `field ${quoted(String((node.property as Node).value))}`
  const args = [node, { type: 'StringLiteral', value: what }]
  return [{ type: 'CallExpression', callee: { type: 'Identifier', value: checkName }, args }, node]
}

function checkExists(value: unknown, what: string): void {
  if (value === undefined) throw new Error(`there is no ${what}`)
}
