// Parses the user's SQL with DuckDB, refuses everything but one query, and finds the topics that it reads.

import type { DuckDBConnection } from '@duckdb/node-api'
import { QueryError } from '../result.ts'
import { quoteIdentifier } from '../sql-text.ts'
import { withLatestExpanded } from './latest.ts'
import { withPastedTimesFixed } from './pasted-times.ts'
import {
  childrenOf,
  foldName,
  type ParseError,
  printTree,
  serializeSql,
  type SqlNode,
  sqlNodesIn,
} from './syntax-tree.ts'

export interface SqlStatement {
  readonly tree: SqlNode
  /**
   * The text of `tree`. It is the user's own, unless a time literal was fixed or `latest(topic)`, the last record of
   * each key, was expanded into a subquery.
   */
  readonly sql: string
  readonly topics: readonly string[]
  /** The topics on which it calls `latest`. */
  readonly latestTopics: readonly string[]
  readonly listsTopics: boolean
}

const TABLE_FUNCTIONS: readonly string[] = ['unnest', 'range', 'generate_series', 'json_each']
const QUERY_NODES: readonly string[] = ['SELECT_NODE', 'SET_OPERATION_NODE', 'RECURSIVE_CTE_NODE']
const ONLY_QUERIES = 'Only queries can run: SELECT, DESCRIBE, SUMMARIZE and SHOW TABLES.'

const invalid = (message: string): QueryError => new QueryError('invalid-query', message)

/** `topicsByFields` are those whose keys `latest` compares by their fields. */
export async function parseStatement(
  connection: DuckDBConnection,
  sql: string,
  topicsByFields: readonly string[] = [],
): Promise<SqlStatement> {
  const parsed = await serializeSql(connection, sql)
  if (parsed.error) throw parsed.error_type === 'parser' ? syntaxError(sql, parsed) : invalid(ONLY_QUERIES)
  const [statement, ...more] = parsed.statements ?? []
  if (statement === undefined) throw invalid('The query is empty.')
  if (more.length > 0) throw invalid('Only one statement can run at a time.')
  const written = statement.node
  const source = written.from_table
  if (source?.type === 'SHOW_REF' && source.table_name === '"tables"' && /^\s*show\s+tables[\s;]*$/i.test(sql)) {
    return { tree: written, sql, topics: [], latestTopics: [], listsTopics: true }
  }
  const { tree, latestTopics } = await withLatestExpanded(connection, withPastedTimesFixed(written), topicsByFields)
  for (const node of sqlNodesIn(tree)) refuseUnlessAllowed(node)
  const topics = new Set<string>()
  collectTopics(tree, [], topics)
  for (const [, same] of Map.groupBy(topics, (name) => foldName(name))) {
    if (same.length > 1) throw invalid(`One query cannot read ${same.join(' and ')}, which differ only in case.`)
  }
  return {
    tree,
    sql: tree === written ? sql : await printTree(connection, tree),
    topics: [...topics],
    latestTopics,
    listsTopics: false,
  }
}

function refuseUnlessAllowed(node: SqlNode): void {
  // In a constant's value, `type` is an object.
  if (typeof node.type !== 'string') return
  if (node.type.endsWith('_NODE') && !QUERY_NODES.includes(node.type)) throw invalid(ONLY_QUERIES)
  if (node.type === 'SHOW_REF' && (node.query ?? null) === null) throw invalid(ONLY_QUERIES)
  if (node.class === 'PARAMETER') throw invalid('A query cannot have parameters. Write the values in its text.')
  // This function binds SQL that it gets as a string.
  if (foldName(node.function_name) === 'json_serialize_plan') throw invalid('json_serialize_plan is not available.')
  const name = node.function?.function_name ?? ''
  if (node.type === 'TABLE_FUNCTION' && !TABLE_FUNCTIONS.includes(foldName(name))) {
    throw invalid(
      `The table function ${name} is not available. A query reads topics, latest, ${TABLE_FUNCTIONS.join(', ')}.`,
    )
  }
}

/**
 * Every table is a topic, unless it is one of the common table expressions in scope, which `ctes` lists in lower case.
 */
function collectTopics(node: SqlNode, ctes: readonly string[], topics: Set<string>): void {
  if (node.type === 'BASE_TABLE') {
    const path = node.qualified_name?.path ?? []
    const name = path.join('.')
    if (path.length > 1) throw invalid(`A topic name with dots needs double quotes: ${quoteIdentifier(name)}`)
    if (!ctes.includes(foldName(name))) topics.add(name)
  }
  let inScope = ctes
  for (const { key, value } of node.cte_map?.map ?? []) {
    collectTopics(value, inScope, topics)
    inScope = [...inScope, foldName(key)]
  }
  for (const child of childrenOf(node)) {
    if (child === node.cte_map) continue
    const isRecursivePart = node.type === 'RECURSIVE_CTE_NODE' && child === node.right
    collectTopics(child, isRecursivePart ? [...inScope, foldName(node.cte_name)] : inScope, topics)
  }
}

const EXCERPT_CHARACTERS = 60

function syntaxError(sql: string, { error_message: message = 'syntax error', position }: ParseError): QueryError {
  const lines = [message.charAt(0).toUpperCase() + message.slice(1)]
  if (position !== undefined) {
    const before = Buffer.from(sql).subarray(0, Number(position)).toString()
    const earlier = before.split('\n')
    const start = `LINE ${earlier.length}: ${earlier.at(-1)!.slice(-EXCERPT_CHARACTERS)}`
    const rest = sql.slice(before.length, before.length + EXCERPT_CHARACTERS).split('\n')[0]!
    lines.push('', start + rest, `${' '.repeat(start.length)}^`)
    const word = /^\w[\w.]*(?![\w.-])/.exec(rest)?.[0]
    if (word !== undefined && /\b(?:from|join|describe|summarize)$/i.test(before.trimEnd())) {
      lines.push(
        `A topic name that is an SQL keyword or begins with a digit needs double quotes: ${quoteIdentifier(word)}`,
      )
    }
  }
  const dashed = /\b(?:from|join|describe|summarize)\s+([\w.]+-[\w.-]+)/i.exec(sql)?.[1]
  if (dashed !== undefined) lines.push(`A topic name with dashes needs double quotes: ${quoteIdentifier(dashed)}`)
  return invalid(lines.join('\n'))
}
