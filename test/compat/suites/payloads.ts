// Payload validation on three real nodes, with Confluent's Python serializers and librdkafka: no false rejection in any format or
// codec, no invalid record and no loss while nodes are killed, and no delay from another topic's pathological pattern.

import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { runOrThrow, sleep } from '#commands/testbed/processes/process.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { waitFor } from '../../../harness/wait.ts'
import { installPython } from '../registry/environment.ts'
import { registerSchema } from '../registry/serializers.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const REGISTRY = path.resolve(import.meta.dirname, '../registry')
const REJECT = { 'chronik.value.payload.validation': 'reject' }
const RECORDS = 200
const KILLS = 6

type Fixture = Awaited<ReturnType<typeof open>>

export const payloadsSuite: Suite = {
  name: 'payloads',
  needs: [],
  tests(context) {
    if (context.server.kind !== 'chronik') return []
    let opened: Promise<Fixture> | undefined
    const test = (name: string, run: (fixture: Fixture) => Promise<void>) => ({
      name,
      timeoutMs: 900_000,
      run: async () => run(await (opened ??= open(context))),
    })
    return [
      test('every format, place of the id and codec is accepted, and refused once truncated', acceptsSerializers),
      test('a pathological pattern fails its own batch, and does not stop another topic', isolatesPatterns),
      test(
        'while leaders and the registry are killed, no invalid record is stored and no valid one is lost',
        survivesKills,
      ),
    ]
  },
}

async function open(context: SuiteContext) {
  const cwd = path.join(context.directory, 'payloads')
  mkdirSync(cwd, { recursive: true })
  const interpreter = await installPython()
  const protos = [`-I${REGISTRY}/schemas`, 'shop/order.proto', 'shop/address.proto']
  await runOrThrow(interpreter, ['-m', 'grpc_tools.protoc', '--python_out=.', ...protos], { cwd })
  const nodes = new ClusterProcesses({ directory: cwd, nodes: 3, portBase: await context.freePorts(PORTS_PER_CLUSTER) })
  context.afterSuite(() => nodes.close())
  await nodes.open()
  const cluster = new Cluster(nodeEnv({ log: { level: 'error' } }), { bootstrap: [...nodes.kafka.values()] })
  context.afterSuite(async () => cluster.close())
  const urls = nodes.ids.map((id) => `http://127.0.0.1:${nodes.httpPort(id)}/schema-registry`)
  const python = async <Outcome>(job: object): Promise<Outcome> => {
    const argument = JSON.stringify({ ...job, bootstrap: nodes.bootstrap(), url: urls[0], urls })
    const { stdout } = await runOrThrow(interpreter, [`${REGISTRY}/payloads.py`, argument], { cwd, timeoutMs: 600_000 })
    return JSON.parse(stdout.toString()) as Outcome
  }
  const create = (name: string, partitions: number, configs: Record<string, string>) =>
    createTopic(cluster, { name, partitions, replicationFactor: 3, configs })
  return { cwd, nodes, cluster, urls, python, create }
}

async function acceptsSerializers({ python, create }: Fixture): Promise<void> {
  for (const name of ['AVRO', 'JSON', 'PROTOBUF'])
    await create(name, 3, { ...REJECT, 'chronik.key.payload.validation': 'reject' })
  const outcomes = await python<Record<string, object>>({ run: 'matrix', records: RECORDS })
  assert.equal(Object.keys(outcomes).length, 30)
  for (const [name, counts] of Object.entries(outcomes)) {
    assert.deepEqual({ name, ...counts }, { name, stored: RECORDS, INVALID_RECORD: 1 })
  }
}

/** Both topics have one leader, and share the producer's connection to it. */
async function isolatesPatterns({ cluster, urls }: Fixture): Promise<void> {
  // RE2 has no lookahead, so this pattern needs the engine that backtracks.
  const schemas = { pathological: { pattern: '^(?=(a+)+$)' }, healthy: { type: 'string' } }
  for (const [name, schema] of Object.entries(schemas)) {
    await registerSchema(urls[0]!, name, { schemaType: 'JSON', schema: JSON.stringify(schema) })
    await createTopic(cluster, {
      name,
      partitions: -1,
      replicationFactor: -1,
      assignment: [[1]],
      configs: { ...REJECT, 'chronik.value.schema.subject': name },
    })
  }
  const producer = new Producer(cluster, { deliveryTimeoutMs: 300_000 })
  const send = (topic: string, text: string) =>
    producer.send({ topic, key: null, value: Buffer.from(JSON.stringify(text)) })
  await Promise.all([send('pathological', 'aaa'), send('healthy', 'a')])
  const state = { isRefused: false }
  const refused = assert
    .rejects(
      send('pathological', 'a'.repeat(60).padEnd(800_000, '!')),
      /INVALID_RECORD.*takes more than 8000 ms of CPU time/,
    )
    .finally(() => (state.isRefused = true))
  const waitsMs: number[] = []
  const measure = async (): Promise<void> => {
    while (!state.isRefused) {
      const startMs = performance.now()
      await send('healthy', 'a')
      waitsMs.push(performance.now() - startMs)
      await sleep(20)
    }
  }
  const beganMs = performance.now()
  await Promise.all([refused, measure()])
  const checkMs = performance.now() - beganMs
  await send('pathological', 'aaa')
  const longestMs = Math.round(Math.max(...waitsMs))
  console.log(
    `        meanwhile ${waitsMs.length} records of the other topic, of which the slowest took ${longestMs} ms`,
  )
  assert.ok(longestMs < checkMs / 3, `a record of the other topic took ${longestMs} ms`)
}

async function survivesKills({ cwd, nodes, cluster, python, create }: Fixture): Promise<void> {
  await create('steady', 3, REJECT)
  const leaderOf = (topic: string, partition: number): Promise<number> =>
    waitFor(`a leader of ${topic}`, 60_000, async () => {
      await cluster.refresh([topic])
      return cluster.leaderOf(topic, partition)?.node.id
    })
  const disturb = async (): Promise<void> => {
    for (let round = 0; round < KILLS; round++) {
      await sleep(4000)
      const victim = await (round % 2 === 0 ? leaderOf(SCHEMAS_TOPIC, 0) : leaderOf('steady', round % 3))
      await nodes.kill(victim)
      await sleep(1500)
      await nodes.start(victim)
    }
  }
  type Outcome = Record<'sent' | 'acknowledged' | 'refused' | 'invalidStored' | 'versions', number> & {
    errors: string[]
    keys: string[][]
  }
  const [outcome] = await Promise.all([
    python<Outcome>({ run: 'steady' }),
    disturb().finally(() => writeFileSync(path.join(cwd, 'stop'), '')),
  ])
  const { sent, acknowledged, refused, invalidStored, versions, errors, keys } = outcome
  console.log(
    `        ${acknowledged} records of ${versions} versions stored, ${refused} invalid ones refused, ${KILLS} kills`,
  )
  assert.deepEqual(
    { acknowledged, invalidStored, errors: errors.slice(0, 3) },
    { acknowledged: sent, invalidStored: 0, errors: [] },
  )
  assert.ok(refused > 0 && versions > 1)
  const sentKeys = Array.from({ length: sent }, (_, i) => i)
  assert.deepEqual(
    keys,
    [0, 1, 2].map((partition) => sentKeys.filter((i) => i % 3 === partition).map(String)),
  )
}
