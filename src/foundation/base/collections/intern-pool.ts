// Shares one immutable value among all users of the same key. Thousands of partitions have the same few lists of
// voters, for example.

/** A full pool starts over. Values that are in use stay valid, and are merely no longer shared with later users. */
const VALUES_MAX = 4_096

export class InternPool<Value> {
  readonly #values = new Map<string, Value>()

  get(key: string, create: () => Value): Value {
    let value = this.#values.get(key)
    if (value !== undefined) return value
    if (this.#values.size >= VALUES_MAX) this.#values.clear()
    this.#values.set(key, (value = create()))
    return value
  }

  ofBytes(bytes: Uint8Array, create: () => Value): Value {
    return this.get(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1'), create)
  }
}
