// Keeps a UTC offset from being lost. DuckDB drops it silently when it casts text to TIMESTAMP, so that
// `10:00:00+02:00` would become 10:00 in UTC.

import { foldName, type SqlNode } from '../engine/syntax-tree.ts'
import { QueryError } from '../result.ts'
import { quoteString } from '../sql-text.ts'
import type { Conversions } from './conversions.ts'
import { functionKindOf } from './function-kinds.ts'
import { jsonLineage, textLineage } from './lineage.ts'
import { hasAny, Seen } from './seen-values.ts'
import { constantOf, failingTemplate, fromTemplate, type Operand } from './templates.ts'
import { returnsText } from './unproven.ts'

/** A pattern for both JavaScript and DuckDB. */
const OFFSET_TIME = String.raw`^\s*\d{4}[-/]\d\d?[-/]\d\d?[ T]\d[\d:.]{0,30} ?[+-][0:]*[1-9][\d:]{0,7}\s*$`
const TYPE_WITHOUT_ZONE = /^(timestamp(_[mnu]?s| without time zone)?|datetime)$/

function offsetTimeOf(node: SqlNode): string | undefined {
  const text = constantOf(node)?.text ?? ''
  return new RegExp(OFFSET_TIME).test(text) ? text.trim().replace(/ (?=[+-])/, '') : undefined
}

/** Returns the operand of a cast to `type`. The query fails if the cast would drop an offset. */
export function checkedZonelessCast(conversions: Conversions, type: string, { node, lineage }: Operand): SqlNode {
  if (!TYPE_WITHOUT_ZONE.test(type)) return node
  const literal = offsetTimeOf(node)
  if (literal !== undefined) {
    const time = quoteString(literal)
    const message = `A TIMESTAMP has no time zone, and would ignore the UTC offset of ${time}. Write TIMESTAMPTZ ${time}`
    throw new QueryError('invalid-query', message)
  }
  const problem = 'a UTC offset, which a TIMESTAMP would ignore. Cast it to TIMESTAMPTZ.'
  const field = textLineage(lineage) ?? jsonLineage(lineage)
  if (field !== undefined) {
    conversions.refuseIf(
      field,
      (seen) => hasAny(seen, Seen.offsetTime),
      () => `has times with ${problem} For the local time, use left(…, 19)::TIMESTAMP.`,
    )
  }
  const name = foldName(node.function_name)
  const isMadeText =
    /^(takesText|extractsText)$/.test(functionKindOf(name) ?? '') || /^(replace|split_part)$/.test(name)
  if (field !== undefined || !isMadeText) return node
  const failure = failingTemplate(`'The time ' || $1 || ${quoteString(` has ${problem}`)}`)
  return fromTemplate(
    `CASE WHEN regexp_matches($1, ${quoteString(OFFSET_TIME)}) THEN ${failure}::VARCHAR ELSE $1 END`,
    node,
  )
}

/** For a comparison. DuckDB would give a quoted time the type of the other side, which may be TIMESTAMP. */
export function withOffsetsKept(operands: readonly Operand[]): readonly Operand[] {
  const others = operands.filter(({ node }) => constantOf(node) === undefined)
  if (others.length === 0 || others.some((other) => returnsText(other) || jsonLineage(other.lineage))) return operands
  return operands.map((operand) => {
    const time = offsetTimeOf(operand.node)
    return time === undefined ? operand : { node: fromTemplate(`TIMESTAMPTZ ${quoteString(time)}`), lineage: undefined }
  })
}
