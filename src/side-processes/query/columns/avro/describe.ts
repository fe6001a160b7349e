// Maps Avro types to the column types of SQL queries and Iceberg tables. Each field is described to its shape, with
// traits such as its aliases and its type in Iceberg.

import type { AvroEvolution } from '#foundation/schemas/avro/evolution.ts'
import {
  avroConnectName,
  avroDecimalDigits,
  avroLogicalName,
  bytesLogicalType,
  hasAvroLogicalType,
  integerLogicalType,
  isVariableScaleDecimal,
  lacksConnectPrecision,
} from '#foundation/schemas/avro/logical-types.ts'
import type { AvroRecord, AvroType } from '#foundation/schemas/avro/types.ts'
import { CONNECT_TEXT_TIMES, type TimeFamily } from '#foundation/schemas/connect-types.ts'
import type { Shape } from '../shape.ts'
import { type ColumnType, DECIMAL_DIGITS_MAX, type ScalarColumnKind, TEXT_TYPE } from '../types.ts'

const TIME_KINDS: Readonly<Record<TimeFamily, ScalarColumnKind>> = {
  date: 'DATE',
  time: 'TIME',
  timestamp: 'TIMESTAMPTZ',
  'local-timestamp': 'TIMESTAMP',
}

const UNIT_DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }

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

/** Debezium's decimal of variable scale, as a plain record. */
const SCALE_AND_VALUE: ColumnType = {
  kind: 'STRUCT',
  fields: [
    { name: 'scale', source: 'scale', type: { kind: 'INTEGER' } },
    { name: 'value', source: 'value', type: { kind: 'BLOB' } },
  ],
}

export interface IntegerTime {
  readonly kind: ScalarColumnKind
  /** The decimal places of the unit: 3 for milliseconds, and 0 for days. */
  readonly digits: number
  /** False if the Avro specification does not define it. */
  readonly isStandard: boolean
}

export function avroIntegerTime(type: AvroType): IntegerTime | undefined {
  if (integerLogicalType(type) === undefined) return undefined
  const name = avroLogicalName(type)
  const [, family = 'date', unit = ''] = /^(.+)-(\w+)$/.exec(name) ?? []
  const digits = UNIT_DIGITS[unit] ?? 0
  const kind = digits === 9 && family !== 'time' ? 'TIMESTAMP_NS' : TIME_KINDS[family as TimeFamily]
  return { kind, digits, isStandard: hasAvroLogicalType(type) && name !== 'time-nanos' }
}

export function avroTextTimeKind(type: AvroType): ScalarColumnKind | undefined {
  const family = type.kind === 'string' ? CONNECT_TEXT_TIMES.get(avroConnectName(type)) : undefined
  return family && TIME_KINDS[family]
}

export const isAvroDuration = (type: AvroType): boolean =>
  avroLogicalName(type) === 'duration' && bytesLogicalType(type) !== undefined

/** A union of records, as in a topic with several kinds of events, has the fields of all of them. */
export function describeAvroRoot(root: AvroType, shape: Shape, evolution: AvroEvolution): void {
  for (const type of root.kind === 'union' ? root.branches : [root]) {
    if (type.kind === 'record') describeRecord(type, shape, { evolution, ancestors: [] })
  }
}

interface Scope {
  readonly evolution: AvroEvolution
  readonly ancestors: readonly AvroRecord[]
}

function describe(type: AvroType, shape: Shape | undefined, scope: Scope): void {
  if (shape === undefined || type.kind === 'null') return
  if (type.kind === 'union') {
    const [only, second] = type.branches.filter(({ kind }) => kind !== 'null')
    if (second !== undefined) shape.addScalar({ kind: 'JSON' })
    else if (only !== undefined) describe(only, shape, scope)
  } else if (isVariableScaleDecimal(type)) {
    shape.addOpenDecimal(0)
    shape.addTraits({ tableType: TEXT_TYPE, formerTableType: SCALE_AND_VALUE })
  } else if (type.kind === 'record') {
    if (scope.ancestors.includes(type)) shape.addScalar({ kind: 'JSON' })
    else describeRecord(type, shape, scope)
  } else if ('element' in type) describe(type.element, shape.element(type.kind === 'map' ? 'MAP' : 'LIST'), scope)
  else describeAvroScalar(type, shape)
}

function describeRecord(type: AvroRecord, shape: Shape, { evolution, ancestors }: Scope): void {
  const inner = { evolution, ancestors: [...ancestors, type] }
  const { laterNames, added } = evolution.of(type)
  shape.addStruct()
  for (const { name, aliases, type: fieldType } of type.fields) {
    const field = shape.field(name)
    if (aliases.length > 0) field?.addTraits({ aliases })
    if (laterNames.has(name)) field?.addTraits({ laterNames: laterNames.get(name)! })
    describe(fieldType, field, inner)
  }
  for (const { names, type: fieldType } of added) {
    const field = shape.field(names.at(-1)!)
    field?.addTraits({ isDefaulted: true, aliases: names.slice(0, -1) })
    describe(fieldType, field, inner)
  }
}

/** `plain` is the column type of the value without its logical type. */
export function describeAvroScalar(
  type: AvroType,
  shape: Shape,
  plain: ColumnType = { kind: PRIMITIVES.get(type.kind)! },
): void {
  const decimal = avroDecimalDigits(type)
  const time = avroIntegerTime(type)
  const textTimeKind = avroTextTimeKind(type)
  if (decimal !== undefined) {
    const { precision, scale } = decimal
    if (!hasAvroLogicalType(type)) shape.addTraits({ formerTableType: plain })
    if (precision <= DECIMAL_DIGITS_MAX) return shape.addScalar({ kind: 'DECIMAL', precision, scale })
    shape.addOpenDecimal(scale)
    // An Iceberg table can't choose its type from a sample, so it uses text, which holds every value that the schema
    // allows.
    if (!lacksConnectPrecision(type) || scale > DECIMAL_DIGITS_MAX / 2) shape.addTraits({ tableType: TEXT_TYPE })
    else if (hasAvroLogicalType(type)) shape.addTraits({ formerTableType: TEXT_TYPE })
  } else if (time !== undefined) {
    shape.addScalar({ kind: time.kind })
    if (!time.isStandard) shape.addTraits({ formerTableType: plain, unit: avroLogicalName(type) })
  } else if (textTimeKind !== undefined) {
    shape.addScalar({ kind: textTimeKind })
    shape.addTraits({ formerTableType: plain })
  } else if (isAvroDuration(type)) {
    shape.addScalar({ kind: 'INTERVAL' })
    shape.addTraits({ tableType: TEXT_TYPE })
  } else shape.addScalar({ kind: bytesLogicalType(type) === undefined ? PRIMITIVES.get(type.kind)! : 'VARCHAR' })
}
