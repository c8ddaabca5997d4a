// Rewrites a parsed template, so that it prints, compares and filters values as it does in transformers.
import { type Filter, pythonFilters, pythonTests } from './python-filters.js'
import { itemsOf, str, toValue } from './values.js'

/** A node of the library's syntax tree. Which fields it has depends on its type. */
export interface Node {
  readonly type: string
  readonly value?: unknown
  readonly callee?: Node
  readonly args?: readonly Node[]
  /** Set on a filter that skein computes itself. */
  readonly compute?: Filter
  readonly [field: string]: unknown
}

const blocks = ['body', 'alternate', 'defaultBlock']
const needsNoPrinting = /^(If|For|Set|Macro|Comment|Break|Continue|StringLiteral|.*Statement)$/

/** Returns a new tree. */
export function asInPython<Tree>(tree: Tree): Tree {
  if (Array.isArray(tree)) return tree.map(asInPython) as Tree
  if (tree instanceof Map) return new Map(asInPython([...tree])) as Tree
  if (typeof tree !== 'object' || tree === null) return tree
  const fields = Object.entries(tree).map(([name, child]) => {
    const own = asInPython(child)
    return [name, blocks.includes(name) && own ? own.map(printed) : own]
  })
  return rewritten(Object.fromEntries(fields)) as Tree
}

const filtered = (
  operand: Node,
  name: string,
  args: readonly Node[] = [],
  compute = pythonFilters.get(name),
): Node => ({
  type: 'FilterExpression',
  operand,
  filter: { type: 'CallExpression', callee: { type: 'Identifier', value: name }, args, compute },
})

const tested = (operand: Node, name: string, args: readonly Node[], isNegated = false): Node =>
  filtered(operand, name, args, (value, { args: [other] }) =>
    toValue(pythonTests.get(name)!(value, other) !== isNegated),
  )

const printed = (node: Node): Node => (needsNoPrinting.test(node.type) ? node : filtered(node, 'string'))

const asTexts: Filter = (operand) =>
  typeof operand.value === 'string' ? operand : toValue(itemsOf(operand).map(str))

function rewritten(node: Node): Node {
  const { operand, filter, test, operator, left, right, callee } = node as Record<string, Node>
  switch (node.type) {
    case 'FilterExpression': {
      const name = String((filter.callee ?? filter).value)
      if (name === 'join') return { ...node, operand: filtered(operand, 'texts', [], asTexts) }
      return pythonFilters.has(name) ? filtered(operand, name, filter.args) : node
    }
    case 'TestExpression':
      return pythonTests.has(String(test.value))
        ? tested(operand, String(test.value), [], node.negate === true)
        : node
    case 'BinaryExpression': {
      const name = String(operator.value)
      if (name === '~') return { ...node, left: printed(left), right: printed(right) }
      if (name === '*') return filtered(left, name, [right])
      return name === '==' || name === '!=' ? tested(left, name, [right]) : node
    }
    case 'CallExpression': {
      const { object, property } = callee as Record<string, Node | undefined>
      const name = String(property?.value)
      return object && /^[lr]?strip$/.test(name) ? filtered(object, name, node.args) : node
    }
    default:
      return node
  }
}
