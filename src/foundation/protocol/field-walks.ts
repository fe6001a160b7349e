// Encodes and decodes the fields of one struct. A single loop shared by all structs would be megamorphic in V8, and
// therefore slow, so each struct gets generated functions with the loop unrolled. The generated source contains only
// names from our own schemas. If the process forbids code generation, the shared loop is used instead.

import { equalsFieldDefault } from './defaults.ts'
import type { ValueCodec } from './primitive-codecs.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export type StructValues = Record<string, unknown>

export interface StructLayoutField {
  readonly name: string
  readonly codec: ValueCodec
  /** The value to write if the field is omitted. Undefined if the field is required. */
  readonly fallback: unknown
}

export interface StructLayout {
  readonly fields: readonly StructLayoutField[]
  /**
   * The defaults of all fields. A decoded value has these keys in this order, so all values of a type share one V8
   * shape.
   */
  readonly defaults: StructValues
  /** True for a flexible version, in which the tagged fields follow the regular ones. */
  readonly flexible: boolean
  /**
   * The names of rarely set fields: tagged ones and those that this version lacks. Undefined if `writeRest` must always
   * run.
   */
  readonly rare: readonly string[] | undefined
  /** Called if the count of tagged fields is not 0. */
  readonly readTagged: (reader: Reader, value: StructValues, count: number) => void
  /** Writes the tagged fields with their count, and rejects a field that this version lacks. */
  readonly writeRest: (writer: Writer, value: StructValues) => void
}

export type StructFieldsCodec = Pick<ValueCodec, 'decode' | 'encode'>

export function compileStructFields(layout: StructLayout): StructFieldsCodec {
  try {
    return generatedWalk(layout)
  } catch (error) {
    if (!(error instanceof EvalError)) throw error
    return loopingWalk(layout)
  }
}

function asStruct(writer: Writer, value: unknown): StructValues {
  if (typeof value !== 'object' || value === null) writer.fail(`${String(value)} is not a struct`)
  return value as StructValues
}

function loopingWalk({ fields, defaults, flexible, readTagged, writeRest }: StructLayout): StructFieldsCodec {
  return {
    decode(reader) {
      const value = { ...defaults }
      for (const { name, codec } of fields) {
        reader.field = name
        value[name] = codec.decode(reader)
      }
      if (flexible) readTagged(reader, value, reader.unsignedVarint())
      return value
    },
    encode(writer, struct) {
      const value = asStruct(writer, struct)
      for (const { name, codec, fallback } of fields) {
        writer.field = name
        const fieldValue = value[name]
        codec.encode(writer, fieldValue === undefined ? fallback : fieldValue)
      }
      writeRest(writer, value)
    },
  }
}

function generatedWalk(layout: StructLayout): StructFieldsCodec {
  const { fields, defaults, flexible, rare } = layout
  const each = (line: (name: string, i: number, codec: ValueCodec) => string): string =>
    fields.map(({ name, codec }, i) => line(JSON.stringify(name), i, codec)).join('\n')
  const properties = Object.keys(defaults).map((key) => {
    const name = JSON.stringify(key)
    const i = fields.findIndex((field) => field.name === key)
    return `${name}: ${i < 0 ? `defaults[${name}]` : `value${i}`}`
  })
  const reads = each((name, i, { methods }) => {
    const read = methods === undefined ? `codec${i}.decode(reader)` : `reader.${methods.read}()`
    return `reader.field = ${name}; const value${i} = ${read};`
  })
  const writes = each((name, i, { methods }) => {
    const call = methods === undefined ? `codec${i}.encode(writer, ` : `writer.${methods.write}(`
    return `writer.field = ${name}; given = value[${name}]; ${call}given === undefined ? fallback${i} : given);`
  })
  const rareTests = rare
    ?.map((key) => JSON.stringify(key))
    .map((name) => `(value[${name}] !== undefined && !sameValue(value[${name}], defaults[${name}]))`)
  const text = `'use strict'
    const { fields, defaults, readTagged, writeRest } = layout;
    ${each((_, i) => `const { codec: codec${i}, fallback: fallback${i} } = fields[${i}];`)}
    return {
      decode(reader) {
        ${reads}
        const value = { ${properties.join(', ')} };
        ${flexible ? 'const count = reader.unsignedVarint(); if (count > 0) readTagged(reader, value, count);' : ''}
        return value;
      },
      encode(writer, struct) {
        const value = asStruct(writer, struct);
        let given;
        ${writes}
        if (${['false', ...(rareTests ?? ['true'])].join(' || ')}) writeRest(writer, value);
        ${flexible ? 'else writer.unsignedVarint(0);' : ''}
      },
    };`
  // oxlint-disable-next-line no-implied-eval -- the head of this file says why, and what the text is made of
  const generate = new Function('layout', 'asStruct', 'sameValue', text)
  return generate(layout, asStruct, equalsFieldDefault) as StructFieldsCodec
}
