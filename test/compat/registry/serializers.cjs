// Confluent's JavaScript serializers. See serializers.ts for the jobs. NODE_PATH names the packages.

const { readFileSync } = require('node:fs')
const protobuf = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')
const sr = require('@confluentinc/schemaregistry')

const files = protobuf.fromBinary(FileDescriptorSetSchema, readFileSync('shop.binpb'))
const Order = protobuf.createFileRegistry(files).getMessage('shop.Order')
const { VALUE } = sr.SerdeType

async function write({ format, topic, register, schema, record }, client) {
  if (format === 'PROTOBUF') {
    const serializer = new sr.ProtobufSerializer(client, VALUE, { autoRegisterSchemas: register })
    serializer.registry.add(Order)
    return serializer.serialize(topic, protobuf.fromJson(Order, record))
  }
  // A schema that is derived from an object has no references, so the application names its own.
  const useSchemaId = await client[register ? 'register' : 'getId'](`${topic}-value`, schema)
  const Serializer = format === 'AVRO' ? sr.AvroSerializer : sr.JsonSerializer
  return new Serializer(client, VALUE, { useSchemaId, validate: true }).serialize(topic, record)
}

async function read({ format, topic, value }, client) {
  const Deserializer = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }[
    format
  ]
  const deserializer = new Deserializer(client, VALUE, { validate: true })
  const record = await deserializer.deserialize(topic, Buffer.from(value, 'base64'))
  return format === 'PROTOBUF' ? protobuf.toJson(Order, record) : record
}

async function perform(job) {
  const client = new sr.SchemaRegistryClient({ baseURLs: [job.url] })
  try {
    if (job.value !== undefined) return { record: await read(job, client) }
    return { value: (await write(job, client)).toString('base64') }
  } catch (error) {
    return { error: String(error) }
  }
}

void Promise.all(JSON.parse(readFileSync(0, 'utf8')).map(perform)).then((outcomes) =>
  console.log(JSON.stringify(outcomes)),
)
