// Checks Protobuf's wire format against a message type without building the message. It accepts what Google's parsers
// accept, with one exception: they take a declared field with the wrong wire type for an unknown field, and so accept
// nearly every record of another message.

import {
  type DescEnum,
  type DescExtension,
  type DescField,
  type DescMessage,
  type Registry,
  ScalarType,
} from '@bufbuild/protobuf'
import { isReflectMessage, reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { InvalidRecordError, type RecordProblem, recordProblem } from '../records/codec.ts'
import { isUtf8Range, NOT_UTF8 } from '../records/utf8.ts'
import { ProtoCursor, WIRE } from './cursor.ts'
import { readProtobufMessage } from './read-message.ts'

interface FieldRule {
  /** The field's part of a path, such as `.name`. */
  readonly step: string
  readonly wireType: number
  /** Whether the values may also come packed. Parsers accept both forms, whichever the schema declares. */
  readonly isPackable: boolean
  readonly isUtf8: boolean
  /** The rules of a message, a group or a map's entry. They are made on first use, because a type may contain itself. */
  readonly inner: (() => MessageRules) | undefined
  /** The field's bit in `MessageRules.required`, or 0. */
  readonly bit: number
  /** For a closed enum, its values. Any other counts as an unknown field, and so leaves the field unset. */
  readonly closedEnum?: DescEnum['value'] | undefined
}

interface MessageRules {
  readonly fields: ReadonlyMap<number, FieldRule>
  /** The fields whose absence may leave a required field unset. */
  readonly required: number
}

/** A message with more required fields than this gets a bit that no field sets, and so always takes the slow path. */
const REQUIRED_BITS = 30

export class ProtobufChecker {
  readonly #extensions: ReadonlyMap<string, readonly DescExtension[]>
  readonly #rules = new Map<DescMessage, MessageRules>()
  readonly #cursor = new ProtoCursor()
  #path = ''
  #mayLackRequired = false

  constructor(registry: Registry) {
    const extensions = [...registry].filter((each) => each.kind === 'extension')
    this.#extensions = Map.groupBy(extensions, ({ extendee }) => extendee.typeName)
  }

  /** Checks the whole message, which fills the payload from `start` on. */
  check(type: DescMessage, payload: Uint8Array, start: number): RecordProblem | undefined {
    const problem = this.#checkWireFormat(type, payload, start)
    if (problem !== undefined || !this.#mayLackRequired) return problem
    // A message may come in parts that are merged, or be replaced by a later one. So only the parsed result tells.
    const message = readProtobufMessage(type, payload.subarray(start))
    const path = missingField(reflect(type, message, false))
    return path === undefined ? undefined : recordProblem('the required field is missing', path)
  }

  #checkWireFormat(type: DescMessage, payload: Uint8Array, start: number): RecordProblem | undefined {
    this.#path = ''
    this.#mayLackRequired = false
    try {
      this.#cursor.start(payload, start).descend()
      this.#fields(this.#rulesOf(type), this.#cursor, undefined)
      return undefined
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return recordProblem(error.message, this.#path)
    }
  }

  /** Reads to the cursor's end, or for a group to `endTag`. */
  #fields({ fields, required }: MessageRules, cursor: ProtoCursor, endTag: number | undefined): void {
    let seen = 0
    while (endTag !== undefined || cursor.at < cursor.end) {
      const tag = cursor.tag()
      if (tag === endTag) break
      const field = fields.get(tag >>> 3)
      if (field === undefined) {
        cursor.skip(tag)
        continue
      }
      try {
        this.#value(field, cursor, tag)
      } catch (error) {
        this.#path = field.step + this.#path
        throw error
      }
      if (field.bit !== 0 && (field.closedEnum === undefined || cursor.low in field.closedEnum)) seen |= field.bit
    }
    if (seen !== required) this.#mayLackRequired = true
  }

  #value({ wireType, isPackable, isUtf8, inner }: FieldRule, cursor: ProtoCursor, tag: number): void {
    if ((tag & 7) !== wireType) {
      if (isPackable && (tag & 7) === WIRE.sized) return skipPacked(cursor, wireType)
      throw new InvalidRecordError(`expected wire type ${wireType}, found ${tag & 7}`)
    }
    if (isUtf8) {
      if (!isUtf8Range(cursor.bytes, cursor.sized(), cursor.at)) throw new InvalidRecordError(NOT_UTF8)
    } else if (inner === undefined) cursor.skip(tag)
    else {
      const outerEnd = cursor.end
      const isGroup = wireType === WIRE.groupStart
      if (!isGroup) limitToSized(cursor)
      cursor.descend()
      this.#fields(inner(), cursor, isGroup ? tag - WIRE.groupStart + WIRE.groupEnd : undefined)
      cursor.ascend()
      cursor.end = outerEnd
    }
  }

  #rulesOf(type: DescMessage): MessageRules {
    return this.#rules.getOrInsertComputed(type, () => {
      const fields = new Map<number, FieldRule>()
      let required = 0
      let count = 0
      for (const field of [...type.fields, ...(this.#extensions.get(type.typeName) ?? [])]) {
        const bit = isRequired(field) && count++ < REQUIRED_BITS ? 1 << (count - 1) : 0
        required |= count > REQUIRED_BITS ? 1 << REQUIRED_BITS : bit
        fields.set(field.number, {
          ...this.#ruleOf(field),
          bit,
          closedEnum: field.enum?.open === false ? field.enum.value : undefined,
        })
      }
      return { fields, required }
    })
  }

  #ruleOf(field: DescField | DescExtension): FieldRule {
    const step = field.kind === 'extension' ? `.[${field.typeName}]` : `.${field.name}`
    const { message, scalar = ScalarType.INT32, utf8Validation } = field
    const value = message === undefined ? scalarRule(scalar, utf8Validation) : messageRule(() => this.#rulesOf(message))
    if (field.fieldKind === 'map') {
      // An entry without its value stands for an empty message, which may lack required fields.
      const bit = Number(message?.fields.some(isRequired) ?? false)
      const fields = new Map([
        [1, scalarRule(field.mapKey, utf8Validation)],
        [2, { ...value, bit }],
      ])
      return { ...messageRule(() => ({ fields, required: bit })), step }
    }
    if ('delimitedEncoding' in field && field.delimitedEncoding) return { ...value, step, wireType: WIRE.groupStart }
    return { ...value, step, isPackable: field.fieldKind === 'list' && value.wireType !== WIRE.sized }
  }
}

const isRequired = ({ presence }: DescField | DescExtension): boolean =>
  presence === FeatureSet_FieldPresence.LEGACY_REQUIRED

function messageRule(make: () => MessageRules): FieldRule {
  let rules: MessageRules | undefined
  return { step: '', wireType: WIRE.sized, isPackable: false, isUtf8: false, inner: () => (rules ??= make()), bit: 0 }
}

/** `verifiesUtf8` is false in proto2, whose parsers accept any bytes in a string. */
function scalarRule(type: ScalarType, verifiesUtf8: boolean): FieldRule {
  const isUtf8 = verifiesUtf8 && type === ScalarType.STRING
  return {
    step: '',
    wireType: WIRE_TYPES.get(type) ?? WIRE.varint,
    isPackable: false,
    isUtf8,
    inner: undefined,
    bit: 0,
  }
}

const WIRE_TYPES: ReadonlyMap<ScalarType, number> = new Map([
  [ScalarType.STRING, WIRE.sized],
  [ScalarType.BYTES, WIRE.sized],
  [ScalarType.DOUBLE, WIRE.fixed64],
  [ScalarType.FIXED64, WIRE.fixed64],
  [ScalarType.SFIXED64, WIRE.fixed64],
  [ScalarType.FLOAT, WIRE.fixed32],
  [ScalarType.FIXED32, WIRE.fixed32],
  [ScalarType.SFIXED32, WIRE.fixed32],
])

/** Consumes a length, and moves the cursor's end to the end of that many bytes. */
function limitToSized(cursor: ProtoCursor): void {
  const start = cursor.sized()
  cursor.end = cursor.at
  cursor.at = start
}

function skipPacked(cursor: ProtoCursor, wireType: number): void {
  const outerEnd = cursor.end
  limitToSized(cursor)
  while (cursor.at < cursor.end) cursor.skip(wireType)
  cursor.end = outerEnd
}

/** Returns the path of a required field that the message or one within it lacks. */
function missingField(message: ReflectMessage): string | undefined {
  for (const field of message.fields) {
    if (!message.isSet(field)) {
      if (isRequired(field)) return `.${field.name}`
    } else if (field.message !== undefined) {
      const children = field.fieldKind === 'message' ? [message.get(field)] : message.get(field).values()
      for (const child of children) {
        const path = isReflectMessage(child) ? missingField(child) : undefined
        if (path !== undefined) return `.${field.name}${path}`
      }
    }
  }
  return undefined
}
