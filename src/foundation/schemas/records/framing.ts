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

export const schemaIdText = (schemaId: FramedSchemaId): string =>
  'id' in schemaId ? `id ${schemaId.id}` : `GUID ${schemaId.guid}`

/**
 * Returns the schema id of a key or value, if any. `header` is the value of its last schema id header, which takes
 * precedence.
 */
export function readSchemaId(bytes: Uint8Array, header?: Uint8Array | null): FramedSchemaId | undefined {
  const frame = header ?? bytes
  if (frame[0] === MAGIC_ID && frame.length >= ID_FRAME_BYTES) {
    return { id: (frame[1]! << 24) | (frame[2]! << 16) | (frame[3]! << 8) | frame[4]! }
  }
  if (frame[0] !== MAGIC_GUID || frame.length < GUID_FRAME_BYTES) return undefined
  const hex = Buffer.from(frame.subarray(1, GUID_FRAME_BYTES)).toString('hex')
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

/** Returns the schema id and payload of a record's key or value, if it appears to have an id. */
export function frameOf(
  record: UndecodedRecord,
  part: RecordPart,
): { readonly schemaId: FramedSchemaId; readonly payload: Uint8Array } | undefined {
  const bytes = part === 'key' ? record.key : record.value
  if (bytes === null) return undefined
  const { headers } = record
  const header = headers.length === 0 ? undefined : headers.findLast(({ key }) => isSchemaIdHeader(key, part))?.value
  const schemaId = readSchemaId(bytes, header)
  // Require a positive id. Otherwise a small big-endian long, which starts with zero bytes, would look like schema
  // id 0.
  if (schemaId === undefined || ('id' in schemaId && schemaId.id <= 0)) return undefined
  return { schemaId, payload: payloadAfterSchemaId(bytes, header) }
}

export function frameWithSchemaId(id: number, payload: Uint8Array): Uint8Array {
  const framed = new Uint8Array(ID_FRAME_BYTES + payload.length)
  new DataView(framed.buffer).setInt32(1, id)
  framed.set(payload, ID_FRAME_BYTES)
  return framed
}
