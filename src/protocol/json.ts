// Types of the JSON that nodes send each other: each checks a parsed value, and gives the compiler its static type. Import the module
// as `json`. A check never copies or changes a value, so key order is kept, and so are the fields that a newer build has added.
//
//   const learner = json.object({ nodeId: json.nodeId, bytes: json.optional(json.number) })
//   type Learner = json.Infer<typeof learner>

import type { LeaderEpoch, LogId, NodeId, Offset } from '../base/brand.ts'
import { ProtocolError } from './errors.ts'

declare const checked: unique symbol

/** Undefined for a valid value. Otherwise the path within the value and what is wrong there, such as `.voters[1] must be a string`. */
type Check = (value: unknown) => string | undefined

/**
 * The property exists only for the compiler. This is an intersection because the compiler postpones the inference from a call that
 * returns a plain function type, which would leave the callbacks beside a `json.tuple(…)` in one argument untyped.
 */
export type Type<Value = unknown> = Check & { readonly [checked]?: readonly [Value] }

export type Infer<T> = T extends Type<infer Value> ? Value : never

type Fields = Readonly<Record<string, Type>>
type Flat<T> = { [Name in keyof T]: T[Name] }

/** A field is optional if its type admits `undefined`. */
export type ObjectOf<F> = Flat<
  { readonly [Name in keyof F as undefined extends Infer<F[Name]> ? never : Name]: Infer<F[Name]> } & {
    readonly [Name in keyof F as undefined extends Infer<F[Name]> ? Name : never]?: Infer<F[Name]>
  }
>

type TupleOf<Items> = Items extends readonly [...infer Head, infer Last]
  ? undefined extends Infer<Last>
    ? readonly [...TupleOf<Head>, Infer<Last>?]
    : { readonly [I in keyof Items]: Infer<Items[I]> }
  : readonly []

/** Returns `value` itself, or throws ProtocolError. `name` stands for the value in the error's message. */
export function check<Value>(type: Type<Value>, value: unknown, name: string): Value {
  const problem = type(value)
  if (problem !== undefined) throw new ProtocolError(name + problem)
  return value as Value
}

/** The values that pass `test`. `expected` completes the sentence "… must be". */
export function where<Value>(expected: string, test: (value: unknown) => boolean): Type<Value> {
  return (value) => (test(value) ? undefined : ` must be ${expected}`)
}

export const unknown: Type = () => undefined
export const string = where<string>('a string', (value) => typeof value === 'string')
export const boolean = where<boolean>('a boolean', (value) => typeof value === 'boolean')
/** JSON has no NaN or Infinity: a sender's `JSON.stringify` turns them into null. */
export const number = where<number>('a number', (value) => typeof value === 'number')
export const integer = where<number>('an integer', Number.isSafeInteger)

export const nodeId = integer as Type<NodeId>
export const offset = integer as Type<Offset>
export const leaderEpoch = integer as Type<LeaderEpoch>
export const logId = string as Type<LogId>

export function oneOf<const Values extends readonly (string | number | boolean | null)[]>(
  ...values: Values
): Type<Values[number]> {
  return where(values.map((value) => JSON.stringify(value)).join(' or '), (value) => values.includes(value as null))
}

export function optional<Value>(type: Type<Value>): Type<Value | undefined> {
  return (value) => (value === undefined ? undefined : type(value))
}

export function nullable<Value>(type: Type<Value>): Type<Value | null> {
  return (value) => (value === null ? undefined : type(value))
}

export function array<Item>(item: Type<Item>): Type<readonly Item[]> {
  return (value) => (Array.isArray(value) ? firstProblem(value.keys(), (i) => item(value[i])) : ' must be an array')
}

/** Further items are ignored. Optional items at the end may be missing. */
export function tuple<const Items extends readonly Type[]>(...items: Items): Type<TupleOf<Items>> {
  return (value) =>
    Array.isArray(value) ? firstProblem(items.keys(), (i) => items[i]!(value[i])) : ' must be an array'
}

/** Further fields are ignored. */
export function object<const F extends Fields>(fields: F): Type<ObjectOf<F>> {
  const names = Object.keys(fields)
  return (value) => (isObject(value) ? firstProblem(names, (name) => fields[name]!(value[name])) : NO_OBJECT)
}

/** An object with any keys. */
export function record<Value>(type: Type<Value>): Type<Readonly<Record<string, Value>>> {
  return (value) => (isObject(value) ? firstProblem(Object.keys(value), (key) => type(value[key])) : NO_OBJECT)
}

/** A value of any of the types. For objects that name their kind, `variants` gives a more exact error. */
export function union<const Types extends readonly Type[]>(...types: Types): Type<Infer<Types[number]>> {
  return (value) => (types.some((type) => type(value) === undefined) ? undefined : types[0]!(value))
}

/** A union of objects whose field `kind` names one of `kinds`. */
export function variants<const Kinds extends Fields>(
  kinds: Kinds,
): Type<{ [Kind in keyof Kinds]: { readonly kind: Kind } & Infer<Kinds[Kind]> }[keyof Kinds]> {
  const tagged = object({ kind: oneOf(...Object.keys(kinds)) })
  return (value) => tagged(value) ?? kinds[(value as { readonly kind: string }).kind]!(value)
}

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
