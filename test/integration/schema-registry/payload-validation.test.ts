// Payload validation on whole nodes in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { runClusterCommand } from '#commands/cli/testing/sim-cluster-command.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { type BatchOptions, buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { ApiContext } from '#node/admin/api/context.ts'
import { produceRequest } from '#kafka/broker/testing/requests.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'

const MODE = 'chronik.value.payload.validation'
const plainJson = (mode: string) => ({ [MODE]: mode, 'chronik.value.schema.subject': 'order' })
const jsonSchema = (schema: object, more = {}) => ({ schemaType: 'JSON', schema: JSON.stringify(schema), ...more })
const ORDER = jsonSchema({ type: 'object', properties: { amount: { type: 'number' } }, required: ['amount'] })
const versioned = (v: number) => jsonSchema({ properties: { v: { const: v } } })
const value = (text: string, ...headers: [string, string | null][]) => ({
  value: Buffer.from(text),
  headers: headers.map(([key, one]) => ({ key: Buffer.from(key), value: one === null ? null : Buffer.from(one) })),
})
const [GOOD, BAD] = [value('{"amount":1}'), value('{"amount":"secret"}')]
const framed = (id: number, ...bytes: number[]) => ({ value: frameWithSchemaId(id, Uint8Array.from(bytes)) })
const batchOf = (records: Partial<RecordToAppend>[], options?: BatchOptions) =>
  buildBatch(
    records.map((one) => ({ key: null, value: null, timestampMs: 1, ...one })),
    options,
  )

async function start(configs: Record<string, string>, options: SimClusterOptions = {}) {
  const cluster = await SimCluster.start({ nodes: 1, ...options })
  await cluster.create('orders', { configs })
  const leader = cluster.partition(1, 'orders').leader!
  const client = await cluster.connect(leader)
  const admin = cluster.client()
  const request = async (batch: Uint8Array, topic = 'orders') =>
    (await client.send(produce, 9, produceRequest(topic, batch))).responses[0]!.partitionResponses[0]!
  /** Resolves to the offset, or to the error with the indexes of the records that it names. */
  const begin = async (records: Partial<RecordToAppend>[], batch?: BatchOptions, topic?: string) => {
    const { errorCode, baseOffset, recordErrors } = await request(batchOf(records, batch), topic)
    return errorCode === 0
      ? baseOffset
      : `${errorName(errorCode)} ${recordErrors.map((e) => e.batchIndex).join()}`.trim()
  }
  return {
    cluster,
    leader,
    admin,
    api: new RegistryClient(cluster, (leader % (options.nodes ?? 1)) + 1),
    begin,
    request: (batch: Uint8Array) => cluster.settle(request(batch)),
    send: (...args: Parameters<typeof begin>) => cluster.settle(begin(...args)),
    alter: (changes: Record<string, string | null>) =>
      cluster.settle(alterConfig(admin, { type: 'topic', name: 'orders' }, changes)),
    findings: async () => (await cluster.settle(fetchPayloadReport(admin, { topic: null, expectedNodes: [] }))).topics,
  }
}

test('reject names the record and the field, never the value, and stores nothing of the batch', async () => {
  const { api, send, request, findings } = await start(plainJson('reject'))
  assert.match((await request(batchOf([GOOD]))).errorMessage!, /the subject order .* has no version/)
  await api.register('order', ORDER)
  const { errorMessage, recordErrors } = await request(batchOf([GOOD, BAD, {}, value('<html>oops'), value('')]))
  assert.match(errorMessage!, /^payload validation failed: record 1: invalid value: field amount: .*3 of the batch's 5/)
  assert.deepEqual(
    recordErrors.map(({ batchIndex }) => batchIndex),
    [1, 3, 4],
  )
  assert.doesNotMatch(JSON.stringify([errorMessage, recordErrors]), /secret|oops/)
  for (const [i, codec] of (['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const).entries()) {
    assert.equal(await send([GOOD, BAD], { codec }), 'INVALID_RECORD 1')
    assert.equal(await send([GOOD, {}], { codec }), 2 * i)
  }
  const damaged = batchOf([GOOD])
  damaged[damaged.length - 3]! ^= 0x40
  assert.equal(errorName((await request(damaged)).errorCode), 'CORRUPT_MESSAGE')
  assert.equal((await findings())[0]?.rejectedBatches, 7)
})

test('ids in prefixes and headers, keys, references and soft-deleted versions', async () => {
  const { cluster, api, send } = await start({ [MODE]: 'reject', 'chronik.key.payload.validation': 'reject' })
  await api.register('part', avroRecordSchemaRequestBody('Part', 'n'))
  const references = [{ name: 'Part', subject: 'part', version: 1 }]
  const whole = { ...avroRecordSchemaRequestBody('Order', { name: 'part', type: 'Part' }), references }
  const { id, guid } = (await api.ok('POST /subjects/orders-value/versions', whole)) as { id: number; guid: string }
  const keyId = await api.register('orders-key', { schema: '"boolean"' })
  const headers = [
    { key: Buffer.from('__value_schema_id'), value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') },
  ]
  assert.equal(await send([framed(id, 2), { value: Uint8Array.of(0), headers, key: framed(keyId, 1).value }]), 0)
  const invalid = [
    framed(id, 2, 2),
    framed(keyId, 1),
    GOOD,
    { key: framed(keyId, 7).value },
    { value: Uint8Array.of(), headers },
  ]
  assert.equal(await send([framed(id, 2), ...invalid]), 'INVALID_RECORD 1,2,3,4,5')
  await api.ok('DELETE /subjects/orders-value')
  await cluster.pass(31_000)
  assert.equal(await send([framed(id, 2)]), 2)
  await api.ok('DELETE /subjects/orders-value?permanent=true')
  await cluster.pass(31_000)
  assert.equal(await send([framed(id, 2)]), 'INVALID_RECORD 0')
  const ids = (count: number) => Array.from({ length: count }, (_, i) => framed(100 + i))
  // The messages are longer than these records, so not all are named.
  assert.match(String(await send(ids(1001))), /^INVALID_RECORD 0,1,.*,99,100,.*,\d{3}$/)
})

test('a version counts as soon as it is registered through another node, and the last ten live ones count', async () => {
  const { cluster, api, send } = await start(plainJson('reject'), { nodes: 3 })
  await api.ok('PUT /config', { compatibility: 'NONE' })
  const of = (...versions: number[]) => versions.map((v) => value(`{"v":${v}}`))
  for (let v = 1; v <= 11; v++) {
    assert.equal(await send(of(v)), 'INVALID_RECORD 0')
    await api.register('order', versioned(v))
    assert.equal(await send(of(v)), v - 1)
  }
  assert.equal(await send(of(2, 11, 1, 5)), 'INVALID_RECORD 2')
  await api.ok('DELETE /subjects/order/versions/5')
  assert.equal(await send(of(1)), 11)
  await cluster.pass(31_000)
  assert.equal(await send(of(1, 5)), 'INVALID_RECORD 1')
})

test('without the registry a batch is retriable and is not overtaken, and the retry of a stored batch succeeds', async () => {
  const config = { 'chronik.schema.registry.replication.factor': '1' }
  const { cluster, leader, api, begin, send, alter } = await start({}, { nodes: 3, config })
  await api.register('order', ORDER)
  const registryNode = cluster.partition(1, SCHEMAS_TOPIC).leader!
  assert.notEqual(registryNode, leader)
  const at = (baseSequence: number) => ({ producer: { producerId: 7, producerEpoch: 0, baseSequence } })
  assert.equal(await send([BAD], at(0)), 0)
  await alter(plainJson('reject'))
  await cluster.pass(500)
  assert.equal(await send([BAD], at(0)), 0)
  cluster.kill(registryNode)
  await cluster.pass(31_000)
  // The tombstone needs no schema.
  const pipelined = Promise.all([begin([GOOD], at(1)), begin([{}], at(2)), begin([BAD], at(0))])
  assert.deepEqual(await cluster.settle(pipelined, 1500), ['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', 0])
  await cluster.boot(registryNode)
  await cluster.pass(3000)
  assert.deepEqual([await send([GOOD], at(1)), await send([{}], at(2))], [1, 2])
})

for (const [what, configs] of [
  ['payload', plainJson('reject')],
  ['schema id', { 'confluent.value.schema.validation': 'true' }],
] as const) {
  test(`later batches stop waiting for a batch whose retry has an invalid ${what}`, async () => {
    const config = { 'chronik.schema.registry.replication.factor': '1' }
    const { cluster, api, send } = await start(configs, { nodes: 3, config })
    await api.register('order', ORDER)
    const registryNode = cluster.partition(1, SCHEMAS_TOPIC).leader!
    const at = (baseSequence: number) => ({ producer: { producerId: 7, producerEpoch: 0, baseSequence } })
    assert.equal(await send([{}], at(0)), 0)
    cluster.kill(registryNode)
    assert.equal(await send([framed(9)], at(1)), 'NOT_ENOUGH_REPLICAS')
    assert.equal(await send([{}], at(2)), 'NOT_ENOUGH_REPLICAS')
    await cluster.boot(registryNode)
    await cluster.pass(3000)
    assert.equal(await send([framed(9)], at(1)), 'INVALID_RECORD 0')
    assert.equal(await send([{}], at(2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
    // In a transaction, the Java producer gives the failed batch's sequences to the next one.
    assert.deepEqual([await send([{}], at(1)), await send([{}], at(2))], [1, 2])
  })
}

test('warn stores everything, and counts each record once', async () => {
  const { cluster, api, send, alter, findings } = await start(plainJson('warn'))
  await api.register('order', ORDER)
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  assert.equal(await send([GOOD, framed(9)]), 0)
  for (const _ of [1, 2]) assert.equal(await send([GOOD, BAD, {}], { producer, codec: 'zstd' }), 2)
  await cluster.pass(100)
  const { latestInvalid, ...counts } = (await findings())[0]!
  assert.deepEqual(counts, {
    topic: 'orders',
    valid: 3,
    invalid: 2,
    skipped: 0,
    rejectedBatches: 0,
    latestSkipped: null,
    latestRejected: null,
    skippedOnNodes: [],
  })
  assert.deepEqual([latestInvalid?.partition, latestInvalid?.offset], [0, 3])
  assert.match(latestInvalid!.message, /^invalid value: field amount/)
  await alter({ [MODE]: 'reject' })
  assert.equal(await send([BAD]), 'INVALID_RECORD 0')
  await alter({ [MODE]: null })
  assert.deepEqual([await send([BAD]), await findings()], [5, []])
})

test("a scheduled record is checked by its target's reject when it is accepted, and by its warn when it is due", async () => {
  const { cluster, api, send, alter, findings } = await start(plainJson('warn'))
  await api.register('order', ORDER)
  await api.register('orders-key', { schema: '"int"' })
  const configs = { 'chronik.schedule.target.topic': 'orders', 'cleanup.policy': 'compact' }
  await cluster.create('later', { configs })
  const { clock } = cluster.simulation.host('clock').boot()
  const schedule = (id: string, text: string, afterMs: number, ...headers: [string, string | null][]) => {
    const dueMs = clock.nowMs() + afterMs
    return send(
      [{ ...value(text, ['chronik-deliver-at', String(dueMs)], ...headers), key: Buffer.from(id) }],
      {},
      'later',
    )
  }
  assert.equal(await schedule('warned', '[]', 100), 0)
  await cluster.pass(2000)
  assert.equal((await findings())[0]?.invalid, 1)
  assert.equal(typeof (await schedule('early', '[]', 5000)), 'number')
  await alter({ [MODE]: 'reject', 'chronik.key.payload.validation': 'reject' })
  assert.equal(await schedule('bad', '[]', 100), 'INVALID_RECORD 0')
  assert.equal(await schedule('keyed', '{"amount":1}', 100, ['chronik-target-key', 'k']), 'INVALID_RECORD 0')
  assert.equal(typeof (await schedule('good', '{"amount":1}', 100)), 'number')
  assert.equal(typeof (await schedule('restored', '[]', 100, ['chronik-redelivery', null])), 'number')
  assert.equal(typeof (await send([{ key: Buffer.from('cancelled') }], {}, 'later')), 'number')
  await cluster.pass(6000)
  assert.equal(await send([GOOD]), 4)
})

test('a schema that cannot be checked, and reject, each keep the other from being added', async () => {
  const { cluster, api, request, alter } = await start(plainJson('reject'))
  const rule = { name: 'pii', kind: 'TRANSFORM', mode: 'WRITEREAD', type: 'ENCRYPT', tags: ['PII'] }
  const encrypted = { ...ORDER, ruleSet: { domainRules: [rule] } }
  const refusal = await cluster.settle(api.begin('POST /subjects/order/versions', encrypted))
  assert.match(String(refusal.json['message']), /cannot be checked: the rule pii encrypts fields/)
  assert.equal(await api.error('POST /subjects/orders-value/versions', jsonSchema({ pattern: '(' })), 42201)
  await api.register('secret', encrypted)
  const subject = { 'chronik.value.schema.subject': 'secret' }
  await assert.rejects(alter(subject), /INVALID_CONFIG.*subject secret cannot be checked/)
  await assert.rejects(cluster.create('other', { configs: { ...subject, [MODE]: 'reject' } }), /cannot be checked/)
  await cluster.create('other', { configs: { ...subject, [MODE]: 'warn' } })
  await api.ok('PUT /mode/order', { mode: 'IMPORT' })
  await api.register('order', { ...encrypted, id: 50, version: 1 })
  assert.match((await request(batchOf([GOOD]))).errorMessage!, /its schema cannot be checked: the rule pii/)
})

test('the status and topic describe add up the nodes, and name those that are missing or have skipped records', async () => {
  const cluster = await SimCluster.start({ nodes: 3, config: { 'chronik.schema.registry.replication.factor': '1' } })
  const env = cluster.simulation.host('operator').boot()
  const client = cluster.client()
  const kafka = { cluster: client, readOnly: client } as ApiContext['kafka']
  const status = async (denied?: AclOperation) =>
    (
      await runClusterCommand(
        { cluster, env, may: (operation) => operation !== denied, contextOf: () => ({ kafka }) },
        'status',
        `node-${cluster.up[0]}:6092`,
      )
    ).out
  assert.doesNotMatch(await status(), /payload/i)
  await new RegistryClient(cluster).register('order', jsonSchema({ additionalProperties: false }))
  await cluster.create('orders', { configs: plainJson('warn'), assignments: [[1], [2], [3]] })
  const cli = new SimulatedCliRunner(cluster)
  const write = (partition: number, input: string) => cli.out(`produce orders --partition ${partition}`, { input })
  await write(0, '{}\n{"first":1}\n')
  await write(2, '{}\n{}\n{"\\u001b[2J":1}\n{}\n')
  await cluster.pass(100)
  const found =
    /2 of 6 checked records are invalid; the latest is at partition 2, offset 2, \S+Z: invalid value: field .*\[2J/
  const described = await cli.out('topic describe orders')
  assert.match(described, /^payloads +4 valid, 2 invalid, 0 unchecked \(each node counts from its start/m)
  for (const text of [described, await status()]) {
    assert.match(text, found)
    assert.ok(!text.includes('\u001b'))
  }
  assert.match(await status(AclOperation.read), /offset 2, \S+Z\n/)
  assert.doesNotMatch(await status(AclOperation.describe), /orders/)

  const down = cluster.partition(1, SCHEMAS_TOPIC).leader!
  const other = (down % 3) + 1
  cluster.kill(down)
  await cluster.pass(31_000)
  await cluster.settle(
    new Producer(kafka.cluster, {}).send({ topic: 'orders', partition: other - 1, key: null, value: GOOD.value }),
  )
  await cluster.pass(20_000)
  const degraded = await status()
  assert.match(degraded, new RegExp(`orders: node ${other} stored 1 record unchecked; .*registry has no leader`))
  assert.match(degraded, new RegExp(`The payload findings of node ${down} are missing: it is down`))
})

test('a report warns of a subject without a version, and names a topic whose subject it has not checked', async () => {
  const { cluster, admin, api } = await start(plainJson('reject'))
  const warningsOf = async (topic: string | null) =>
    (await cluster.settle(fetchPayloadReport(admin, { topic, expectedNodes: [] }))).warnings.join('\n')
  assert.match(await warningsOf(null), /^Every plain JSON value of topic orders is invalid: .*has no version/)
  await api.register('order', ORDER)
  for (let i = 2; i <= 201; i++) {
    if (i === 201) assert.equal(await warningsOf(null), '')
    await api.register(`s${i}`, ORDER)
    await cluster.create(`t${i}`, { configs: { ...plainJson('warn'), 'chronik.value.schema.subject': `s${i}` } })
  }
  assert.match(await warningsOf(null), /^The subject s\d+ of topic t\d+ was not checked, .* only 200 subjects[^\n]*$/)
  assert.equal(await warningsOf('t201'), '')
})
