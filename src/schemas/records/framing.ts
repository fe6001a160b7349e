// Confluent's wire format for identifying a record's schema: a magic byte and an id, either before the payload or in a header.

/** The headers that carry the id when the key or value itself does not. */
export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const

const MAGIC_ID = 0
const MAGIC_GUID = 1
const ID_FRAME_BYTES = 5
const GUID_FRAME_BYTES = 17

export type FramedSchemaId = { readonly id: number } | { readonly guid: string }

/** Returns the schema id of a key or value, if any. `header` is the value of its last schema id header, which takes precedence. */
export function readSchemaId(bytes: Uint8Array, header?: Uint8Array | null): FramedSchemaId | undefined {
  const frame = header ?? bytes
  if (frame[0] === MAGIC_ID && frame.length >= ID_FRAME_BYTES) {
    return { id: new DataView(frame.buffer, frame.byteOffset).getInt32(1) }
  }
  if (frame[0] !== MAGIC_GUID || frame.length < GUID_FRAME_BYTES) return undefined
  const hex = Buffer.from(frame.subarray(1, GUID_FRAME_BYTES)).toString('hex')
  return { guid: hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') }
}

/**
 * Returns the bytes after the schema id, which a codec decodes. For Protobuf they begin with the message indexes, which are stored
 * next to the id.
 */
export function payloadAfterSchemaId(bytes: Uint8Array, header?: Uint8Array | null): Uint8Array {
  const frame = header ?? bytes
  const rest = frame.subarray(frame[0] === MAGIC_GUID ? GUID_FRAME_BYTES : ID_FRAME_BYTES)
  if (frame === bytes) return rest
  return rest.length === 0 ? bytes : Buffer.concat([rest, bytes])
}

/** Prepends the magic byte and schema id to an encoded payload. */
export function frameWithSchemaId(id: number, payload: Uint8Array): Uint8Array {
  const framed = new Uint8Array(ID_FRAME_BYTES + payload.length)
  new DataView(framed.buffer).setInt32(1, id)
  framed.set(payload, ID_FRAME_BYTES)
  return framed
}
