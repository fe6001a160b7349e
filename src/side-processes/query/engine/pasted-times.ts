// Fixes time literals in a query that have a space before their UTC offset, as `chronik consume --format %d` prints
// them. DuckDB would take that offset for the name of a zone.

import { foldName, type SqlNode, sqlNodesIn } from './syntax-tree.ts'

const SPACED_OFFSET = /^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d+)?) ([+-]\d\d:\d\d)$/

const isRecordTimestamp = (node: SqlNode | undefined): boolean =>
  foldName(node?.column_names?.at(-1)) === '_kafka_timestamp'

/** The operands of `node` that must be times. Elsewhere, such a string may be meant as text. */
function timeOperandsOf(node: SqlNode): readonly (SqlNode | undefined)[] {
  if (node.class === 'CAST') {
    return /^timestamp(tz| with time zone)$/.test(foldName(node.type_expr?.type_name)) ? [node.child] : []
  }
  const operands =
    node.class === 'COMPARISON'
      ? [node.left, node.right]
      : node.class === 'BETWEEN'
        ? [node.input, node.lower, node.upper]
        : []
  return operands.some(isRecordTimestamp) ? operands : []
}

/** Returns `tree` itself if it has no such time. */
export function withPastedTimesFixed(tree: SqlNode): SqlNode {
  const literalsIn = (root: SqlNode): { text?: string }[] =>
    sqlNodesIn(root)
      .flatMap(timeOperandsOf)
      .flatMap((operand) => (SPACED_OFFSET.test(operand?.literal?.text ?? '') ? [operand!.literal!] : []))
  if (literalsIn(tree).length === 0) return tree
  const copy = structuredClone(tree)
  for (const literal of literalsIn(copy)) literal.text = literal.text!.replace(SPACED_OFFSET, '$1$2')
  return copy
}
