// Writes the SQL that converts strings to numbers. Only the plain spelling is ever converted, because nothing in a
// topic says whether the comma of `1,200` groups digits or begins a fraction.

import { quoteString } from '../sql-text.ts'
import { type FieldLineage, fieldText } from './lineage.ts'
import { PLAIN_NUMBER } from './number-spellings.ts'
import { hasAny, hasOnly, Seen } from './seen-values.ts'
import { failingTemplate } from './templates.ts'

export const NUMBERS: number = Seen.number | Seen.numberText

const IS_NUMBER = `regexp_full_match($1, ${quoteString(PLAIN_NUMBER)})`
/** Beside decimal commas, `1.200` is a thousand times more than DuckDB would read. */
const MAY_BE_GROUPED = String.raw`regexp_full_match($1, ' *[-+]?[1-9]\d{0,2}\.\d{3} *')`

/** The type that holds the numbers exactly, if there is one. */
export function numberType(seen: number): string {
  if (!hasAny(seen, NUMBERS)) return 'DOUBLE'
  if (!hasAny(seen, Seen.fraction)) return hasAny(seen, Seen.beyondBigint) ? 'HUGEINT' : 'BIGINT'
  return hasAny(seen, Seen.beyondDouble) && !hasAny(seen, Seen.beyondDecimal) ? 'DECIMAL(38,18)' : 'DOUBLE'
}

/** Fails the query with the operand's value, if it is evaluated for a row. So a filter can exclude that value. */
export function failureTemplate(lineage: FieldLineage, use: string, value: string, advice: string): string {
  const before = `${fieldText(lineage)} is used as a ${use}, but has the value `
  return failingTemplate(
    `${quoteString(before)} || left(CAST(${value} AS VARCHAR), 60) || ${quoteString(`. ${advice}`)}`,
  )
}

/** Converts text to a number. An empty string is NULL, and any other text fails the query. */
export function numberOfTextTemplate(seen: number, lineage: FieldLineage): string {
  const { isEdited = false } = lineage
  if (!isEdited && hasOnly(seen, NUMBERS | Seen.emptyText)) return `CAST(nullif($1, '') AS ${numberType(seen)})`
  const isNumber = hasAny(seen, Seen.decimalComma) && !isEdited ? `${IS_NUMBER} AND NOT ${MAY_BE_GROUPED}` : IS_NUMBER
  const type = numberType(isEdited ? seen | Seen.fraction : seen)
  const failure = failureTemplate(lineage, 'number', 'to_json($1)', `${remedyOf(seen)} ${TEXT_ADVICE}`)
  return `CASE WHEN ${isNumber} THEN CAST($1 AS ${type}) WHEN $1 <> '' THEN ${failure} END`
}

export const TEXT_ADVICE = 'To compare it as text, use …::VARCHAR.'

/** TRY_CAST would silently skip the numbers in other spellings, so it is advised only if there are none. */
function remedyOf(seen: number): string {
  if (!hasAny(seen, Seen.formattedNumber)) return 'Use TRY_CAST(… AS DOUBLE) to skip such values.'
  return (
    "Convert numbers like 1,200.50 with replace(…, ',', '')::DOUBLE, and numbers like 1.200,50 with " +
    "replace(replace(…, '.', ''), ',', '.')::DOUBLE. Remove a currency or unit with another replace."
  )
}

/**
 * A sort key for words among which some strings are numbers. Those sort by value, where `0` would. So a filter that
 * selects only numbers, such as one for a header's name, gets them in order.
 */
export const WORDS_AND_NUMBERS_KEY: string =
  `CASE WHEN ${IS_NUMBER} THEN struct_pack(word := '0', number := CAST($1 AS DOUBLE), text := $1) ` +
  "WHEN $1 IS NOT NULL THEN struct_pack(word := $1, number := 0::DOUBLE, text := '') END"
