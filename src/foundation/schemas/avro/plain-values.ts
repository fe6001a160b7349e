// Decodes binary Avro to plain JavaScript values, through callbacks (a sink) for the parser in `read.ts`. A record is
// an object, a map is an array of `{key, value}`, a long is a bigint, bytes are a Uint8Array, and a union is its
// branch's value. Logical types are ignored.

import { type AvroRead, AvroReader, type AvroSink } from './read.ts'
import type { AvroField, AvroType } from './types.ts'

/** Returns a reader that appends the value to an array. `nameOf` gives a field's key. */
export function plainAvroReader(root: AvroType, nameOf: (field: AvroField) => string): AvroRead<unknown[]> {
  const ofFields = new Map<AvroField, AvroSink<object>>()
  const ofField = (field: AvroField): AvroSink<object> =>
    ofFields.getOrInsertComputed(field, () => keyed(nameOf(field)))
  const keyed = (key: string) => sinkOf((object, value) => ((object as Record<string, unknown>)[key] = value))
  const sinkOf = (set: (parent: object, value: unknown) => void): AvroSink<object> => {
    const added = (parent: object, child: object): object => {
      set(parent, child)
      return child
    }
    const sink: AvroSink<object> = {
      null: () => (parent) => set(parent, null),
      number(type) {
        if (type.kind === 'enum') return (parent, index) => set(parent, type.symbols[index as number])
        if (type.kind === 'boolean') return (parent, value) => set(parent, value === 1)
        return type.kind === 'long' ? (parent, value) => set(parent, BigInt(value)) : set
      },
      bytes:
        ({ kind }) =>
        (parent, bytes, start, end) =>
          set(
            parent,
            kind === 'string' ? bytes.toString('utf8', start, end) : new Uint8Array(bytes.subarray(start, end)),
          ),
      branch: () => sink,
      record: () => ({ open: (parent) => added(parent, {}), field: ofField }),
      collection: ({ kind }) => ({
        open: (parent) => added(parent, []),
        item: (items, index, key) => (kind === 'map' ? ((items as object[])[index] = { key }) : items),
        element: kind === 'map' ? entryValues : elements,
      }),
    }
    return sink
  }
  const entryValues = keyed('value')
  const elements = sinkOf((array, value) => (array as unknown[]).push(value))
  return new AvroReader<object>().of(root, elements)
}
