// What is said of a format so that it can be tried with two builds. These tables are loaded once with today's sources and once with
// those of a released build (`both-builds.ts`): what they import is of the one or the other.

/** Bytes that one node writes down, or sends, and another one reads. */
export interface Format<Value = unknown> {
  readonly name: string
  /** Together they have every type and every field of the format. */
  readonly values: readonly Value[]
  write(value: Value): Written | Promise<Written>
  /** Gives the value, or what `means` says. */
  read(written: Written): unknown
  /** What a reader gets out of it; absent: the value itself. */
  means?(value: Value): unknown
}

export type Written = Uint8Array

/** Keeps the types of each entry of a table to itself. */
export function format<Value>(one: Format<Value>): Format {
  return one as Format
}

/** Values without what their classes are, to compare those of two builds. */
export function plain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex')
  if (Array.isArray(value)) return value.map(plain)
  if (value instanceof Set) return [...value].map(plain)
  if (isMap(value)) return [...value.entries()].map(plain)
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, field]) => (field === undefined ? [] : [[name, plain(field)]])),
  )
}

/** Also of a class of ours. */
function isMap(value: object): value is Pick<ReadonlyMap<unknown, unknown>, 'entries'> {
  return value instanceof Map || ('entries' in value && typeof value.entries === 'function')
}
