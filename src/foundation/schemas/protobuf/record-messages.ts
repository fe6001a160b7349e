// Finds the message type of a Protobuf record from the message indexes with which its payload begins.
//
// An `unframed` record is plain Protobuf, with neither a schema id nor indexes, so the user names its type. A
// placeholder is an empty message in the stored schema that reserves the index of a map entry or a group.

import type { DescMessage } from '@bufbuild/protobuf'
import { BinaryReader } from '@bufbuild/protobuf/wire'
import type { DescriptorProto } from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { InvalidRecordError, type RecordProblem, recordProblem } from '../records/codec.ts'
import type { RecordSchema } from '../records/record-schema.ts'
import { ProtobufChecker } from './check.ts'
import { PROTO_DEPTH_MAX } from './cursor.ts'
import { packageScopeName } from './file.ts'
import type { ProtoSchema } from './load.ts'
import { messagesInIndexOrder, placeholderMessagesOf } from './message-indexes.ts'
import { readProtobufMessage } from './read-message.ts'

export interface RecordMessage {
  readonly type: DescMessage
  /** The position in the payload after the message indexes. */
  readonly bodyStart: number
  /** Set if the type may be wrong, with the reason. */
  readonly warning?: string
}

export class RecordMessages {
  readonly #schema: ProtoSchema
  /** The types that valid indexes select: in the stored text, and as protoc counts if that differs. */
  readonly #candidates = new Map<string, readonly [DescMessage, DescMessage | undefined]>()
  readonly checker: ProtobufChecker
  readonly #unframed: RecordMessage | undefined

  /** Throws InvalidSchemaError if the schema lacks the message that `unframed` names. */
  constructor(schema: ProtoSchema, unframed?: RecordSchema['unframed']) {
    this.#schema = schema
    this.checker = new ProtobufChecker(schema.registry)
    this.#unframed = unframed && { type: messageNamed(schema, unframed.message), bodyStart: 0 }
  }

  /**
   * Returns the message type that a record's message indexes select. Some producers count implicit map and group
   * messages, as protoc does, so the indexes can be ambiguous. In that case the type that matches the body's fields is
   * chosen. If both or neither match, the result includes a warning. Throws InvalidRecordError.
   */
  of(payload: Uint8Array): RecordMessage {
    const { type, other, bodyStart } = this.#candidatesOf(payload)
    if (other === undefined) return { type, bodyStart }
    const body = payload.subarray(bodyStart)
    const [fit, otherFit] = [this.#fit(type, body), this.#fit(other, body)]
    if (fit !== otherFit && Math.max(fit, otherFit) === FIT.exact)
      return { type: fit > otherFit ? type : other, bodyStart }
    const [chosen, rival] = otherFit > fit ? [other, type] : [type, other]
    const counts = chosen === type ? 'counts' : 'does not count'
    const warning =
      `decoded as ${chosen.typeName}, but it is ${rival.typeName} if its producer ${counts} maps and groups in ` +
      'message indexes, as protoc does; see "Message indexes" in docs/reference/schema-registry.md'
    return { type: chosen, bodyStart, warning }
  }

  /** Returns undefined if the payload is a valid message of a type that its indexes may select. */
  check(payload: Uint8Array): RecordProblem | undefined {
    try {
      const { type, other, bodyStart } = this.#candidatesOf(payload)
      const problem = this.checker.check(type, payload, bodyStart)
      return problem && other && this.checker.check(other, payload, bodyStart) === undefined ? undefined : problem
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return recordProblem(error.message)
    }
  }

  #fit(type: DescMessage, body: Uint8Array): number {
    if (this.checker.check(type, body, 0) !== undefined) return FIT.invalid
    return readProtobufMessage(type, body).$unknown === undefined ? FIT.exact : FIT.withUnknownFields
  }

  /** Returns the type that the indexes select, and `other` if they are ambiguous. Throws InvalidRecordError. */
  #candidatesOf(payload: Uint8Array): RecordMessage & { readonly other?: DescMessage | undefined } {
    if (this.#unframed !== undefined) return this.#unframed
    const { indexes, bodyStart } = payload[0] === 0 ? FIRST_MESSAGE : readIndexes(payload)
    const [type, other] = this.#candidates.get(indexes) ?? this.#resolve(indexes)
    return { type, other, bodyStart }
  }

  #resolve(dotted: string): readonly [DescMessage, DescMessage | undefined] {
    const schema = this.#schema
    const indexes = dotted.split('.').map(Number)
    const type = messageAt(schema, indexes)
    if (type === undefined) throw new InvalidRecordError(`the schema has no message at index ${dotted}`)
    const other = resolveMessageIndexes(schema, indexes, (siblings) =>
      placeholderMessagesOf(schema.file, siblings).size > 0 ? messagesInIndexOrder(schema.file, siblings) : siblings,
    )
    const candidates = [type, other === type ? undefined : other] as const
    this.#candidates.set(dotted, candidates)
    return candidates
  }
}

/** How well a body fits a type. */
const FIT = { invalid: 0, withUnknownFields: 1, exact: 2 } as const

const FIRST_MESSAGE = { indexes: '0', bodyStart: 1 } as const

/** Returns the indexes joined by dots. */
function readIndexes(payload: Uint8Array): { readonly indexes: string; readonly bodyStart: number } {
  const reader = new BinaryReader(payload)
  try {
    const count = reader.sint32()
    if (count < 0 || count > PROTO_DEPTH_MAX) throw new InvalidRecordError('invalid message indexes')
    const indexes = count === 0 ? [0] : Array.from({ length: count }, () => reader.sint32())
    return { indexes: indexes.join('.'), bodyStart: reader.pos }
  } catch (error) {
    if (!(error instanceof Error)) throw error
    throw new InvalidRecordError('invalid message indexes')
  }
}

type Counting = (siblings: readonly DescriptorProto[]) => readonly DescriptorProto[]

/**
 * Resolves message indexes by counting messages in the stored schema text. If that finds no usable message, retries
 * without map entries, and then with protoc's numbering.
 */
export function messageAt(schema: ProtoSchema, indexes: readonly number[]): DescMessage | undefined {
  const asStored: Counting = (siblings) => messagesInIndexOrder(schema.file, siblings)
  return (
    resolveMessageIndexes(schema, indexes, asStored) ??
    resolveMessageIndexes(schema, indexes, (siblings) =>
      asStored(siblings).filter((message) => !isMapEntry(message)),
    ) ??
    resolveMessageIndexes(schema, indexes, (siblings) => siblings)
  )
}

/** Looks up a message by `name`, which may omit the package. Defaults to the first message. */
export function messageNamed(schema: ProtoSchema, name: string | undefined): DescMessage {
  const { file, registry } = schema
  const candidates =
    name === undefined
      ? [messageAt(schema, [0])]
      : [name, `${file.proto.package}.${name}`].map((each) => registry.getMessage(each))
  const type = candidates.find((each) => each?.file.proto === file.proto)
  if (type !== undefined) return type
  const known = file.proto.messageType.map((message) => message.name).join(', ')
  throw new InvalidSchemaError(
    name === undefined
      ? 'the schema has no message'
      : `the schema has no message ${quoteExcerpt(name)}; it has ${known}`,
  )
}

const isMapEntry = ({ options }: DescriptorProto): boolean => options?.mapEntry === true

function resolveMessageIndexes(
  { file, registry }: ProtoSchema,
  indexes: readonly number[],
  counted: Counting,
): DescMessage | undefined {
  let name = packageScopeName(file.proto)
  let siblings = file.proto.messageType
  for (const index of indexes) {
    const message = counted(siblings)[index]
    if (message === undefined || isMapEntry(message)) return undefined
    name += `.${message.name}`
    siblings = message.nestedType
  }
  return registry.getMessage(name.slice(1))
}
