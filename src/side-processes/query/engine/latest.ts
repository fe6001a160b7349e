// Expands `latest(topic)`, the latest record of each key, into a subquery.

import type { DuckDBConnection } from '@duckdb/node-api'
import { QueryError } from '../result.ts'
import { quoteIdentifier } from '../sql-text.ts'
import { foldName, parseTree, type SqlNode, sqlNodesIn } from './syntax-tree.ts'

/**
 * Offsets order a key's records within a partition. Once partitions were added, a key may lie in several, and only
 * timestamps can order the last records of those. If they are equal, the higher partition wins, because added
 * partitions have the higher numbers.
 */
const latestSql = (topic: string, key: string): string => `
  FROM (
    FROM ${quoteIdentifier(topic)} WHERE _kafka_key_bytes IS NOT NULL
    QUALIFY row_number() OVER (PARTITION BY ${key}, _kafka_partition ORDER BY _kafka_offset DESC) = 1
  )
  QUALIFY row_number() OVER (PARTITION BY ${key} ORDER BY _kafka_timestamp DESC NULLS LAST, _kafka_partition DESC) = 1
    AND _kafka_value_bytes IS NOT NULL`

/** A key without a schema has no fields. */
const KEY_BY_FIELDS = '_kafka_key_fields, CASE WHEN _kafka_key_fields IS NULL THEN _kafka_key_bytes END'

const isLatest = (node: SqlNode): boolean =>
  node.type === 'TABLE_FUNCTION' && foldName(node.function!.function_name) === 'latest'

/** Returns the same tree if it has no such call. The keys of `topicsByFields` are compared by their fields. */
export async function withLatestExpanded(
  connection: DuckDBConnection,
  tree: SqlNode,
  topicsByFields: readonly string[],
): Promise<{ tree: SqlNode; latestTopics: string[] }> {
  const latestTopics: string[] = []
  if (!sqlNodesIn(tree).some(isLatest)) return { tree, latestTopics }
  const copy = structuredClone(tree)
  for (const table of sqlNodesIn(copy).filter(isLatest)) {
    const [argument, ...more] = table.function!.arguments ?? []
    const { column_names, literal } = argument?.expression ?? {}
    const topic = column_names?.join('.') ?? (literal?.kind === 'STRING' ? literal.text : undefined)
    if (topic === undefined || topic === '' || more.length > 0) {
      throw new QueryError(
        'invalid-query',
        'latest takes the name of one topic, as in latest(customers) or latest("shop-orders").',
      )
    }
    latestTopics.push(topic)
    const key = topicsByFields.includes(topic) ? KEY_BY_FIELDS : '_kafka_key_bytes'
    const subquery = { node: await parseTree(connection, latestSql(topic, key)) }
    Object.assign(table, { type: 'SUBQUERY', alias: table.alias || topic, subquery, function: undefined })
  }
  return { tree: copy, latestTopics }
}
