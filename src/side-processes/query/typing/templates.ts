// Inserts type conversions into a query's syntax tree. A new expression is written as a template: SQL text with `$1`,
// `$2` for its operands. DuckDB parses the templates when the tree is printed, so we need not build its nodes by hand.

import type { DuckDBConnection } from '@duckdb/node-api'
import { parseTree, printTree, selectNode, type SqlNode, sqlNodesIn } from '../engine/syntax-tree.ts'
import type { Lineage } from './lineage.ts'

/** An expression, and its lineage: the topic fields that its values come from. */
export interface Operand {
  readonly node: SqlNode
  readonly lineage: Lineage
  /** If the expression is a path into JSON that was given a type: the path as it was written. */
  readonly untyped?: Operand
}

/** In a template, `$1` stands for the first operand. */
export function fromTemplate(template: string, ...operands: readonly SqlNode[]): SqlNode {
  return template === '$1' ? operands[0]! : { class: 'TEMPLATE', template, children: operands }
}

/**
 * The template of an INTEGER whose evaluation fails the query with this message, which is an SQL expression. DuckDB's
 * own `error` is volatile, so the order of a window could not have it.
 */
export const failingTemplate = (message: string): string => `CAST('${FAILURE_MARK}' || ${message} AS INTEGER)`

const FAILURE_MARK = 'failure: '
const FAILURE = new RegExp(`^Conversion Error: Could not convert string '${FAILURE_MARK}(.*)' to INT32`, 's')

/** Returns the message of a `failingTemplate`, if that has caused this error of DuckDB's. */
export const templateFailureIn = (error: string): string | undefined => FAILURE.exec(error)?.[1]

export const hasTemplates = (tree: object): boolean => sqlNodesIn(tree).some((node) => node.template !== undefined)

export interface Constant {
  readonly kind: 'text' | 'number' | 'boolean'
  readonly text: string
}

const CONSTANT_KINDS: Readonly<Record<string, Constant['kind']>> = {
  STRING: 'text',
  INTEGER: 'number',
  NUMERIC: 'number',
  BOOLEAN: 'boolean',
}

export function constantOf(node: SqlNode | undefined): Constant | undefined {
  const kind = CONSTANT_KINDS[node?.literal?.kind ?? '']
  return kind && { kind, text: node!.literal!.text ?? '' }
}

/** Replaces each direct subexpression. */
export function mapExpressions(node: SqlNode, map: (expression: SqlNode) => SqlNode): SqlNode {
  const visit = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value
    if (Array.isArray(value)) return value.map(visit)
    return 'class' in value ? map(value as SqlNode) : mapExpressions(value, map)
  }
  return Object.fromEntries(Object.entries(node).map(([key, value]) => [key, visit(value)]))
}

/**
 * Returns the statement's SQL. A column whose expression has changed keeps the name that DuckDB would have given it.
 * Its node has the original expression, as JSON, in `namedAfter`.
 */
export async function printWithTemplates(connection: DuckDBConnection, tree: SqlNode): Promise<string> {
  const nodes = sqlNodesIn(tree)
  const templates = [...new Set(nodes.flatMap(({ template }) => template ?? []))]
  const { select_list: parsed = [] } = await parseTree(connection, `SELECT ${templates.join()}`)
  const names = new Map<string, string>()
  for (const { namedAfter } of nodes) {
    if (namedAfter === undefined) continue
    const select = selectNode([JSON.parse(namedAfter) as SqlNode])
    names.set(namedAfter, (await printTree(connection, select)).slice('SELECT '.length))
  }
  const fill = (node: SqlNode, operands: readonly SqlNode[]): SqlNode =>
    node.class === 'PARAMETER'
      ? { ...operands[Number(node.identifier) - 1], alias: node.alias ?? '' }
      : mapExpressions(node, (inner) => fill(inner, operands))
  const expand = ({ namedAfter, ...node }: SqlNode): SqlNode => {
    const { template, alias = '', ...expanded } = mapExpressions(node, expand)
    const filled = template === undefined ? expanded : fill(parsed[templates.indexOf(template)]!, expanded.children!)
    return { ...filled, alias: names.get(namedAfter ?? '') ?? alias }
  }
  return printTree(connection, mapExpressions(tree, expand))
}
