// DuckDB's syntax trees, as `json_serialize_sql` returns them and `json_deserialize_sql` takes them.

import type { DuckDBConnection } from '@duckdb/node-api'
import { assert } from '#foundation/base/assert.ts'

export interface SqlOrder {
  readonly expression: SqlNode
}

/** Only the fields in use are listed. */
export interface SqlNode {
  readonly type?: string
  /** Present in expressions. */
  readonly class?: string
  readonly alias?: string
  readonly children?: readonly SqlNode[]
  readonly left?: SqlNode
  readonly right?: SqlNode

  // Queries
  readonly cte_map?: { readonly map: readonly { readonly key: string; readonly value: SqlNode }[] }
  readonly cte_name?: string
  readonly query_node?: SqlNode
  readonly aliases?: readonly string[]
  readonly select_list?: readonly SqlNode[]
  readonly from_table?: SqlNode
  readonly where_clause?: SqlNode | null
  readonly group_expressions?: readonly SqlNode[]
  readonly aggregate_handling?: string
  readonly having?: SqlNode | null
  readonly qualify?: SqlNode | null
  readonly sample?: object | null
  readonly modifiers?: readonly SqlNode[]
  readonly orders?: readonly SqlOrder[]
  readonly distinct_on_targets?: readonly SqlNode[]
  readonly setop_type?: string
  readonly setop_all?: boolean
  readonly union_all?: boolean

  // Tables
  readonly table_name?: string
  readonly qualified_name?: { readonly path: readonly string[] }
  readonly column_name_alias?: readonly string[]
  readonly subquery?: { readonly node: SqlNode }
  readonly show_type?: string
  readonly query?: SqlNode | null
  readonly function?: SqlNode
  readonly source?: SqlNode
  readonly aggregates?: readonly SqlNode[]
  readonly unpivot_names?: readonly string[]
  readonly pivots?: readonly object[]
  readonly join_type?: string
  readonly ref_type?: string
  readonly using_columns?: readonly string[]
  readonly condition?: SqlNode | null

  // Expressions
  readonly column_names?: readonly string[]
  readonly literal?: { readonly kind: string; readonly text?: string }
  readonly index?: number
  readonly identifier?: string
  readonly function_name?: string
  readonly arguments?: readonly { readonly name: string; readonly expression: SqlNode }[]
  readonly distinct?: boolean
  readonly partitions?: readonly SqlNode[]
  readonly filter?: SqlNode | null
  readonly order_bys?: SqlNode
  readonly start?: string
  readonly end?: string
  readonly arg_orders?: readonly SqlOrder[]
  readonly input?: SqlNode
  readonly lower?: SqlNode
  readonly upper?: SqlNode
  readonly child?: SqlNode
  readonly type_expr?: { readonly type_name?: string }
  readonly lhs?: SqlNode
  readonly expr?: SqlNode
  readonly case_checks?: readonly { readonly when_expr: SqlNode; readonly then_expr: SqlNode }[]
  readonly else_expr?: SqlNode
  readonly subquery_type?: string
  readonly comparison_type?: string
  readonly relation_name?: string
  readonly columns?: boolean
  readonly exclude_list?: readonly string[]
  readonly qualified_exclude_list?: readonly { readonly column: string }[]
  readonly replace_list?: readonly { readonly key: string; readonly value: SqlNode }[]
  readonly rename_list?: readonly { readonly key: { readonly column: string }; readonly value: string }[]

  // Our own additions. A template is SQL text that stands for a node until the tree is printed (`typing/templates.ts`).
  readonly template?: string
  /** The JSON of the expression that gives this one its column name. */
  readonly namedAfter?: string
}

export interface ParseError {
  readonly error: boolean
  readonly error_type?: string
  readonly error_message?: string
  readonly position?: string
}

/** DuckDB ignores the case of ASCII letters only. `toLowerCase` would also turn the Kelvin sign into a k. */
export function foldName(name = ''): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
}

export async function serializeSql(
  connection: DuckDBConnection,
  sql: string,
): Promise<ParseError & { readonly statements?: readonly { readonly node: SqlNode }[] }> {
  const result = await connection.runAndReadAll('SELECT json_serialize_sql($1::VARCHAR)', [sql])
  const revive = (key: string, value: unknown, { source = '' }: { readonly source?: string } = {}): unknown => {
    // An unknown position is 2^64 − 1, which would not survive the way back to DuckDB.
    if (key.startsWith('query_location')) return undefined
    // DuckDB tells 100.0 from 100.
    return typeof value === 'number' && source !== String(value) ? { exactNumber: source } : value
  }
  return JSON.parse(String(result.value(0, 0)), revive) as ParseError
}

/** For SQL that the engine has written. */
export async function parseTree(connection: DuckDBConnection, sql: string): Promise<SqlNode> {
  const { statements, error_message } = await serializeSql(connection, sql)
  assert(statements?.length === 1, `the engine's own SQL parses: ${error_message}`)
  return statements[0]!.node
}

export function selectNode(select_list: readonly SqlNode[], from_table: SqlNode = { type: 'EMPTY' }): SqlNode {
  return { type: 'SELECT_NODE', cte_map: { map: [] }, select_list, from_table, aggregate_handling: 'STANDARD_HANDLING' }
}

export async function printTree(connection: DuckDBConnection, node: SqlNode): Promise<string> {
  const tree = JSON.stringify({ error: false, statements: [{ node }] }).replaceAll(/\{"exactNumber":"([^"]*)"\}/g, '$1')
  return String((await connection.runAndReadAll('SELECT json_deserialize_sql($1::JSON)', [tree])).value(0, 0))
}

/** Returns every object of the tree, so that no clause can be overlooked. */
export function sqlNodesIn(tree: object): SqlNode[] {
  const all = [tree]
  for (const node of all) for (const child of childrenOf(node)) all.push(child)
  return all.filter((node) => !Array.isArray(node))
}

export function childrenOf(node: object): object[] {
  return (Object.values(node) as unknown[]).filter((value) => typeof value === 'object' && value !== null)
}
