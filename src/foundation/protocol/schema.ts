// Message schemas as data. A schema is a tree of the nodes below; the types of the values it reads
// and writes are inferred from it, and `codec.ts` compiles it for one version. There is one value
// type for all versions of a message: a field that a version lacks has its default after decoding.
//
//   struct([field('name', string, { until: 12 }), field('errorMessage', nullable(string), { since: 8, default: null })])

export type ScalarKind =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'int32'
  | 'int64'
  | 'int64OrMax'
  | 'int64Clamped'
  | 'int64Exact'
  | 'uint16'
  | 'uint32'
  | 'float64'
  | 'uuid'
  | 'string'
  | 'bytes'
  | 'records'

export type TypeNode = ScalarNode | ArrayNode | StructNode | NullableNode
export interface ScalarNode {
  readonly kind: ScalarKind
}
export interface ArrayNode {
  readonly kind: 'array'
  readonly element: TypeNode
  /** See `numberList`. */
  readonly isNumberList?: true
}
export interface StructNode {
  readonly kind: 'struct'
  readonly fields: readonly Field[]
}
export interface NullableNode {
  readonly kind: 'nullable'
  readonly inner: TypeNode
}

declare const shape: unique symbol
/**
 * A phantom type that attaches the decoded (`Out`) and encodable (`In`) value types to a schema node at compile time.
 */
export interface PhantomValueTypes<Out, In> {
  readonly [shape]?: readonly [Out, In]
}
export type WireType<Out, In = Out> = TypeNode & PhantomValueTypes<Out, In>
export type DecodedValue<T> = T extends { readonly [shape]?: readonly [infer O, unknown] } ? O : never
export type EncodableValue<T> = T extends { readonly [shape]?: readonly [unknown, infer I] } ? I : never

export interface FieldOptions<Value = unknown> {
  /** The first version that has the field. Defaults to the first version of the enclosing struct. */
  readonly since?: number
  /** Last version that has the field. */
  readonly until?: number
  /** The first version in which a `nullable` field may be null. Defaults to all versions. */
  readonly nullableSince?: number
  /**
   * The value in versions without the field, and when a writer omits it. If unset, it is 0, '', false, empty or the
   * zero UUID.
   */
  readonly default?: Value
  /** A non-default value is dropped silently in versions without the field, instead of being refused. */
  readonly ignorable?: boolean
  /** The tag of a tagged field, which is written only if it differs from its default. */
  readonly tag?: number
  /** The first version in which the field is tagged. Defaults to all versions. */
  readonly taggedSince?: number
  /**
   * Mimics Kafka's classes, which write a tagged nullable struct or array even when it is null, as the byte 0, and read
   * an empty one as null.
   */
  readonly writesNull?: boolean
}

export interface Field<
  Name extends string = string,
  T extends TypeNode = TypeNode,
  Options extends FieldOptions = FieldOptions,
> {
  readonly name: Name
  readonly type: T
  readonly options: Options
}

/** A writer may leave out fields with a stated default and fields that not every version has. */
type Omittable<Options> = Options extends
  | { readonly default: unknown }
  | { readonly since: number }
  | { readonly until: number }
  | { readonly tag: number }
  ? true
  : false

type Flat<T> = { [K in keyof T]: T[K] }
type StructOut<F extends readonly Field[]> = { readonly [E in F[number] as E['name']]: DecodedValue<E['type']> }
type StructIn<F extends readonly Field[]> = Flat<
  {
    readonly [E in F[number] as Omittable<E['options']> extends true ? never : E['name']]: EncodableValue<E['type']>
  } & {
    readonly [E in F[number] as Omittable<E['options']> extends true ? E['name'] : never]?:
      | EncodableValue<E['type']>
      | undefined
  }
>

export const bool: WireType<boolean> = { kind: 'bool' }
export const int8: WireType<number> = { kind: 'int8' }
export const int16: WireType<number> = { kind: 'int16' }
export const int32: WireType<number> = { kind: 'int32' }
/**
 * An int64 that must be a safe integer; a value beyond ±2⁵³ invalidates the whole message. Use it for data that only
 * Chronik writes, and for messages about a single id.
 */
export const int64: WireType<number> = { kind: 'int64' }
/** A safe integer, or `INT64_MAX` for Kafka's `Long.MAX_VALUE`. */
export const int64OrMax: WireType<number> = { kind: 'int64OrMax' }
/**
 * An int64 that is clamped to the safe integer range when read. Use it for offsets, times and sizes from another
 * system.
 */
export const int64Clamped: WireType<number> = { kind: 'int64Clamped' }
/**
 * An int64 that is read as a bigint if it is not a safe integer. Use it for ids from another system that must stay
 * distinct.
 */
export const int64Exact: WireType<number | bigint> = { kind: 'int64Exact' }
export const uint16: WireType<number> = { kind: 'uint16' }
export const uint32: WireType<number> = { kind: 'uint32' }
export const float64: WireType<number> = { kind: 'float64' }
/** Kafka's text form: 22 characters of URL-safe base64. */
export const uuid: WireType<string> = { kind: 'uuid' }
export const string: WireType<string> = { kind: 'string' }
/** Read as a view of the message, not a copy. */
export const bytes: WireType<Uint8Array> = { kind: 'bytes' }
/**
 * The type of a field of record batches. Decoding returns a view of the message. Encoding copies only small values, and
 * concatenates a list of batches.
 */
export const records: WireType<Uint8Array, Uint8Array | readonly Uint8Array[]> = { kind: 'records' }

export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA'

export function array<T extends TypeNode>(
  element: T,
): WireType<readonly DecodedValue<T>[], readonly EncodableValue<T>[]> {
  return { kind: 'array', element }
}

/**
 * An array of numbers that its handler takes as one value, such as a partition's replicas. No number gets an object in
 * the response, so they count less towards a request's limit of elements.
 */
export function numberList(element: WireType<number, number>): WireType<readonly number[], readonly number[]> {
  return { kind: 'array', element, isNumberList: true }
}

export function nullable<T extends TypeNode>(inner: T): WireType<DecodedValue<T> | null, EncodableValue<T> | null> {
  return { kind: 'nullable', inner }
}

export function struct<const F extends readonly Field[]>(fields: F): WireType<StructOut<F>, StructIn<F>> & StructNode {
  return { kind: 'struct', fields }
}

export function field<
  const Name extends string,
  T extends TypeNode,
  const Options extends FieldOptions<EncodableValue<T>> = Record<never, never>,
>(name: Name, type: T, options?: Options): Field<Name, T, Options>
export function field(name: string, type: TypeNode, options: FieldOptions = {}): Field {
  return { name, type, options }
}
