// Maps Avro types to column types.

import {
  avroDecimalDigits,
  avroLogicalName,
  bytesLogicalType,
  integerLogicalType,
} from '../../../schemas/avro/logical-types.ts'
import type { AvroRecord, AvroType } from '../../../schemas/avro/types.ts'
import type { Shape } from '../shape.ts'
import { DECIMAL_DIGITS_MAX, type ScalarColumnKind, type ScalarColumnType } from '../types.ts'

/** The column type of each date and time type, and the factor from its unit to the column's. */
const TEMPORAL_TYPES: ReadonlyMap<string, readonly [ScalarColumnKind, number]> = new Map([
  ['date', ['DATE', 1]],
  ['time-millis', ['TIME', 1000]],
  ['time-micros', ['TIME', 1]],
  ['timestamp-millis', ['TIMESTAMPTZ', 1000]],
  ['timestamp-micros', ['TIMESTAMPTZ', 1]],
  ['timestamp-nanos', ['TIMESTAMP_NS', 1]],
  ['local-timestamp-millis', ['TIMESTAMP', 1000]],
  ['local-timestamp-micros', ['TIMESTAMP', 1]],
  ['local-timestamp-nanos', ['TIMESTAMP_NS', 1]],
])

const PRIMITIVES: ReadonlyMap<AvroType['kind'], ScalarColumnKind> = new Map([
  ['boolean', 'BOOLEAN'],
  ['int', 'INTEGER'],
  ['long', 'BIGINT'],
  ['float', 'FLOAT'],
  ['double', 'DOUBLE'],
  ['string', 'VARCHAR'],
  ['enum', 'VARCHAR'],
  ['bytes', 'BLOB'],
  ['fixed', 'BLOB'],
])

export function avroTemporalType(type: AvroType): readonly [ScalarColumnKind, number] | undefined {
  return integerLogicalType(type) && TEMPORAL_TYPES.get(avroLogicalName(type))
}

/** A union of records, as in a topic with several kinds of events, has the fields of all of them. */
export function describeAvroRoot(root: AvroType, shape: Shape): void {
  for (const type of root.kind === 'union' ? root.branches : [root]) {
    if (type.kind === 'record') describe(type, shape, [])
  }
}

function describe(type: AvroType, shape: Shape | undefined, ancestors: readonly AvroRecord[]): void {
  if (shape === undefined || type.kind === 'null') return
  if (type.kind === 'union') {
    const [only, second] = type.branches.filter(({ kind }) => kind !== 'null')
    if (second !== undefined) shape.addScalar({ kind: 'JSON' })
    else if (only !== undefined) describe(only, shape, ancestors)
  } else if (type.kind === 'record') {
    if (ancestors.includes(type)) return shape.addScalar({ kind: 'JSON' })
    const inner = [...ancestors, type]
    shape.addStruct()
    for (const field of type.fields) describe(field.type, shape.field(field.name), inner)
  } else if ('element' in type) describe(type.element, shape.element(type.kind === 'map' ? 'MAP' : 'LIST'), ancestors)
  else shape.addScalar(scalarTypeOf(type))
}

function scalarTypeOf(type: AvroType): ScalarColumnType {
  const digits = avroDecimalDigits(type)
  if (digits !== undefined && digits.precision <= DECIMAL_DIGITS_MAX) return { kind: 'DECIMAL', ...digits }
  // UUIDs, durations and wider decimals are text.
  if (bytesLogicalType(type) !== undefined) return { kind: 'VARCHAR' }
  return { kind: avroTemporalType(type)?.[0] ?? PRIMITIVES.get(type.kind)! }
}
