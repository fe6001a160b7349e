// Validators for the JSON that nodes store and send each other. Each validator checks a parsed value and provides its
// static type. Values are never copied or changed, which preserves key order and any fields added by a newer build. A
// caller that must not store or forward such fields copies the ones that it knows.
//
//   const learner = json.object({ nodeId: json.nodeId, bytes: json.optional(json.number) })
//   type Learner = json.Infer<typeof learner>

import type { LeaderEpoch, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import { ProtocolError } from './errors.ts'

declare const checked: unique symbol

/** Returns undefined for a valid value, or else the path and the problem, such as `.voters[1] must be a string`. */
type Check = (value: unknown) => string | undefined

/**
 * A validator for `Value`. The `checked` property exists only at compile time. With a plain function type instead of
 * this intersection, TypeScript would defer inference and leave callbacks that are passed next to a `json.tuple(…)`
 * untyped.
 */
export type JsonType<Value = unknown> = Check & { readonly [checked]?: readonly [Value] }

type Fields = Readonly<Record<string, JsonType>>
type Flat<T> = { [Name in keyof T]: T[Name] }

/** A field is optional if its type admits `undefined`. */
type FieldsOf<F> = Flat<
  { readonly [Name in keyof F as undefined extends json.Infer<F[Name]> ? never : Name]: json.Infer<F[Name]> } & {
    readonly [Name in keyof F as undefined extends json.Infer<F[Name]> ? Name : never]?: json.Infer<F[Name]>
  }
>

type TupleOf<Items> = Items extends readonly [...infer Head, infer Last]
  ? undefined extends json.Infer<Last>
    ? readonly [...TupleOf<Head>, json.Infer<Last>?]
    : { readonly [I in keyof Items]: json.Infer<Items[I]> }
  : readonly []

/**
 * Returns `value` unchanged if it is valid, or throws ProtocolError. `name` identifies the value in the error message.
 */
function check<Value>(type: JsonType<Value>, value: unknown, name: string): Value {
  const problem = type(value)
  if (problem !== undefined) throw new ProtocolError(name + problem)
  return value as Value
}

/** Whether `value` is valid, for a caller that does not report why not. */
function is<Value>(type: JsonType<Value>, value: unknown): value is Value {
  return type(value) === undefined
}

/** Like `check`, for JSON in UTF-8 that is not parsed yet. */
function decode<Value>(type: JsonType<Value>, bytes: Uint8Array, name: string): Value {
  let value: unknown
  try {
    value = JSON.parse(UTF8.decode(bytes))
  } catch (error) {
    throw new ProtocolError(`it is not valid JSON (${String(error)})`)
  }
  return check(type, value, name)
}

/**
 * Creates a validator that accepts the values that pass `test`. Its error message is "must be " followed by `expected`.
 */
function where<Value>(expected: string, test: (value: unknown) => boolean): JsonType<Value> {
  return (value) => (test(value) ? undefined : ` must be ${expected}`)
}

const string = where<string>('a string', (value) => typeof value === 'string')
const integer = where<number>('an integer', Number.isSafeInteger)

/** A safe integer from `min` to `max`, inclusive. `Value` may be a branded number. */
function integerIn<Value extends number = number>(min: number, max = Infinity): JsonType<Value> {
  const expected = max === Infinity ? `an integer of at least ${min}` : `an integer from ${min} to ${max}`
  return where(expected, (value) => is(integer, value) && value >= min && value <= max)
}

function oneOf<const Values extends readonly (string | number | boolean | null)[]>(
  ...values: Values
): JsonType<Values[number]> {
  return where(values.map((value) => JSON.stringify(value)).join(' or '), (value) => values.includes(value as null))
}

function optional<Value>(type: JsonType<Value>): JsonType<Value | undefined> {
  return (value) => (value === undefined ? undefined : type(value))
}

function nullable<Value>(type: JsonType<Value>): JsonType<Value | null> {
  return (value) => (value === null ? undefined : type(value))
}

function array<Item>(item: JsonType<Item>): JsonType<readonly Item[]> {
  return (value) => (Array.isArray(value) ? firstProblem(value.keys(), (i) => item(value[i])) : ' must be an array')
}

/** A tuple type. Extra items are ignored, and trailing optional items may be missing. */
function tuple<const Items extends readonly JsonType[]>(...items: Items): JsonType<TupleOf<Items>> {
  return (value) =>
    Array.isArray(value) ? firstProblem(items.keys(), (i) => items[i]!(value[i])) : ' must be an array'
}

/** An object type. Unknown fields are ignored. */
function object<const F extends Fields>(fields: F): JsonType<FieldsOf<F>> {
  const names = Object.keys(fields)
  return (value) => (isObject(value) ? firstProblem(names, (name) => fields[name]!(value[name])) : NO_OBJECT)
}

/** An object with any keys. */
function record<Value>(type: JsonType<Value>): JsonType<Readonly<Record<string, Value>>> {
  return (value) => (isObject(value) ? firstProblem(Object.keys(value), (key) => type(value[key])) : NO_OBJECT)
}

/** A value of any of the types. For objects with a `kind` field, `variants` gives a more precise error. */
function union<const Types extends readonly JsonType[]>(...types: Types): JsonType<json.Infer<Types[number]>> {
  return (value) => (types.some((type) => type(value) === undefined) ? undefined : types[0]!(value))
}

/** A union of objects whose field `kind` names one of `kinds`. */
function variants<const Kinds extends Fields>(
  kinds: Kinds,
): JsonType<{ [Kind in keyof Kinds]: { readonly kind: Kind } & json.Infer<Kinds[Kind]> }[keyof Kinds]> {
  const tagged = object({ kind: oneOf(...Object.keys(kinds)) })
  return (value) => tagged(value) ?? kinds[(value as { readonly kind: string }).kind]!(value)
}

export const json = {
  check,
  is,
  decode,
  where,
  integerIn,
  oneOf,
  optional,
  nullable,
  array,
  tuple,
  object,
  record,
  union,
  variants,
  string,
  integer,
  /** Accepts any value, and a missing one. */
  unknown: where<unknown>('anything', () => true),
  boolean: where<boolean>('a boolean', (value) => typeof value === 'boolean'),
  /**
   * Accepts any number. NaN and Infinity are rejected in effect, because the sender's `JSON.stringify` turns them into
   * null.
   */
  number: where<number>('a number', (value) => typeof value === 'number'),
  nodeId: integer as JsonType<NodeId>,
  offset: integer as JsonType<Offset>,
  leaderEpoch: integer as JsonType<LeaderEpoch>,
  logId: string as JsonType<LogId>,
  /** A voter as exactly two items: its node id and its directory id. */
  voterPair: where<readonly [NodeId, string]>(
    'a node id and a directory id',
    (value) => Array.isArray(value) && value.length === 2 && Number.isInteger(value[0]) && is(string, value[1]),
  ),
}

export declare namespace json {
  export type Type<Value = unknown> = JsonType<Value>
  export type Infer<T> = T extends JsonType<infer Value> ? Value : never
  export type ObjectOf<F> = FieldsOf<F>
}

const UTF8 = new TextDecoder('utf-8', { fatal: true })
const NO_OBJECT = ' must be an object'

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function firstProblem<Key extends string | number>(
  keys: Iterable<Key>,
  problemAt: (key: Key) => string | undefined,
): string | undefined {
  for (const key of keys) {
    const problem = problemAt(key)
    if (problem !== undefined) return (typeof key === 'number' ? `[${key}]` : `.${key}`) + problem
  }
  return undefined
}
