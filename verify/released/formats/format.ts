// Describes a format so that two builds can be compared on it. The tables of formats are loaded once against the current sources and
// once against a released build's (`both-builds.ts`), so their imports resolve to either.

/** An encoding that one node stores or sends, and another node reads. */
export interface Format<Value = unknown> {
  readonly name: string
  /** Samples that together cover every type and field of the format. */
  readonly values: readonly Value[]
  write(value: Value): Written | Promise<Written>
  /** Decodes the bytes. The result must equal the value, or what `means` returns for it. */
  read(written: Written): unknown
  /** Returns what `read` should yield for this value. If absent, that is the value itself. */
  means?(value: Value): unknown
}

export type Written = Uint8Array

/** Type-checks a table entry against its own value type, and then erases that type. */
export function format<Value>(one: Format<Value>): Format {
  return one as Format
}

/** Converts a value to plain data without classes, so that values of two builds can be compared. */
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

/** True for a `Map`, and for Chronik's own map-like classes. */
function isMap(value: object): value is Pick<ReadonlyMap<unknown, unknown>, 'entries'> {
  return value instanceof Map || ('entries' in value && typeof value.entries === 'function')
}
