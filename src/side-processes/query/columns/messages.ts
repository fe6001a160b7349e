// The messages of an SQL query about values and fields that a topic's columns do not hold. Columns come from schemas
// and a sample of records, so a later record may have an unknown field, or a misfit: a value that does not fit its
// column's type. Where a `--column NAME=TYPE` option would help, the message names it.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import type { Alteration, ColumnBuffer, MisfitError } from './buffer.ts'
import { type Column, groupIgnoringCase, typeText, UNKNOWN_TYPE } from './types.ts'

export interface RecordPosition {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

const VALUE_CHARACTERS_MAX = 60
const PATH_CHARACTERS_MAX = 300

export const recordPositionText = ({ topic, partition, offset }: RecordPosition): string =>
  `topic ${topic}, partition ${partition}, offset ${offset}`

/** Replaces control characters, which a terminal would interpret, and shortens the text. */
function excerpt(text: string, length: number): string {
  return (text.length > length ? `${text.slice(0, length)}…` : text).toWellFormed().replace(/\p{Cc}/gu, ' ')
}

/** Quotes the option for a shell, because field names come from the records. */
export function columnOption(path: string, type: string): string {
  const argument = `${excerpt(path, PATH_CHARACTERS_MAX)}=${type}`
  return `--column ${/^[\w.=]+$/.test(argument) ? argument : `'${argument.replaceAll("'", "'\\''")}'`}`
}

function remedyOption({ place: { path, containers } }: ColumnBuffer, remedy: string): string {
  // `--column` has no syntax for maps.
  const type = containers.includes('MAP') || remedy === 'JSON' ? 'JSON' : remedy + '[]'.repeat(containers.length)
  return columnOption(path, type)
}

export function misfitMessage({ buffer, value, remedy }: MisfitError, position: RecordPosition): string {
  const { path } = buffer.place
  const problem =
    buffer.type === UNKNOWN_TYPE
      ? 'but had no value in the sample, so its type is unknown. Choose a type'
      : `which does not fit the type ${excerpt(typeText(buffer.type), VALUE_CHARACTERS_MAX)}. Choose another type`
  return (
    `The field ${quoteExcerpt(path)} has the value ${excerpt(value, VALUE_CHARACTERS_MAX)} in ${recordPositionText(position)}, ` +
    `${problem}, such as ${remedyOption(buffer, remedy)}`
  )
}

export function unknownFieldMessage(path: string, position: RecordPosition): string {
  return (
    `The field ${quoteExcerpt(path)} occurs in ${recordPositionText(position)}, but is not among the columns. ` +
    `Add it with ${columnOption(path, 'JSON')}`
  )
}

export function numberAsJsonMessage(buffer: ColumnBuffer, position: RecordPosition): string {
  return (
    `The field ${quoteExcerpt(buffer.place.path)} is JSON of mixed types, with a number in ${recordPositionText(position)}. ` +
    'SQL rounds such a number to compare it with an integer, and sorts it as text, so use TRY_CAST(… AS DOUBLE). ' +
    `To end this warning, give ${remedyOption(buffer, 'JSON')}`
  )
}

export function stringAsJsonMessage(buffer: ColumnBuffer, position: RecordPosition): string {
  return (
    `The field ${quoteExcerpt(buffer.place.path)} is JSON of mixed types, with a string in ${recordPositionText(position)}. ` +
    "LIKE and text functions see such a string with its quotes, and so miss it. Use (… ->> '$'), " +
    `or read the field as text with ${remedyOption(buffer, 'VARCHAR')}`
  )
}

export const missingDefaultMessage = (topic: string, path: string): string =>
  `The field ${quoteExcerpt(path)} of ${topic} has a default, but is NULL in the records whose schema lacks it. ` +
  'If it was added to a table, older rows have the default there: use coalesce.'

export const repeatedFieldMessage = (topic: string, path: string): string =>
  `The field ${quoteExcerpt(path)} of ${topic} occurs twice in one object, and only its first value was read.`

export const renamedFieldMessage = (topic: string, path: string, laterName: string): string =>
  `The field ${quoteExcerpt(path)} of ${topic} was renamed to ${quoteExcerpt(laterName)}, so it is NULL in newer records. ` +
  'Use the new name, which older records have too.'

const ALTERATIONS: Readonly<Record<Alteration, (buffer: ColumnBuffer) => string>> = {
  text: () =>
    'has bytes that are not UTF-8, which were read as U+FFFD, so text may not match it. _kafka_value_bytes has the original.',
  digits: (buffer) =>
    `has more digits than the type ${buffer.type.kind} holds, which were cut. ` +
    `To keep them, give ${remedyOption(buffer, /^TIMESTAMP(TZ)?$/.test(buffer.type.kind) ? 'TIMESTAMP_NS' : 'VARCHAR')}`,
  timestamp: () => 'is NULL where it is more than 290,000 years from 1970. A producer may have written nanoseconds.',
  key: () => 'is NULL for keys that have no schema of this topic, or do not decode. _kafka_key_bytes has them.',
}

export const alterationMessage = (topic: string, buffer: ColumnBuffer, alteration: Alteration): string =>
  `The field ${quoteExcerpt(buffer.place.path)} of ${topic} ${ALTERATIONS[alteration](buffer)}`

export const keySchemasMessage = (position: RecordPosition): string =>
  `The key in ${recordPositionText(position)} has another schema than earlier keys, so latest cannot tell which keys ` +
  'are equal. Name the fields that identify a row, as in: FROM TOPIC QUALIFY row_number() OVER (PARTITION BY ' +
  '_kafka_key_fields.id ORDER BY _kafka_timestamp DESC, _kafka_offset DESC) = 1 AND _kafka_value_bytes IS NOT NULL'

export const timeUnitMessage = ({ place: { path } }: ColumnBuffer, position: RecordPosition): string =>
  `The field ${quoteExcerpt(path)} was read as Unix milliseconds, but its number in ${recordPositionText(position)} ` +
  'looks like another unit. Read it as a number, and use to_timestamp for seconds, or make_timestamp for microseconds.'

/**
 * Returns a message for each set of fields that differ only in case, if one of them, or a struct around them, is in
 * `used`.
 */
export function sameNameMessages(fields: readonly Column[], used: readonly Column[], prefix = ''): string[] {
  const groups = groupIgnoringCase(fields)
  const quoted = (name: string): string => quoteExcerpt(prefix + name)
  return used.flatMap((column) => {
    let { type } = column
    while ('element' in type) type = type.element
    const nested = type.kind === 'STRUCT' ? sameNameMessages(type.fields, type.fields, `${prefix}${column.name}.`) : []
    const [first, other] = groups.get(column.source.toLowerCase())!
    if (first === undefined || other === undefined) return nested
    const message =
      `The fields ${quoted(first.source)} and ${quoted(other.source)} differ only in case, ` +
      `so they are the separate columns ${quoted(first.name)} and ${quoted(other.name)}.`
    return [message, ...nested]
  })
}
