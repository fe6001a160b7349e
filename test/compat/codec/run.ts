// Compares the codec with Kafka's own Java classes on random values, in both directions, for every message and version:
//
//   our encoding of a value = Kafka's encoding, byte for byte
//   our decoding of those bytes = the value = Kafka's decoding of our bytes
//
//   node test/compat/codec/run.ts [--cases 50] [--seed 1] [--only ProduceRequest]… [--write-fixtures]
//
// Needs Java 25 and Maven 3.10; Kafka's jars are kept under .cache/. `--write-fixtures` writes the golden vectors that `npm test` checks
// without Java.

import assert from 'node:assert/strict'
import { API_KEYS } from '#foundation/protocol/api-keys.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { KAFKA_ERRORS } from '#foundation/protocol/error-codes.ts'
import { concatChunks, type MessageFormat } from '#foundation/protocol/message.ts'
import { MESSAGES, versionsOf } from '#foundation/protocol/testing/catalogue.ts'
import { generateRandomMessage, type GeneratedSizeLimits } from '#foundation/protocol/testing/generate.ts'
import { fromKafkaJson, toKafkaJson, withRecordSizes } from '#foundation/protocol/testing/kafka-json.ts'
import { mulberry32 } from '#foundation/protocol/testing/random.ts'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { writeFixtures, type CodecTestVector } from './fixtures.ts'
import { KafkaCodecOracle, type KafkaApi, type KafkaError } from './oracle.ts'

const LARGE: GeneratedSizeLimits = { arrayMin: 0, arrayMax: 5, bytesMax: 40, long: true }
const SMALL: GeneratedSizeLimits = { arrayMin: 1, arrayMax: 2, bytesMax: 12, long: false }
const VECTORS_PER_VERSION = 3

type AnyMessage = MessageFormat<unknown, unknown>

/** Returns the version of Kafka's schema that has this layout, or undefined if there is none. */
function kafkaVersion(message: AnyMessage, version: number): number | undefined {
  // Kafka's schemas for coordinator record keys have only version 0. Our `version` for a key is really its record type.
  if (message.name.endsWith('Key')) return 0
  // Kafka 4.0 removed Produce versions 0 to 2, so there is no schema to compare with.
  if (message.name.startsWith('Produce') && version < 3) return undefined
  return version
}

async function compareCase(
  oracle: KafkaCodecOracle,
  message: AnyMessage,
  version: number,
  value: unknown,
): Promise<CodecTestVector> {
  const ours = concatChunks(message.encode(value, version))
  const json = toKafkaJson(message.node, value, version)
  const kafka = kafkaVersion(message, version)
  if (kafka !== undefined) {
    const answer = await oracle.convert(message.name, kafka, json, ours)
    assert.equal(Buffer.from(ours).toString('hex'), answer.bytes.toString('hex'), 'bytes')
    const read = fromKafkaJson(message.node, answer.json, version)
    assert.deepEqual(read, withRecordSizes(message.node, value), 'what Kafka reads')
    assert.deepEqual(message.decode(answer.bytes, version), value, 'what we read')
  }
  return { version, bytes: ours, json }
}

async function compareMessage(
  oracle: KafkaCodecOracle,
  message: AnyMessage,
  options: { readonly cases: number; readonly seed: number; readonly size: GeneratedSizeLimits },
): Promise<CodecTestVector[]> {
  const vectors: Promise<CodecTestVector>[] = []
  for (const version of versionsOf(message)) {
    for (let i = 0; i < options.cases; i++) {
      const seed = options.seed + i
      const value = generateRandomMessage(message, version, mulberry32(seed * 1000 + version), options.size)
      const compared = compareCase(oracle, message, version, value).catch((error: unknown) => {
        throw new Error(`${message.name} v${version} differs; --only ${message.name} --seed ${seed}`, { cause: error })
      })
      vectors.push(compared)
    }
    // Wait after each version, to limit the number of comparisons in flight.
    await Promise.all(vectors)
  }
  return Promise.all(vectors)
}

/** Compares the name, key, versions and header versions of every API with Kafka's. */
function compareApis(theirs: readonly KafkaApi[]): void {
  for (const api of theirs) {
    const entry = Object.entries(API_KEYS).find(([, info]) => info.key === api.key)
    assert.ok(entry, `API key ${api.key}`)
    const [name, info] = entry
    assert.equal(name, `${api.name[0]?.toUpperCase()}${api.name.slice(1)}`)
    api.requestHeaders.forEach((header, i) => {
      const flexible = api.minVersion + i >= info.flexibleSince
      assert.equal(header, flexible ? 2 : 1, `request header of ${name}`)
      const ours = flexible && name !== 'ApiVersions' ? 1 : 0
      assert.equal(api.responseHeaders[i], ours, `response header of ${name}`)
    })
  }
  assert.equal(theirs.length, Object.keys(API_KEYS).length)
  for (const api of Object.values(APIS)) {
    const kafka = theirs.find((candidate) => candidate.key === api.key)
    assert.equal(api.maxVersion, kafka?.maxVersion, `last version of ${api.name}`)
    if (api.name !== 'Produce') assert.equal(api.minVersion, kafka?.minVersion, api.name)
  }
}

function compareErrors(theirs: readonly KafkaError[]): void {
  const ours = Object.entries(KAFKA_ERRORS).map(([name, error]) => {
    return { code: error.code, name, retriable: error.retriable }
  })
  assert.deepEqual(ours, theirs)
}

async function main(): Promise<void> {
  const { values } = parseProgramArguments(import.meta.filename, {
    options: {
      cases: { type: 'string', default: '50' },
      seed: { type: 'string', default: '1' },
      only: { type: 'string', multiple: true },
      'write-fixtures': { type: 'boolean', default: false },
    },
  })
  const options = { cases: Number(values.cases), seed: Number(values.seed), size: LARGE }
  const oracle = await KafkaCodecOracle.start()
  try {
    const tables = await oracle.tables()
    compareApis(tables.apis)
    compareErrors(tables.errors)
    let pairs = 0
    let cases = 0
    for (const message of MESSAGES) {
      if (values.only !== undefined && !values.only.includes(message.name)) continue
      const vectors = await compareMessage(oracle, message, options)
      pairs += versionsOf(message).length
      cases += vectors.length
      if (!values['write-fixtures']) continue
      const golden = { cases: VECTORS_PER_VERSION, seed: 1, size: SMALL }
      await writeFixtures(message, await compareMessage(oracle, message, golden))
    }
    console.log(
      `codec: ${MESSAGES.length} messages, ${pairs} message versions, ${cases} random contents: ` +
        `the same bytes as Kafka ${oracle.kafkaVersion}, both ways; ` +
        `${tables.apis.length} API keys and ${tables.errors.length} error codes agree`,
    )
  } finally {
    await oracle.stop()
  }
}

await main()
