// Each library writes an order in each format, with a reference to another schema, and every library reads it. The records pass
// through topics that validate schema ids and payloads. A program takes a JSON array of jobs on standard input and prints their outcomes.

import kafkajs from 'kafkajs'
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import type { SuiteContext, Test } from '../suite.ts'
import { installGo, installJavaScript, installPython } from './environment.ts'

const here = import.meta.dirname
const RECORD = { item: 'thé', count: 2, address: { city: 'Köln' } }
const FORMATS = {
  AVRO: { order: 'order.avsc', address: 'address.avsc', name: 'shop.geo.Address' },
  JSON: { order: 'order.json', address: 'address.json', name: 'address.json' },
  PROTOBUF: { order: 'shop/order.proto', address: 'shop/address.proto', name: 'shop/address.proto' },
} as const
type Format = keyof typeof FORMATS

interface Job {
  readonly url: string
  readonly topic: string
  readonly format: Format
  /** If false, the schema is registered beforehand as text, as by a deployment pipeline, and the writer must look it up. */
  readonly register: boolean
  readonly schema: object
  readonly record: object
  /** The base64 value to deserialize. If absent, the job serializes `record`. */
  readonly value?: string
}

interface Outcome {
  readonly value?: string
  readonly record?: unknown
  readonly error?: string
}

type Library = (jobs: readonly Job[]) => Promise<Outcome[]>

const LIBRARIES = ['Python', 'Go', 'JavaScript', 'franz-go'] as const

export function serializerTests(context: SuiteContext, url: string): Test[] {
  let prepared: Promise<Record<string, Library>> | undefined
  const perform = async (name: string, jobs: readonly Job[]): Promise<Outcome[]> =>
    (await (prepared ??= prepareLibraries(context)))[name]!(jobs)
  const written: Required<Job>[] = []
  const write = async (name: string): Promise<void> => {
    const jobs: Job[] = []
    for (const register of [true, false])
      for (const format of Object.keys(FORMATS) as Format[]) jobs.push(await prepareJob(context, url, format, register))
    const outcomes = await perform(name, jobs)
    const failures = jobs.flatMap(({ format, register }, i) =>
      outcomes[i]?.value === undefined ? [{ format, register, ...outcomes[i] }] : [],
    )
    assert.deepEqual(failures, [])
    const records = jobs.map((job, i) => ({ ...job, value: outcomes[i]!.value! }))
    await produce(context, records)
    written.push(...records)
  }
  const read = async (name: string): Promise<void> => {
    assert.notEqual(written.length, 0, 'no library has written records')
    assert.deepEqual(
      await perform(name, written),
      written.map(() => ({ record: RECORD })),
    )
  }
  return [
    ...LIBRARIES.map((name) => ({
      name: `${name} registers or looks up schemas, and writes records`,
      timeoutMs: 900_000,
      run: () => write(name),
    })),
    ...LIBRARIES.map((name) => ({ name: `${name} reads the records of all`, run: () => read(name) })),
  ]
}

async function prepareLibraries(context: SuiteContext): Promise<Record<string, Library>> {
  const [python, NODE_PATH, go] = await Promise.all([installPython(), installJavaScript(), installGo()])
  const cwd = path.join(context.directory, 'serializers')
  mkdirSync(cwd, { recursive: true })
  const outputs = ['--python_out=.', '--descriptor_set_out=shop.binpb', '--include_imports']
  const inputs = [`-I${here}/schemas`, FORMATS.PROTOBUF.order, FORMATS.PROTOBUF.address]
  await runOrThrow(python, ['-m', 'grpc_tools.protoc', ...outputs, ...inputs], { cwd })
  const library =
    (command: string, argument: string): Library =>
    async (jobs) => {
      const options = { cwd, timeoutMs: 300_000, env: { NODE_PATH }, input: JSON.stringify(jobs) }
      const { stdout } = await runOrThrow(command, [argument], options)
      return JSON.parse(stdout.toString()) as Outcome[]
    }
  return {
    Python: library(python, path.join(here, 'serializers.py')),
    Go: library(go, 'confluent'),
    JavaScript: library(process.execPath, path.join(here, 'serializers.cjs')),
    'franz-go': library(go, 'franz-go'),
  }
}

/**
 * Creates the topic and job for one format. Lookup-only jobs use a separate schema context, so that they can't find auto-registered
 * schemas.
 */
async function prepareJob(context: SuiteContext, baseUrl: string, format: Format, register: boolean): Promise<Job> {
  const { order, address, name } = FORMATS[format]
  const url = register ? baseUrl : `${baseUrl}/contexts/.declared`
  const topic = context.topic('orders')
  const configEntries = [
    { name: 'confluent.value.schema.validation', value: 'true' },
    { name: 'chronik.value.payload.validation', value: 'reject' },
  ]
  if (!register) configEntries.push({ name: 'confluent.schema.validation.context.name', value: '.declared' })
  await context.createTopics({ topic, numPartitions: 1, configEntries })
  const schemaOf = (file: string) => ({
    schemaType: format,
    schema: readFileSync(path.join(here, 'schemas', file), 'utf8'),
  })
  await registerSchema(url, name, schemaOf(address))
  const schema = { ...schemaOf(order), references: [{ name, subject: name, version: 1 }] }
  if (!register) await registerSchema(url, `${topic}-value`, schema)
  return { url, topic, format, register, schema, record: RECORD }
}

export async function registerSchema(url: string, subject: string, schema: object): Promise<void> {
  const response = await fetch(`${url}/subjects/${encodeURIComponent(subject)}/versions`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(schema),
  })
  assert.equal(response.status, 200, await response.text())
}

/** Checks that each topic accepts a value in its own schema format and rejects a value in another format. */
async function produce(context: SuiteContext, jobs: readonly Required<Job>[]): Promise<void> {
  const { Kafka, logLevel, Partitioners } = kafkajs
  const kafka = new Kafka({ brokers: [context.server.bootstrap], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const send = (topic: string, value: string) =>
    producer.send({ topic, messages: [{ value: Buffer.from(value, 'base64') }] })
  await producer.connect()
  try {
    for (const [i, { topic, value }] of jobs.entries()) {
      await send(topic, value)
      await assert.rejects(send(topic, jobs.at(i - 1)!.value), { type: 'INVALID_RECORD' })
    }
  } finally {
    await producer.disconnect()
  }
}
