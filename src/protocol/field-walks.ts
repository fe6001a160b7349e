// Reads and writes the untagged fields of one struct, one after the other. A loop over the fields that all structs share sees so many
// shapes that V8 looks up every name and every call anew. So each struct gets functions of its own, in which the loop is written
// out. Their text holds nothing but the names of our schemas' fields. Where the process forbids code from text, the loop is used.

import type { ValueCodec } from './plain-codecs.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export type Values = Record<string, unknown>

export interface WalkedField {
  readonly name: string
  readonly codec: ValueCodec
  /** It is written when the field is left out; undefined when the field must not be. */
  readonly fallback: unknown
}

export interface FieldWalk {
  /** The value has every name of the defaults, in their order: all values of a type have one shape. */
  readonly read: (reader: Reader) => Values
  readonly write: (writer: Writer, value: Values) => void
}

export function fieldWalk(fields: readonly WalkedField[], defaults: Values): FieldWalk {
  try {
    return writtenOutWalk(fields, defaults)
  } catch (error) {
    if (!(error instanceof EvalError)) throw error
    return loopingWalk(fields, defaults)
  }
}

function loopingWalk(fields: readonly WalkedField[], defaults: Values): FieldWalk {
  return {
    read(reader) {
      const value = { ...defaults }
      for (const { name, codec } of fields) {
        reader.field = name
        value[name] = codec.decode(reader)
      }
      return value
    },
    write(writer, value) {
      for (const { name, codec, fallback } of fields) {
        writer.field = name
        const given = value[name]
        codec.encode(writer, given === undefined ? fallback : given)
      }
    },
  }
}

function writtenOutWalk(fields: readonly WalkedField[], defaults: Values): FieldWalk {
  const each = (line: (name: string, i: number) => string): string =>
    fields.map(({ name }, i) => line(JSON.stringify(name), i)).join('\n')
  const properties = Object.keys(defaults).map((key) => {
    const name = JSON.stringify(key)
    const i = fields.findIndex((field) => field.name === key)
    return `${name}: ${i < 0 ? `defaults[${name}]` : `value${i}`}`
  })
  const text = `'use strict'
    ${each((_, i) => `const { codec: codec${i}, fallback: fallback${i} } = fields[${i}];`)}
    return {
      read(reader) {
        ${each((name, i) => `reader.field = ${name}; const value${i} = codec${i}.decode(reader);`)}
        return { ${properties.join(', ')} };
      },
      write(writer, value) {
        let given;
        ${each(
          (name, i) => `writer.field = ${name}; given = value[${name}];
            codec${i}.encode(writer, given === undefined ? fallback${i} : given);`,
        )}
      },
    };`
  // oxlint-disable-next-line no-implied-eval -- the head of this file says why, and what the text is made of
  return new Function('fields', 'defaults', text)(fields, defaults) as FieldWalk
}
