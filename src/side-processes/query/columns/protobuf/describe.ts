// Maps Protobuf fields to the column types of SQL queries and Iceberg tables. Each field is described to its shape,
// which collects what all schemas say about the field and then chooses one type. Its traits give its type in new and in
// older Iceberg tables. An open decimal has no fixed DECIMAL type, so a query chooses one from sampled values.
//
// The trait `tableType` is a field's type in a new Iceberg table. `formerTableType` is the type that Chronik chose
// before it understood the logical type, which existing columns keep.

import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { Shape } from '../shape.ts'
import { type ScalarColumnKind, TEXT_TYPE } from '../types.ts'
import type { ProtoFieldNames } from './field-names.ts'

export const PROTO_TIMESTAMP = 'google.protobuf.Timestamp'
export const PROTO_DURATION = 'google.protobuf.Duration'
export const CONFLUENT_DECIMAL = 'confluent.type.Decimal'
export const GOOGLE_DATE = 'google.type.Date'
export const GOOGLE_TIME = 'google.type.TimeOfDay'
export const GOOGLE_DECIMAL = 'google.type.Decimal'

const SCALARS: Readonly<Record<ScalarType, ScalarColumnKind>> = {
  [ScalarType.BOOL]: 'BOOLEAN',
  [ScalarType.INT32]: 'INTEGER',
  [ScalarType.SINT32]: 'INTEGER',
  [ScalarType.SFIXED32]: 'INTEGER',
  [ScalarType.UINT32]: 'BIGINT',
  [ScalarType.FIXED32]: 'BIGINT',
  [ScalarType.INT64]: 'BIGINT',
  [ScalarType.SINT64]: 'BIGINT',
  [ScalarType.SFIXED64]: 'BIGINT',
  [ScalarType.UINT64]: 'UBIGINT',
  [ScalarType.FIXED64]: 'UBIGINT',
  [ScalarType.FLOAT]: 'FLOAT',
  [ScalarType.DOUBLE]: 'DOUBLE',
  [ScalarType.STRING]: 'VARCHAR',
  [ScalarType.BYTES]: 'BLOB',
}

/** The messages that stand for one value. */
const VALUE_MESSAGES: ReadonlyMap<string, ScalarColumnKind | 'DECIMAL'> = new Map([
  [PROTO_TIMESTAMP, 'TIMESTAMPTZ'],
  [CONFLUENT_DECIMAL, 'DECIMAL'],
  [PROTO_DURATION, 'INTERVAL'],
  ['google.protobuf.FieldMask', 'VARCHAR'],
  ['google.protobuf.Any', 'JSON'],
  ['google.protobuf.Struct', 'JSON'],
  ['google.protobuf.Value', 'JSON'],
  ['google.protobuf.ListValue', 'JSON'],
])

/**
 * These stand for one value as the type of a field. As a record's whole value, and in older Iceberg tables, they are
 * structs.
 */
const VALUE_STRUCTS: ReadonlyMap<string, ScalarColumnKind | 'DECIMAL'> = new Map([
  [GOOGLE_DATE, 'DATE'],
  [GOOGLE_TIME, 'TIME'],
  [GOOGLE_DECIMAL, 'DECIMAL'],
])

/** Iceberg has no intervals. A Duration has up to 12 digits of seconds. */
const DURATION_SECONDS = { kind: 'DECIMAL', precision: 21, scale: 9 } as const

/** Returns the one field of a wrapper such as `google.protobuf.Int64Value`. */
export function wrappedFieldOf(message: DescMessage): DescField | undefined {
  return message.file.name === 'google/protobuf/wrappers' ? message.fields[0] : undefined
}

export const isStructMessage = (message: DescMessage): boolean =>
  !VALUE_MESSAGES.has(message.typeName) && wrappedFieldOf(message) === undefined

interface Scope {
  readonly namesOf: ProtoFieldNames
  readonly ancestors: readonly DescMessage[]
}

export function describeMessageFields(message: DescMessage, shape: Shape, { namesOf, ancestors }: Scope): void {
  const inner = { namesOf, ancestors: [...ancestors, message] }
  shape.addStruct()
  for (const field of message.fields) {
    for (const name of namesOf(field)) {
      let value = shape.field(name, { message: message.typeName, number: field.number })
      if (field.fieldKind === 'list') value = value?.element('LIST')
      else if (field.fieldKind === 'map') value = value?.element('MAP')
      if (value !== undefined) describeValue(field, value, inner)
    }
  }
}

/** Describes a singular field, or one element of a repeated field or map. */
function describeValue(field: DescField, shape: Shape, scope: Scope): void {
  const { message, scalar } = field
  if (message === undefined) return shape.addScalar({ kind: scalar === undefined ? 'VARCHAR' : SCALARS[scalar] })
  const wrapped = wrappedFieldOf(message)
  if (wrapped !== undefined) return describeValue(wrapped, shape, scope)
  const { typeName } = message
  const kind = scope.ancestors.includes(message)
    ? 'JSON'
    : (VALUE_MESSAGES.get(typeName) ?? VALUE_STRUCTS.get(typeName))
  if (kind === undefined) return describeMessageFields(message, shape, scope)
  if (kind === 'DECIMAL') {
    shape.addOpenDecimal(0)
    shape.addTraits({ tableType: TEXT_TYPE })
  } else shape.addScalar({ kind })
  if (kind === 'INTERVAL') shape.addTraits({ tableType: DURATION_SECONDS, formerTableType: TEXT_TYPE })
  if (kind !== 'JSON' && VALUE_STRUCTS.has(typeName)) {
    const struct = new Shape()
    describeMessageFields(message, struct, scope)
    shape.addTraits({ formerTableType: { kind: 'STRUCT', fields: struct.columns() } })
  }
}
