// Compiles a message schema into a decoder and an encoder for one version. The version's fields are selected once, at
// compile time, so decoding and encoding need no version checks.

import { assert } from '#foundation/base/assert.ts'
import { fieldDefaultOf, equalsFieldDefault } from './defaults.ts'
import { compileStructFields, type StructValues, type StructLayoutField } from './field-walks.ts'
import {
  bytesCodec,
  checkLengthIsNonNull,
  checkNullAllowed,
  SCALAR_CODECS,
  errorMessageCodec,
  stringCodec,
  writeLength,
  type ValueCodec,
  type Nullability,
  type MessageVersion,
} from './primitive-codecs.ts'
import type { Reader } from './reader.ts'
import type { Field, FieldOptions, StructNode, TypeNode } from './schema.ts'
import { Writer } from './writer.ts'

export function compileStruct(node: StructNode, version: number, flexible: boolean): ValueCodec {
  return structCodec(node, { number: version, flexible }, { nullable: false })
}

function compile(node: TypeNode, version: MessageVersion, options: Nullability): ValueCodec {
  switch (node.kind) {
    case 'nullable':
      return compile(node.inner, version, options)
    case 'array':
      return arrayCodec(compile(node.element, version, { nullable: false }), version, options, node.isNumberList)
    case 'struct':
      return structCodec(node, version, options)
    case 'string':
      return stringCodec(version, options)
    case 'bytes':
    case 'records':
      return bytesCodec(version, options)
    default:
      return SCALAR_CODECS[node.kind]
  }
}

function arrayCodec(
  element: ValueCodec,
  { flexible }: MessageVersion,
  options: Nullability,
  isNumberList = false,
): ValueCodec {
  const elementBytesMin = Math.max(1, element.bytesMin)
  return {
    bytesMin: flexible ? 1 : 4,
    decode(reader) {
      const length = flexible ? reader.compactLength() : reader.int32()
      if (!checkLengthIsNonNull(reader, length, options)) return null
      // Count the elements against the message's limit. In a request, a list of plain numbers counts less, and an
      // element counts more under long strings (`enclosingBytes`), such as a topic name that handlers repeat.
      reader.claimElements(length, elementBytesMin, isNumberList)
      if (length === 0) return []
      const { enclosingBytes } = reader
      // Start with an array literal to save memory: many arrays have one element, and a push onto `[]` makes V8
      // allocate 17 slots.
      const values = [element.decode(reader)]
      for (let i = 1; i < length; i++) {
        reader.enclosingBytes = enclosingBytes
        values.push(element.decode(reader))
      }
      reader.enclosingBytes = enclosingBytes
      return values
    },
    encode(writer, value) {
      if (value === null) {
        checkNullAllowed(writer, options)
        return writeLength(writer, -1, flexible)
      }
      if (!Array.isArray(value)) return writer.fail(`${String(value)} is not an array`)
      writeLength(writer, value.length, flexible)
      for (let i = 0; i < value.length; i++) element.encode(writer, value[i])
    },
  }
}

interface CompiledField extends StructLayoutField {
  readonly default: unknown
}

interface TaggedField extends CompiledField {
  readonly tag: number
  readonly writesNull: boolean
}

function within(version: number, since: number | undefined, until: number | undefined): boolean {
  return version >= (since ?? 0) && version <= (until ?? Infinity)
}

function compileField(field: Field, version: MessageVersion): CompiledField {
  const nullable = field.type.kind === 'nullable' && version.number >= (field.options.nullableSince ?? 0)
  const codec =
    field.name === 'errorMessage'
      ? errorMessageCodec(version, { nullable })
      : compile(field.type, version, { nullable })
  const standard = fieldDefaultOf(field)
  return { name: field.name, codec, default: standard, fallback: isOmittable(field.options) ? standard : undefined }
}

/** Whether a caller may omit the field when encoding. This must agree with the `Omittable` type in schema.ts. */
function isOmittable({ default: standard, since, until, tag }: FieldOptions): boolean {
  return [standard, since, until, tag].some((option) => option !== undefined)
}

function structCodec(node: StructNode, version: MessageVersion, options: Nullability): ValueCodec {
  const plain: CompiledField[] = []
  const tagged: TaggedField[] = []
  /** The non-ignorable fields that this version lacks. Encoding fails if one of them has a non-default value. */
  const absent: Field[] = []
  const defaults: StructValues = {}
  for (const field of node.fields) {
    defaults[field.name] = fieldDefaultOf(field)
    const { since, until, tag, taggedSince, ignorable, writesNull = false } = field.options
    if (!within(version.number, since, until)) {
      if (ignorable !== true) absent.push(field)
    } else if (tag !== undefined && within(version.number, taggedSince, undefined)) {
      assert(version.flexible, () => `tagged field ${field.name} in a version without tagged fields`)
      const compiled = compileField(field, version)
      const codec = writesNull ? withZeroForNull(compiled.codec) : compiled.codec
      tagged.push({ ...compiled, codec, tag, writesNull })
    } else {
      plain.push(compileField(field, version))
    }
  }
  tagged.sort((a, b) => a.tag - b.tag)
  let bytesMin = version.flexible ? 1 : 0
  for (const field of plain) bytesMin += field.codec.bytesMin

  const isAlwaysTagged = tagged.some(({ writesNull }) => writesNull)
  const walk = compileStructFields({
    fields: plain,
    defaults,
    flexible: version.flexible,
    // The fields that are seldom set. If this is undefined, `writeRest` runs for every value.
    rare: isAlwaysTagged ? undefined : [...absent, ...tagged].map(({ name }) => name),
    readTagged: (reader, value, count) => decodeTagged(reader, tagged, value, count),
    writeRest(writer, value) {
      for (const field of absent) refuseAbsent(writer, field, value[field.name], defaults)
      if (version.flexible) encodeTagged(writer, tagged, value)
    },
  })
  const codec = { bytesMin, ...walk }
  return options.nullable ? nullableStruct(codec) : codec
}

/** A struct that may be null is preceded by one byte: 1, or -1 for null. */
function nullableStruct(struct: ValueCodec): ValueCodec {
  const { bytesMin } = struct
  return {
    bytesMin: 1,
    decode(reader) {
      const mark = reader.int8()
      if (mark === -1) return null
      if (mark !== 1) reader.fail(`${mark} where 1 or -1 marks a struct`)
      if (bytesMin > reader.remaining) reader.fail(`${bytesMin} bytes needed`)
      return struct.decode(reader)
    },
    encode(writer, value) {
      if (value === null) return writer.int8(-1)
      writer.int8(1)
      struct.encode(writer, value)
    },
  }
}

/**
 * Wraps a codec so that null is encoded as a single zero byte (see `FieldOptions.writesNull`). Any one-byte value
 * decodes as null.
 */
function withZeroForNull(codec: ValueCodec): ValueCodec {
  return {
    bytesMin: 1,
    decode(reader) {
      if (reader.remaining > 1) return codec.decode(reader)
      reader.skip(1)
      return null
    },
    encode: (writer, value) => (value === null || value === undefined ? writer.int8(0) : codec.encode(writer, value)),
  }
}

/** Decodes tagged fields (KIP-482). Tags must ascend, and unknown tags are skipped. */
function decodeTagged(reader: Reader, known: readonly TaggedField[], value: StructValues, count: number): void {
  if (count * 2 > reader.remaining) reader.fail(`${count} tagged fields`)
  let previous = -1
  for (let i = 0; i < count; i++) {
    const tag = reader.unsignedVarint()
    if (tag <= previous) reader.fail(`tag ${tag} after tag ${previous}`)
    previous = tag
    const size = reader.unsignedVarint()
    const field = known.find((candidate) => candidate.tag === tag)
    if (field === undefined) {
      reader.skip(size)
      continue
    }
    reader.field = field.name
    const outer = reader.enter(size)
    value[field.name] = field.codec.decode(reader)
    reader.leave(outer)
  }
}

function encodeTagged(writer: Writer, tagged: readonly TaggedField[], value: StructValues): void {
  const isPresent = ({ name, default: standard, writesNull }: TaggedField): boolean => {
    const fieldValue = value[name]
    return writesNull || (fieldValue !== undefined && !equalsFieldDefault(fieldValue, standard))
  }
  const present = tagged.filter(isPresent)
  writer.unsignedVarint(present.length)
  for (const field of present) {
    const inner = new Writer()
    inner.field = field.name
    field.codec.encode(inner, value[field.name])
    writer.unsignedVarint(field.tag)
    writer.unsignedVarint(inner.size)
    for (const chunk of inner.finish()) writer.bytes(chunk)
  }
}

function refuseAbsent(writer: Writer, field: Field, fieldValue: unknown, defaults: StructValues): void {
  if (fieldValue === undefined || equalsFieldDefault(fieldValue, defaults[field.name])) return
  writer.field = field.name
  writer.fail('the field is set, but this API version does not have it')
}
