// Compiles a Protobuf message into closures that copy the wanted fields into column buffers, and check and skip the
// others. As the encoding requires, the last value of a scalar wins, and the occurrences of a message are merged.

import { type DescField, type DescMessage } from '@bufbuild/protobuf'
import { FeatureSet_FieldPresence, type FieldMask, FieldMaskSchema } from '@bufbuild/protobuf/wkt'
import { ProtoCursor, WIRE } from '#foundation/schemas/protobuf/cursor.ts'
import type { ProtoSchema } from '#foundation/schemas/protobuf/load.ts'
import { readProtobufMessage } from '#foundation/schemas/protobuf/read-message.ts'
import { ProtobufJsonPrinter } from '#foundation/schemas/protobuf/to-json.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import type { ColumnBuffer, FieldBuffers } from '../buffer.ts'
import { codecJsonWriter } from '../json/read.ts'
import { NO_FIELDS } from '../value-format.ts'
import { isStructMessage, wrappedFieldOf } from './describe.ts'
import type { ProtoFieldNames } from './field-names.ts'
import { protoEnumReader, type ProtoRead, protoScalarReader, readMapKey, scalarSkipper, wireTypeOf } from './scalars.ts'
import { valueMessageReader } from './value-messages.ts'

/** Consumes the value that follows the tag. */
type ReadField = (cursor: ProtoCursor, row: number, tag: number) => void

/** Runs at the end of the message that began at `start`, to store a default or to collect a field's occurrences. */
type Finish = (row: number, cursor: ProtoCursor, start: number) => void

interface CompiledField {
  readonly read: ReadField
  readonly finish?: Finish
}

interface CompiledMessage {
  readonly byTag: ReadonlyMap<number, ReadField>
  readonly names: ReadonlyMap<number, string>
  readonly finishes: readonly Finish[]
}

/** The limit on the occurrences of one field that are merged in a JSON column. Each merge decodes all of them again. */
const MERGES_MAX = 100
/** Read as any scalar or sized message, these bytes give its default. */
const ZEROS = new Uint8Array(8)

export class ProtoReaders {
  readonly #printer: ProtobufJsonPrinter
  readonly #namesOf: ProtoFieldNames
  readonly #skips = new Map<DescMessage, ProtoRead>()

  constructor(schema: ProtoSchema, namesOf: ProtoFieldNames) {
    this.#namesOf = namesOf
    this.#printer = new ProtobufJsonPrinter(schema.registry)
  }

  /** Returns a message as JSON, or with `field` only that field. Throws InvalidRecordError. */
  print(type: DescMessage, body: Uint8Array, field?: DescField): string {
    return this.#printer.print(type, readProtobufMessage(type, body), field)
  }

  /** Returns a reader of the bytes up to the cursor's end. */
  message(type: DescMessage, fields: FieldBuffers): ProtoRead {
    // Compile the fields on first use, because a message may contain itself.
    let compiled: CompiledMessage | undefined
    return (cursor, row) => {
      const { byTag, names, finishes } = (compiled ??= this.#compile(type, fields))
      const start = cursor.at
      cursor.descend()
      while (cursor.at < cursor.end) {
        const tag = cursor.tag()
        const read = byTag.get(tag)
        if (read !== undefined) read(cursor, row, tag)
        else skipUnknown(cursor, tag, names.get(tag >>> 3))
      }
      cursor.ascend()
      for (const finish of finishes) finish(row, cursor, start)
    }
  }

  #compile(type: DescMessage, fields: FieldBuffers): CompiledMessage {
    const byTag = new Map<number, ReadField>()
    const finishes: Finish[] = []
    const buffersOf = (field: DescField): ColumnBuffer[] =>
      this.#namesOf(field).flatMap((name) => fields.byName.get(name) ?? [])
    for (const field of type.fields) {
      for (const name of this.#namesOf(field)) if (!fields.byName.has(name)) fields.onUnknown(name)
      const [first, ...more] = buffersOf(field)
      const copies = [first, ...more].map((buffer) => this.#field(field, buffer))
      const read = more.length === 0 ? copies[0]!.read : repeatingReader(copies)
      finishes.push(...copies.flatMap(({ finish }) => finish ?? []))
      const rivals = (field.oneof?.fields ?? []).filter((other) => other !== field).flatMap(buffersOf)
      const readAlone: ReadField = (cursor, row, tag) => {
        for (const rival of rivals) rival.setNull(row)
        read(cursor, row, tag)
      }
      const wireType = field.fieldKind === 'map' ? WIRE.sized : valueWireType(field)
      byTag.set(field.number * 8 + wireType, rivals.length > 0 ? readAlone : read)
      if (isPackable(field)) byTag.set(field.number * 8 + WIRE.sized, read)
    }
    return { byTag, names: new Map(type.fields.map(({ number, name }) => [number, name])), finishes }
  }

  #field(field: DescField, buffer: ColumnBuffer | undefined): CompiledField {
    if (field.fieldKind !== 'list' && field.fieldKind !== 'map') {
      const read = this.#value(field, buffer)
      const hasDefault = field.message === undefined && field.presence === FeatureSet_FieldPresence.IMPLICIT
      if (buffer === undefined || !hasDefault) return { read }
      const setDefault = defaultWriter(field, read)
      return { read, finish: (row) => buffer.valid[row] === 0 && setDefault(row) }
    }
    if (buffer !== undefined && buffer.type.kind !== (field.fieldKind === 'list' ? 'LIST' : 'MAP')) {
      return this.#collectionAsJson(field, buffer)
    }
    const readValue = this.#value(field, buffer?.children.at(-1))
    const readItem =
      field.fieldKind === 'list' ? listReader(field, readValue, buffer) : entryReader(field, readValue, buffer)
    if (buffer === undefined) return { read: readItem }
    const open = (row: number): void => {
      if (buffer.valid[row] === 0) buffer.open(row)
    }
    return {
      read(cursor, row, tag) {
        open(row)
        readItem(cursor, row, tag)
      },
      finish: open,
    }
  }

  /**
   * Returns a reader of a singular field, or of one element of a repeated field or map. Without a buffer, it only
   * checks.
   */
  #value(field: DescField, buffer: ColumnBuffer | undefined): ReadField {
    if (field.message !== undefined) {
      const read = buffer === undefined ? this.#skip(field.message) : this.#messageValue(field.message, buffer)
      return (cursor, row, tag) => cursor.within(tag, row, read)
    }
    if (buffer === undefined) return scalarSkipper(field.scalar, field.utf8Validation)
    if (field.enum !== undefined) return protoEnumReader(field.enum, buffer)
    return protoScalarReader(field.scalar, field.utf8Validation, buffer)
  }

  #skip(type: DescMessage): ProtoRead {
    return this.#skips.getOrInsertComputed(type, () => this.message(type, NO_FIELDS))
  }

  #messageValue(type: DescMessage, buffer: ColumnBuffer): ProtoRead {
    const { kind } = buffer.type
    const wrapped = wrappedFieldOf(type)
    if (wrapped !== undefined) return this.message(type, { ...NO_FIELDS, byName: new Map([[wrapped.name, buffer]]) })
    if (kind === 'STRUCT' && isStructMessage(type)) {
      const read = this.message(type, buffer.fields())
      return (cursor, row) => {
        buffer.valid[row] = 1
        read(cursor, row)
      }
    }
    const skip = this.#skip(type)
    const read = valueMessageReader(type.typeName, buffer) ?? this.#messageAsJson(type, buffer)
    // Validate the message first, so that whether a record is undecodable does not depend on the columns that are read.
    return (cursor, row) => {
      const start = cursor.at
      skip(cursor, row)
      cursor.at = start
      read(cursor, row)
    }
  }

  #messageAsJson(type: DescMessage, buffer: ColumnBuffer): ProtoRead {
    const isMaskText = type.typeName === FieldMaskSchema.typeName && buffer.type.kind === 'VARCHAR'
    const write = mergingWriter(buffer, (body) => {
      const json = this.print(type, body)
      // Paths that camel case would change are printed as an object, but the column holds text.
      return isMaskText && json.startsWith('{') ? JSON.stringify((JSON.parse(json) as FieldMask).paths.join()) : json
    })
    return (cursor, row) => write(row, cursor.bytes.subarray(cursor.at, cursor.end))
  }

  /** Collects a repeated field or map, and prints it as the only field of its message. */
  #collectionAsJson(field: DescField, buffer: ColumnBuffer): CompiledField {
    const { parent } = field
    const skip = this.#field(field, undefined).read
    const write = mergingWriter(buffer, (body) => this.print(parent, body, field))
    return {
      read: skip,
      finish(row, cursor, start) {
        const parts: Uint8Array[] = []
        for (cursor.at = start; cursor.at < cursor.end;) {
          const tagStart = cursor.at
          const tag = cursor.tag()
          cursor.skip(tag)
          if (tag >>> 3 === field.number) parts.push(cursor.bytes.subarray(tagStart, cursor.at))
        }
        if (parts.length > 0 || buffer.valid[row] === 0) write(row, Buffer.concat(parts))
      },
    }
  }
}

/** Reads the value of a renamed field once for each of its columns. */
function repeatingReader(copies: readonly CompiledField[]): ReadField {
  return (cursor, row, tag) => {
    const start = cursor.at
    for (const { read } of copies) {
      cursor.at = start
      read(cursor, row, tag)
    }
  }
}

/** A field of the schema with another wire type means that the record was written with another schema. */
function skipUnknown(cursor: ProtoCursor, tag: number, name: string | undefined): void {
  if (name !== undefined) throw new InvalidRecordError(`wire type ${tag & 7} does not match the schema`, name)
  cursor.hasUnknownFields = true
  cursor.skip(tag)
}

function valueWireType(field: DescField): number {
  if (field.message === undefined) return wireTypeOf(field.scalar)
  return field.fieldKind !== 'map' && field.delimitedEncoding ? WIRE.groupStart : WIRE.sized
}

const isPackable = (field: DescField): boolean =>
  field.fieldKind === 'list' && field.message === undefined && wireTypeOf(field.scalar) !== WIRE.sized

function defaultWriter(field: DescField, read: ReadField): (row: number) => void {
  const zeros = new ProtoCursor()
  const wireType = valueWireType(field)
  return (row) => read(zeros.start(ZEROS, 0), row, wireType)
}

function listReader(field: DescField, readValue: ReadField, list: ColumnBuffer | undefined): ReadField {
  const readOne: ReadField =
    list === undefined ? readValue : (cursor, row, tag) => readValue(cursor, list.addElement(row), tag)
  if (!isPackable(field)) return readOne
  const wireType = valueWireType(field)
  const readPacked: ProtoRead = (cursor, row) => {
    while (cursor.at < cursor.end) readOne(cursor, row, wireType)
  }
  return (cursor, row, tag) =>
    (tag & 7) === WIRE.sized ? cursor.within(tag, row, readPacked) : readOne(cursor, row, tag)
}

/** An entry is a message with the key as field 1 and the value as field 2. Either may be missing or come first. */
function entryReader(
  field: DescField & { fieldKind: 'map' },
  readValue: ReadField,
  map: ColumnBuffer | undefined,
): ReadField {
  const keyTag = 8 + wireTypeOf(field.mapKey)
  const valueTag = 16 + valueWireType(field)
  const checkKey = scalarSkipper(field.mapKey, field.utf8Validation)
  const defaultKey = readMapKey(new ProtoCursor().start(ZEROS, 0), field.mapKey)
  const setDefault = defaultWriter(field, readValue)
  const readEntry: ProtoRead = (cursor, row) => {
    const start = cursor.at
    let keyAt = -1
    while (cursor.at < cursor.end) {
      const tag = cursor.tag()
      if (tag === keyTag) {
        keyAt = cursor.at
        checkKey(cursor, row)
      } else if (tag === valueTag) cursor.skip(tag)
      else skipUnknown(cursor, tag, tag >>> 3 > 2 ? undefined : field.name)
    }
    cursor.at = keyAt
    const index = map?.addEntry(row, keyAt < 0 ? defaultKey : readMapKey(cursor, field.mapKey)) ?? 0
    let hasValue = false
    for (cursor.at = start; cursor.at < cursor.end;) {
      const tag = cursor.tag()
      if (tag === valueTag) readValue(cursor, index, tag)
      else cursor.skip(tag)
      hasValue ||= tag === valueTag
    }
    if (!hasValue && map !== undefined) setDefault(index)
  }
  return (cursor, row, tag) => cursor.within(tag, row, readEntry)
}

/**
 * Returns a function that stores a message's bytes as JSON. If the row has a value already, the bytes are merged with
 * the earlier.
 */
function mergingWriter(
  buffer: ColumnBuffer,
  print: (body: Uint8Array) => string,
): (row: number, body: Uint8Array) => void {
  const write = codecJsonWriter(buffer)
  const bodies: Uint8Array[] = []
  return (row, body) => {
    if (buffer.valid[row] === 0) bodies.length = 0
    if (bodies.push(body) > MERGES_MAX)
      throw new InvalidRecordError(`a message is split into more than ${MERGES_MAX} parts`)
    buffer.setNull(row)
    // The JSON mapping omits some things, such as the unknown fields inside an Any.
    if (buffer.type.kind === 'JSON') buffer.reportLoss()
    write(row, print(bodies.length === 1 ? body : Buffer.concat(bodies)))
  }
}
