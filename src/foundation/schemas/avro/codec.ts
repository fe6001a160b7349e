// The codec that converts Avro records between binary and JSON.
// `bare` tells which branch of a union is written as a plain value, without a wrapper such as `{"long": 1}`.

import type { RecordCodec } from '../records/codec.ts'
import type { SchemaWithReferences } from '../schema.ts'
import { avroChecker } from './check.ts'
import { AvroCursor } from './cursor.ts'
import { AvroDecoder } from './decode.ts'
import { AvroEncoder } from './encode.ts'
import { avroJsonKinds, UnwrappedUnionBranches } from './json-kinds.ts'
import { parseAvro } from './parse.ts'
import { AvroWriter } from './writer.ts'

export function avroCodec(source: SchemaWithReferences): RecordCodec {
  const { root } = parseAvro(source, { lenient: true })
  const bare = new UnwrappedUnionBranches()
  const decoder = new AvroDecoder(bare)
  const encoder = new AvroEncoder(bare)
  const alternatives = root.kind === 'union' ? root.branches : [root]
  const fields = Map.groupBy(
    alternatives.flatMap((type) => (type.kind === 'record' ? type.fields : [])),
    ({ name }) => name,
  )
  // Confluent's serializers write a value of the schema "bytes" as it is, without its length.
  const isRaw = root.kind === 'bytes'
  return {
    decode(payload) {
      const bytes = isRaw ? withLength(payload) : payload
      return { json: decoder.decode(root, bytes) }
    },
    encode(value, _message, checksTimes = false) {
      const bytes = encoder.encode(root, value, checksTimes)
      return isRaw ? bytes.subarray(bytes.length - new AvroCursor().start(bytes).count()) : bytes
    },
    check: isRaw ? () => undefined : avroChecker(root),
    whyUncheckable: () => undefined,
    fieldKinds: (name) => fields.get(name)?.flatMap(({ type }) => avroJsonKinds(type)),
  }
}

function withLength(payload: Uint8Array): Uint8Array {
  const writer = new AvroWriter()
  writer.bytes(payload)
  return writer.take()
}
