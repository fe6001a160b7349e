// Prints Protobuf messages as JSON for SQL. An Any usually holds a type that its schema does not import, which the JSON
// mapping cannot print. That must not make the record undecodable, so such an Any is printed as its type URL and its
// bytes in base64.

import { create, type DescMessage, isMessage, type JsonValue, toBinary, toJson } from '@bufbuild/protobuf'
import { AnySchema, BytesValueSchema } from '@bufbuild/protobuf/wkt'
import { protobufJsonOptions } from '#foundation/schemas/protobuf/codec.ts'
import type { ProtoSchema } from '#foundation/schemas/protobuf/load.ts'
import { readProtobufMessage, wrapProtobufErrors } from '#foundation/schemas/protobuf/record-messages.ts'

/** The library takes the type from the end of the URL. So with this suffix, it prints the Any as a BytesValue. */
const OPAQUE_SUFFIX = `/(opaque)/${BytesValueSchema.typeName}`

/** With `fieldName`, prints only that field. Throws InvalidRecordError. */
export function printProtobuf(schema: ProtoSchema, type: DescMessage, body: Uint8Array, fieldName?: string): string {
  return wrapProtobufErrors(() => {
    const { registry } = schema
    const message = readProtobufMessage(type, body)
    const hasAny = registry.getMessage(AnySchema.typeName) !== undefined
    const options = protobufJsonOptions(schema)
    if (hasAny) {
      wrapUnknownAnys(schema, message)
      const getMessage = (name: string) =>
        name === BytesValueSchema.typeName ? BytesValueSchema : registry.getMessage(name)
      options.registry = { ...registry, getMessage }
    }
    const json = toJson(type, message, options)
    const wanted = fieldName === undefined ? json : ((json as Record<string, JsonValue>)[fieldName] ?? null)
    return hasAny ? JSON.stringify(wanted, withoutSuffix) : JSON.stringify(wanted)
  })
}

/** Changes the message in place. */
function wrapUnknownAnys(schema: ProtoSchema, value: unknown): void {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return
  if (!isMessage(value, AnySchema)) return Object.values(value).forEach((child) => wrapUnknownAnys(schema, child))
  const { typeUrl } = value
  if (typeUrl === '' || schema.registry.getMessage(typeUrl.slice(typeUrl.lastIndexOf('/') + 1)) !== undefined) return
  value.typeUrl += OPAQUE_SUFFIX
  value.value = toBinary(BytesValueSchema, create(BytesValueSchema, { value: value.value }))
}

function withoutSuffix(key: string, value: unknown): unknown {
  const isOpaque = key === '@type' && typeof value === 'string' && value.endsWith(OPAQUE_SUFFIX)
  return isOpaque ? value.slice(0, -OPAQUE_SUFFIX.length) : value
}
