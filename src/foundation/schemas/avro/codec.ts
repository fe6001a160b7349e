// The codec that converts Avro records between binary and JSON.
// `bare` tells which branch of a union is written as a plain value, without a wrapper such as `{"long": 1}`.

import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import type { RecordCodec } from '../records/codec.ts'
import type { SchemaWithReferences } from '../schema.ts'
import { avroChecker } from './check.ts'
import { AvroDecoder } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { avroJsonKinds, UnwrappedUnionBranches } from './json-kinds.ts'
import { parseAvro } from './parse.ts'

export function avroCodec(source: SchemaWithReferences): RecordCodec {
  const { root } = parseAvro(source, { lenient: true })
  const bare = new UnwrappedUnionBranches()
  const decoder = new AvroDecoder(bare)
  const alternatives = root.kind === 'union' ? root.branches : [root]
  const fields = Map.groupBy(
    alternatives.flatMap((type) => (type.kind === 'record' ? type.fields : [])),
    ({ name }) => name,
  )
  // Confluent's serializers write a value of the schema "bytes" as it is, without its length.
  const isRaw = root.kind === 'bytes'
  return {
    decode(payload) {
      const bytes = isRaw ? new BinaryWriter().sint32(payload.length).raw(payload).finish() : payload
      return { json: decoder.decode(root, bytes) }
    },
    encode(value, _message, checksTimes = false) {
      const bytes = encodeAvro(root, value, bare, checksTimes)
      return isRaw ? bytes.subarray(bytes.length - new BinaryReader(bytes).sint32()) : bytes
    },
    check: isRaw ? () => undefined : avroChecker(root),
    whyUncheckable: () => undefined,
    fieldKinds: (name) => fields.get(name)?.flatMap(({ type }) => avroJsonKinds(type)),
  }
}
