// Confluent's wire format for identifying a record's schema: a magic byte and an id, either before the payload or in a
// header.

/** The headers that carry the id when the key or value itself does not. */
export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const

const MAGIC_ID = 0
const MAGIC_GUID = 1
const ID_FRAME_BYTES = 5
const GUID_FRAME_BYTES = 17

export type FramedSchemaId = { readonly id: number } | { readonly guid: string }

export type RecordPart = 'key' | 'value'

export interface UndecodedRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly { readonly key: Uint8Array; readonly value: Uint8Array | null }[]
}

const HEADER_NAMES = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) }

export const isSchemaIdHeader = (name: Uint8Array, part: RecordPart): boolean =>
  name.length === HEADER_NAMES[part].length && HEADER_NAMES[part].equals(name)

/** Whether the header name of `length` bytes at `at` begins like that of a schema id header, and is as long. */
export const mayBeSchemaIdHeader = (bytes: Uint8Array, at: number, length: number, part: RecordPart): boolean =>
  length === (part === 'key' ? HEADER_NAMES.key : HEADER_NAMES.value).length && bytes[at] === HEADER_NAMES.key[0]

export const schemaIdText = (schemaId: FramedSchemaId): string =>
  'id' in schemaId ? `id ${schemaId.id}` : `GUID ${schemaId.guid}`

/**
 * Returns the schema id of a key or value, if any. `header` is the value of its last schema id header, which takes
 * precedence.
 */
export function readSchemaId(bytes: Uint8Array, header?: Uint8Array | null): FramedSchemaId | undefined {
  const frame = header ?? bytes
  return schemaIdAt(frame, 0, frame.length)
}

function schemaIdAt(bytes: Uint8Array, at: number, end: number): FramedSchemaId | undefined {
  if (end - at >= ID_FRAME_BYTES && bytes[at] === MAGIC_ID) {
    return { id: (bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]! }
  }
  if (end - at < GUID_FRAME_BYTES || bytes[at] !== MAGIC_GUID) return undefined
  const hex = Buffer.from(bytes.subarray(at + 1, at + GUID_FRAME_BYTES)).toString('hex')
  return { guid: hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') }
}

/**
 * Returns the bytes after the schema id, which a codec decodes. For Protobuf they begin with the message indexes, which
 * are stored next to the id.
 */
export function payloadAfterSchemaId(bytes: Uint8Array, header?: Uint8Array | null): Uint8Array {
  const frame = header ?? bytes
  const rest = frame.subarray(frame[0] === MAGIC_GUID ? GUID_FRAME_BYTES : ID_FRAME_BYTES)
  if (frame === bytes) return rest
  return rest.length === 0 ? bytes : Buffer.concat([rest, bytes])
}

export interface SchemaFrame {
  readonly schemaId: FramedSchemaId
  readonly payload: Uint8Array
}

/** An id must be positive. Otherwise a small big-endian long, which starts with zero bytes, would look like id 0. */
const isPlausible = (schemaId: FramedSchemaId | undefined): schemaId is FramedSchemaId =>
  schemaId !== undefined && !('id' in schemaId && schemaId.id <= 0)

/** Returns the schema id and payload of a record's key or value, if it appears to have an id. */
export function frameOf(record: UndecodedRecord, part: RecordPart): SchemaFrame | undefined {
  const bytes = part === 'key' ? record.key : record.value
  if (bytes === null) return undefined
  const { headers } = record
  const header = headers.length === 0 ? undefined : headers.findLast(({ key }) => isSchemaIdHeader(key, part))?.value
  const schemaId = readSchemaId(bytes, header)
  return isPlausible(schemaId) ? { schemaId, payload: payloadAfterSchemaId(bytes, header) } : undefined
}

/** Like `frameOf`, for the key or value in `bytes[at, end)` of a record that has no schema id header. */
export function frameAt(bytes: Uint8Array, at: number, end: number): SchemaFrame | undefined {
  const schemaId = schemaIdAt(bytes, at, end)
  if (!isPlausible(schemaId)) return undefined
  return { schemaId, payload: bytes.subarray(at + ('id' in schemaId ? ID_FRAME_BYTES : GUID_FRAME_BYTES), end) }
}

export function frameWithSchemaId(id: number, payload: Uint8Array): Uint8Array {
  const framed = Buffer.allocUnsafe(ID_FRAME_BYTES + payload.length)
  framed[0] = MAGIC_ID
  framed.writeInt32BE(id, 1)
  framed.set(payload, ID_FRAME_BYTES)
  return framed
}
