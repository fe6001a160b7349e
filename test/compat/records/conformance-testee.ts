// Answers the requests of Google's conformance runner with the Protobuf codec. Each request and response is a message
// after its length. Binary input is checked and decoded, and binary output is encoded from that JSON, so every valid
// record passes through the whole codec.

import { readSync, writeSync } from 'node:fs'
import { ExactJsonObject, printExactJson } from '#foundation/schemas/exact-json.ts'
import { protobufCodec } from '#foundation/schemas/protobuf/codec.ts'
import { loadProtobuf } from '#foundation/schemas/protobuf/load.ts'
import { InvalidRecordError, parseRecordJson, type RecordCodec } from '#foundation/schemas/records/codec.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { readConformanceProto, TEST_MESSAGES } from './packages.ts'

interface Request {
  readonly protobuf_payload?: string
  readonly json_payload?: string
  readonly requested_output_format: string
  readonly message_type: string
  readonly test_category: string
}

const sourceOf = (file: string): SchemaWithReferences => ({
  type: 'PROTOBUF',
  text: readConformanceProto(process.argv[2]!, file),
  references: [],
})

/** The records have no message indexes, so the codec is told their type. */
function codecOf(file: string, message: string): RecordCodec {
  return protobufCodec({ ...sourceOf(file), unframed: { message } })
}

function encodeBody(codec: RecordCodec, json: string, message: string): Buffer {
  const payload = codec.encode(parseRecordJson(json), message)
  return Buffer.from(payload.subarray(1 + payload[0]! / 2))
}

const codecs = new Map(Object.entries(TEST_MESSAGES).map(([message, file]) => [message, codecOf(file, message)]))
const types = new Map(
  Object.entries(TEST_MESSAGES).map(([message, file]) => [
    message,
    loadProtobuf(sourceOf(file)).registry.getMessage(message),
  ]),
)
const protocol = codecOf('conformance/conformance.proto', 'ConformanceRequest')

/** The codec prints the schema's own field names, but some tests look for a top-level field under its JSON name. */
function withJsonNames(json: string, message: string): string {
  const members = [...(parseRecordJson(json) as ExactJsonObject)]
  const { fields } = types.get(message)!
  const renamed = (key: string): string => fields.find(({ name }) => name === key)?.jsonName ?? key
  return printExactJson(new ExactJsonObject(members.map(([key, value]) => [renamed(key), value])))
}

function respond(request: Request): object {
  const { message_type: message, requested_output_format: format, protobuf_payload: binary } = request
  if (message === 'conformance.FailureSet') return { protobuf_payload: '' }
  const codec = codecs.get(message)
  const isSupported = /^(BINARY|JSON)_TEST$/.test(request.test_category) && /^(PROTOBUF|JSON)$/.test(format)
  if (codec === undefined || !isSupported) return { skipped: 'not a function of the codec' }
  let body: Buffer
  try {
    body = binary === undefined ? encodeBody(codec, request.json_payload!, message) : Buffer.from(binary, 'base64')
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    return { parse_error: error.message.toWellFormed() }
  }
  const problem = codec.check(body)
  if (problem !== undefined) return { parse_error: problem.reason }
  const { json } = codec.decode(body)
  return format === 'JSON'
    ? { json_payload: withJsonNames(json, message) }
    : { protobuf_payload: encodeBody(codec, json, message).toString('base64') }
}

/** Returns undefined at the end of the input. */
function readExactly(length: number): Buffer | undefined {
  const buffer = Buffer.alloc(length)
  for (let at = 0, read = 0; at < length; at += read) {
    read = readSync(0, buffer, at, length - at, null)
    if (read === 0) return undefined
  }
  return buffer
}

for (let length = readExactly(4); length !== undefined; length = readExactly(4)) {
  const request = JSON.parse(protocol.decode(readExactly(length.readUInt32LE())!).json) as Request
  const response = encodeBody(protocol, JSON.stringify(respond(request)), 'ConformanceResponse')
  length.writeUInt32LE(response.length)
  writeSync(1, Buffer.concat([length, response]))
}
