// The types of a topic's columns, named as in DuckDB, and the limits on their number and depth.
// SQL queries derive the types from schemas and a sample of records. Iceberg tables use only the schemas.

export const COLUMN_LIMITS = {
  /** The maximum number of top-level fields that become columns. */
  columnsMax: 1000,
  /** A nested object with more fields is JSON. Such an object is usually a map. */
  structFieldsMax: 200,
  /** The maximum number of types inside all structs, lists and maps of a topic. Further containers are JSON. */
  nestedTypesMax: 2000,
  /** Containers at this depth are JSON. */
  depthMax: 16,
  /** The maximum number of schemas that the keys, or the values, of one topic may name. */
  schemasMax: 1000,
  schemaCharactersMax: 32 * 1024 * 1024,
  /** After this many schema ids that the registry does not know, no further ids are looked up. */
  unknownSchemasMax: 1000,
  /** The maximum size of the lists and maps of one row, as columns. */
  rowBytesMax: 64 * 1024 * 1024,
} as const

export const DECIMAL_DIGITS_MAX = 38

export const SCALAR_KINDS = [
  'BOOLEAN',
  'INTEGER',
  'BIGINT',
  'UBIGINT',
  'HUGEINT',
  'FLOAT',
  'DOUBLE',
  'VARCHAR',
  'BLOB',
  'JSON',
  'DATE',
  'TIME',
  'TIMESTAMP',
  'TIMESTAMPTZ',
  'TIMESTAMP_NS',
] as const
/** Only a schema can make a column an INTERVAL. */
export type ScalarColumnKind = (typeof SCALAR_KINDS)[number] | 'INTERVAL'

export interface DecimalType {
  readonly kind: 'DECIMAL'
  readonly precision: number
  readonly scale: number
}

/** The type of a field of which nothing is known, as when the sample has only nulls. It holds only strings. */
export const UNKNOWN_TYPE = { kind: 'VARCHAR' } as const

export const TEXT_TYPE = { kind: 'VARCHAR' } as const

export type ScalarColumnType = { readonly kind: ScalarColumnKind } | DecimalType

/** The keys of a MAP are VARCHAR. */
export type ColumnType =
  | ScalarColumnType
  | { readonly kind: 'LIST' | 'MAP'; readonly element: ColumnType }
  | { readonly kind: 'STRUCT'; readonly fields: readonly Column[] }

export interface ProtoFieldId {
  /** The full name of the message that has the field. */
  readonly message: string
  readonly number: number
}

/**
 * What a schema says about a field beyond its column type. In a list or map, the types are those of the innermost
 * values.
 */
export interface FieldTraits {
  /** The field's names in earlier versions of its schema, and in later ones, oldest first. */
  readonly aliases?: readonly string[]
  readonly laterNames?: readonly string[]
  /** True if only a later version has the field, so that its value is the default. */
  readonly isDefaulted?: boolean
  /** True for a decimal whose type the sample chooses. */
  readonly isOpenDecimal?: boolean
  /** The type in an Iceberg table, if it is not the column's. */
  readonly tableType?: ColumnType
  /**
   * The type in Iceberg tables that were written before the field's logical type was understood. Such a column keeps
   * it.
   */
  readonly formerTableType?: ColumnType
  /** What the integers of `formerTableType` count, as the name of an Avro logical type. */
  readonly unit?: string
}

export interface Column {
  readonly name: string
  /** The field's name in the records. It differs from `name` if SQL could not tell it from another column. */
  readonly source: string
  readonly type: ColumnType
  /** For a field of a Protobuf message. */
  readonly protoField?: ProtoFieldId
  readonly traits?: FieldTraits
  /** True if the user chose the type. Values are then converted to it where possible. */
  readonly isDeclared?: boolean
  /** The name in the override (`--column NAME=TYPE`) that chose the type. */
  readonly declaredAs?: string
  /** True if only an override says that the field exists. */
  readonly isAdded?: boolean
}

export const isIntegerKind = (kind: ColumnType['kind']): boolean =>
  kind === 'INTEGER' || kind === 'BIGINT' || kind === 'UBIGINT' || kind === 'HUGEINT'

/** Replaces the type, or that of the values in its lists and maps. */
export const withInnermostType = (type: ColumnType, replace: (inner: ColumnType) => ColumnType): ColumnType =>
  'element' in type ? { ...type, element: withInnermostType(type.element, replace) } : replace(type)

/** Returns the type as SQL, for messages. Field names are not quoted. */
export function typeText(type: ColumnType): string {
  if (type.kind === 'DECIMAL') return `DECIMAL(${type.precision},${type.scale})`
  if (type.kind === 'LIST') return `${typeText(type.element)}[]`
  if (type.kind === 'MAP') return `MAP(VARCHAR, ${typeText(type.element)})`
  if (type.kind !== 'STRUCT') return type.kind
  return `STRUCT(${type.fields.map((field) => `${field.name} ${typeText(field.type)}`).join(', ')})`
}

/** Groups the fields whose names in the records differ only in case. */
export const groupIgnoringCase = (fields: readonly Column[]): Map<string, Column[]> =>
  Map.groupBy(fields, ({ source }) => source.toLowerCase())

/**
 * Gives each field a name that SQL can tell from its siblings and from the `_kafka_` columns, by adding a suffix where
 * needed. Of names that differ only in case, the one that is lower case first gets no suffix, whatever the order of the
 * sample.
 */
export function withDistinctNames(fields: readonly Column[], isTopLevel: boolean): Column[] {
  const wanted = new Set(fields.map(({ name }) => name.toLowerCase()))
  const taken = new Set<string>()
  const spellings = groupIgnoringCase(fields)
  return fields.map((field) => {
    const base = field.source.toWellFormed().replaceAll('\0', '\uFFFD')
    let name = base
    const yields = spellings.get(field.source.toLowerCase())!.some(({ source }) => source > field.source)
    if (base === '' || yields || taken.has(base.toLowerCase()) || (isTopLevel && /^_kafka_/i.test(base))) {
      let suffix = 0
      do name = `${base}_${++suffix}`
      while (taken.has(name.toLowerCase()) || wanted.has(name.toLowerCase()))
    }
    taken.add(name.toLowerCase())
    return { ...field, name }
  })
}
