// The schema registry of whole nodes in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { produceRequest } from '#kafka/broker/testing/requests.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { type BatchOptions, buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import { parseConfigBody } from '#kafka/schema-registry/rest/bodies.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import { copyBackupStore, readLog, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'

async function oneNode(options: SimClusterOptions = {}) {
  const cluster = await SimCluster.start({ nodes: 1, ...options })
  return { cluster, api: new RegistryClient(cluster) }
}

const hasTopic = (cluster: SimCluster): boolean => cluster.node(1).admin.partitionsOf(SCHEMAS_TOPIC).length > 0

const REQUIRED = { name: 'required', type: 'int' }

test('subjects, versions, compatibility and deletion', async () => {
  const { cluster, api } = await oneNode()
  assert.deepEqual(await api.ok('GET /subjects'), [])
  assert.equal(await api.error('POST /subjects/a/versions', { schema: '{' }), 42201)
  assert.equal(await api.error('DELETE /subjects/a'), 40401)
  assert.equal(await api.error('GET /associations/resources/-/a'), 404)
  assert.equal(hasTopic(cluster), false)

  const [v1, v2] = [avroRecordSchemaRequestBody('A', 'x'), avroRecordSchemaRequestBody('A', 'x', 'y')]
  const spaced = { schema: JSON.stringify(JSON.parse(v1.schema), null, 2) }
  const ids = [
    await api.register('a', v1),
    await api.register('a', v2),
    await api.register('a', spaced),
    await api.register('b%2Fc', v1),
  ]
  assert.deepEqual(ids, [1, 2, 1, 1])
  assert.deepEqual(await api.ok('GET /schemas/ids/1/subjects'), ['a', 'b/c'])
  const { guid, version } = await api.ok('POST /subjects/a', spaced)
  assert.equal(version, 1)
  assert.equal((await api.ok(`GET /schemas/guids/${guid}`))['schema'], v1.schema)

  const breaking = avroRecordSchemaRequestBody('A', REQUIRED)
  assert.equal(await api.error('POST /subjects/a/versions', breaking), 409)
  const verdict = await api.ok('POST /compatibility/subjects/a/versions/1?verbose=True', breaking)
  assert.match(JSON.stringify(verdict), /"is_compatible":false.*required/)
  assert.equal(await api.error('POST /compatibility/subjects/none/versions/1', v1), 40402)
  assert.equal(await api.error('GET /config/a'), 40408)
  assert.equal(await api.error('PUT /config/a', { compatibility: 'SOME' }), 42203)
  assert.throws(() => parseConfigBody('{"compatibility":"SOME"}'), /Invalid compatibility level/)
  await api.ok('PUT /config/a', { compatibility: 'none' })
  assert.equal(await api.register('a', breaking), 3)

  assert.equal(await api.error('GET /subjects/a/versions/0'), 42202)
  assert.equal(await api.error('DELETE /subjects/a/versions/3?permanent=true'), 40407)
  assert.equal(await api.ok('DELETE /subjects/a/versions/latest'), 3)
  assert.equal(await api.error('DELETE /subjects/a/versions/3'), 40406)
  assert.equal(await api.error('GET /subjects/a/versions/3'), 40402)
  assert.deepEqual(await api.ok('GET /subjects/a/versions?deleted=true'), [1, 2, 3])
  assert.equal(await api.error('DELETE /subjects/a?permanent=true'), 40405)
  assert.deepEqual(await api.ok('DELETE /subjects/a'), [1, 2])
  assert.equal(await api.error('GET /config/a'), 40408)
  assert.deepEqual(await api.ok('GET /subjects?deletedOnly=true'), ['a'])
  await api.ok('GET /schemas/ids/3')
  assert.deepEqual(await api.ok('DELETE /subjects/a?permanent=true'), [1, 2, 3])
  assert.equal(await api.error('GET /schemas/ids/3'), 40403)
  await api.ok('GET /schemas/ids/1')
})

test('a look-up by descriptor, or with normalize, finds text that was registered without it', async () => {
  const { api } = await oneNode()
  const proto = (type: string, number = 1) => ({
    schemaType: 'PROTOBUF',
    schema: `syntax = "proto3"; package p; message A { ${type} b = ${number}; } message B {}`,
  })
  const id = await api.register('a', proto('B'))
  await api.register('a', proto('B', 2))
  const { schema } = await api.ok(`GET /schemas/ids/${id}?format=serialized`)
  const descriptor = { schemaType: 'PROTOBUF', schema }
  assert.equal((await api.ok('POST /subjects/a', descriptor))['id'], id)
  assert.equal(await api.error('POST /subjects/a', proto('.p.B')), 40403)
  assert.equal((await api.ok('POST /subjects/a?normalize=true', proto('p.B')))['id'], id)
  assert.equal(await api.error('POST /subjects/a?normalize=true', proto('B', 3)), 40403)
  await api.ok('DELETE /subjects/a/versions/1')
  assert.equal(await api.error('POST /subjects/a', descriptor), 40403)
  assert.equal((await api.ok('POST /subjects/a?deleted=true', descriptor))['id'], id)
})

test('references, contexts, aliases, metadata and modes', async () => {
  const { cluster, api } = await oneNode()
  const inner = avroRecordSchemaRequestBody('Inner', 'x')
  const outer = {
    ...avroRecordSchemaRequestBody('Outer', { name: 'inner', type: 'Inner' }),
    references: [{ name: 'Inner', subject: 'inner', version: -1 }],
  }
  await api.register('inner', inner)
  assert.equal(await api.error('POST /subjects/:.eu:outer/versions', outer), 42201)
  assert.equal(await api.register(':.eu:inner', avroRecordSchemaRequestBody('Inner', 'eu')), 1)
  assert.equal((await api.ok('POST /contexts/.eu/subjects/outer/versions', outer))['id'], 2)
  assert.deepEqual(await api.ok('GET /contexts'), ['.', '.eu'])
  assert.deepEqual(await api.ok('GET /subjects'), [':.eu:inner', ':.eu:outer', 'inner'])
  assert.deepEqual(await api.ok('GET /subjects?subjectPrefix='), ['inner'])
  assert.equal(await api.error('GET /schemas/ids/2'), 40403)
  const requester = { principal: ANONYMOUS, clientHost: '', listener: '' }
  const source = await cluster.settle(cluster.node(1).registry.resolve({ id: 2, subject: 'outer' }, requester))
  assert.deepEqual(source?.references, [{ name: 'Inner', text: avroRecordSchemaRequestBody('Inner', 'eu').schema }])
  assert.deepEqual(await api.ok('GET /subjects/:.eu:inner/versions/1/referencedby'), [2])
  assert.equal(await api.error('DELETE /subjects/:.eu:inner'), 42206)
  await api.ok('DELETE /subjects/:.eu:outer')
  await api.ok('DELETE /subjects/:.eu:inner')
  assert.equal(await api.error('DELETE /subjects/:.eu:inner?permanent=true'), 42206)
  assert.equal(await api.error('DELETE /contexts/.eu'), 42211)

  await api.ok('PUT /config/other', { alias: 'inner' })
  assert.equal((await api.ok('GET /subjects/other/versions/latest'))['subject'], 'inner')
  const metadata = { properties: { major: '1' } }
  await api.ok('PUT /config/inner', { compatibilityGroup: 'major' })
  assert.equal(await api.register('inner', { ...inner, metadata }), 2)
  assert.equal(await api.register('inner', inner), 2)
  await api.register('inner', avroRecordSchemaRequestBody('Inner', 'x', 'y'))
  assert.equal((await api.ok('GET /subjects/inner/metadata?key=major&value=1'))['version'], 3)
  await api.register('inner', { schema: '"int"', metadata: { properties: { major: '2' } } })

  await api.ok('PUT /mode', { mode: 'READONLY' })
  assert.equal(await api.error('POST /subjects/new/versions', inner), 42205)
  assert.equal(await api.error('DELETE /subjects/inner'), 42205)
  assert.equal(await api.register('inner', inner), 2)
  await api.ok('PUT /mode/new', { mode: 'READWRITE' })
  assert.equal(await api.register('new', inner), 1)
})

test('an id is not assigned twice after deletion, compaction, import or restore', async () => {
  const { cluster, api } = await oneNode()
  const lost = avroRecordSchemaRequestBody('Lost', 'x')
  await api.register('kept', avroRecordSchemaRequestBody('Kept', 'x'))
  assert.equal(await api.register('lost', lost), 2)
  await api.purge('lost')
  const client = cluster.client()
  const eager = { 'segment.ms': '1', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' }
  await cluster.settle(alterConfig(client, { type: 'topic', name: SCHEMAS_TOPIC }, eager))
  await api.ok('PUT /config', { compatibility: 'FULL' })
  await cluster.pass(60_000)
  const { batches } = await cluster.settle(readLog(client, SCHEMAS_TOPIC))
  assert.equal(batches.length, 3, 'compaction has removed the schema and its soft deletion')
  client.close()
  cluster.kill(1)
  await cluster.boot(1)
  assert.equal(await api.register('third', avroRecordSchemaRequestBody('Third', 'x')), 3)

  const other = avroRecordSchemaRequestBody('Other', 'x')
  assert.equal(await api.error('POST /subjects/i/versions', { ...other, id: 50 }), 42205)
  assert.equal(await api.error('PUT /mode', { mode: 'IMPORT' }), 42205)
  await api.ok('PUT /mode/i', { mode: 'IMPORT' })
  for (const id of [1, 2]) {
    assert.equal(await api.error('POST /subjects/i/versions', { ...other, id }), 42205)
  }
  assert.equal(await api.register('i', { ...lost, id: 2, version: 7 }), 2)
  assert.equal(await api.error('POST /subjects/i/versions', { ...other, id: 9, version: 7 }), 42205)
  const guid = '00000000-0000-0000-0000-000000000001'
  assert.equal(await api.register('i', { ...other, id: 50, version: 3, guid }), 50)
  assert.deepEqual(await api.ok('GET /subjects/i/versions'), [3, 7])
  assert.equal((await api.ok('POST /subjects/j/versions', other))['guid'], guid)
  assert.equal(await api.register('next', avroRecordSchemaRequestBody('Next', 'x')), 51)

  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)
  const copy = await copyBackupStore(world)
  const afterBackup = await api.register('late', avroRecordSchemaRequestBody('Late', 'x'))
  const restored = await oneNode({ seed: 2 })
  const run = await newRestoreRun(restored.cluster, copy)
  await restored.cluster.settle(run.run(await restored.cluster.settle(run.plan())), 60_000)
  assert.deepEqual(await restored.api.ok('GET /subjects'), ['i', 'j', 'kept', 'next', 'third'])
  assert.deepEqual(await restored.api.ok('GET /config'), { compatibilityLevel: 'FULL' })
  const first = await restored.api.register('new', avroRecordSchemaRequestBody('New', 'x'))
  assert.ok(first >= afterBackup + 100_000)
  assert.equal(await restored.api.register('new', avroRecordSchemaRequestBody('New', 'x', 'y')), first + 1)
  assert.ok((await restored.api.register(':.new:a', other)) > 100_000)
})

test('concurrent registrations through all nodes survive the death of the leader', async () => {
  const cluster = await SimCluster.start()
  await new RegistryClient(cluster, 2).register('first', avroRecordSchemaRequestBody('First'))
  const leader = cluster.leaderOf(SCHEMAS_TOPIC)!
  const others = cluster.ids.filter((id) => id !== leader).map((id) => new RegistryClient(cluster, id))
  let done = 0
  const all = Array.from({ length: 30 }, async (_, i) => {
    const body = avroRecordSchemaRequestBody(`R${i}`)
    const { json } = await others[i % 2]!.begin(`POST /subjects/s${i}/versions`, body)
    done++
    const read = await others[(i + 1) % 2]!.begin(`GET /schemas/ids/${json['id']}`)
    assert.equal(read.json['schema'], body.schema)
    return json['id']
  })
  await cluster.until('some are registered', () => done >= 10)
  cluster.kill(leader)
  assert.equal(new Set(await cluster.settle(Promise.all(all))).size, 30)
  await others[0]!.purge('first')
  assert.equal(await others[0]!.error('GET /schemas/ids/1'), 40403)
})

test("a replica finds a record's schema while the registry has no leader", async () => {
  const cluster = await SimCluster.start()
  const own = avroRecordSchemaRequestBody('Own')
  await new RegistryClient(cluster).register('a-value', own)
  const survivor = (cluster.leaderOf(SCHEMAS_TOPIC)! % 3) + 1
  const api = new RegistryClient(cluster, survivor)
  await api.register(':.eu:b-value', avroRecordSchemaRequestBody('Other'))
  await api.register(':.us:c-value', avroRecordSchemaRequestBody('Third'))
  await api.register('a-value', avroRecordSchemaRequestBody('Own', 'x'))
  const { registry } = cluster.node(survivor)
  await cluster.pass(1_000)
  for (const id of cluster.ids) if (id !== survivor) cluster.kill(id)
  const requester = { principal: ANONYMOUS, clientHost: '127.0.0.1', listener: 'HTTP', via: 'http' } as const
  const resolve = (id: number) =>
    cluster.settle(registry.resolve({ schemaId: { id }, subject: 'a-value' }, requester), 20_000)
  assert.deepEqual([(await resolve(1))?.text, (await resolve(2))?.version], [own.schema, 2])
  await assert.rejects(resolve(3), /no leader/)
  assert.deepEqual(await api.ok('GET /contexts?allowStale=true'), ['.', '.eu', '.us'])
  assert.equal(await api.error('GET /contexts'), 50004)
  assert.equal(await api.error('DELETE /subjects/a-value?allowStale=true'), 50004)
})

test('a node without a replica answers, and lists come in pages', async () => {
  const config = { 'chronik.schema.registry.replication.factor': '1' }
  const cluster = await SimCluster.start({ config })
  await new RegistryClient(cluster).ok('PUT /config', { compatibility: 'NONE' })
  const api = new RegistryClient(cluster, (cluster.leaderOf(SCHEMAS_TOPIC)! % 3) + 1)
  const large = (i: number) => avroRecordSchemaRequestBody(`R${i}`, { ...REQUIRED, doc: 'x'.repeat(70_000) })
  for (const i of [1, 2, 3, 4, 5, 6]) await api.register(i <= 4 ? 'a' : 'b', large(i))
  const idsOf = async (query: string) =>
    Object.values(await api.ok(`GET /schemas?${query}`)).map((one) => (one as { id: number }).id)
  assert.deepEqual(await idsOf(''), [1, 2, 3, 4, 5, 6])
  assert.deepEqual(await idsOf('offset=1&limit=4'), [2, 3, 4, 5])
  assert.deepEqual(await idsOf('latestOnly=true'), [4, 6])
})

test('an id that exists in several contexts resolves in the context of the subject', async () => {
  const { api } = await oneNode()
  const [own, imported] = [avroRecordSchemaRequestBody('Own'), avroRecordSchemaRequestBody('Imported')]
  assert.deepEqual([await api.register('a', own), await api.register(':.eu:b', imported)], [1, 1])
  for (const [subject, { schema }] of Object.entries({ a: own, b: imported, c: own })) {
    assert.equal((await api.ok(`GET /schemas/ids/1?subject=${subject}`))['schema'], schema)
  }
})

test('ACLs apply per subject, changes are audited, and limits name their config', async () => {
  const lines: string[] = []
  const { cluster, api } = await oneNode({
    log: (line) => lines.push(line),
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'chronik.schema.registry.versions.max': '2',
    },
  })
  const rules = [AclOperation.read, AclOperation.write, AclOperation.alterConfigs].map((operation) => ({
    resourceType: AclResource.topic,
    resourceName: '/subjects/orders-',
    operation,
    patternType: PatternType.prefixed,
    permission: Permission.allow,
    principal: 'User:alice',
    host: '*',
  }))
  await cluster.settle(addAcls(cluster.client(), rules))
  const alice = new RegistryClient(cluster, 1, 'alice')
  const secret = await api.register('secret', avroRecordSchemaRequestBody('Secret'))
  await alice.register('orders-value', avroRecordSchemaRequestBody('Order'))
  await alice.register('orders-value', avroRecordSchemaRequestBody('Order'))
  assert.deepEqual(await alice.ok('GET /subjects'), ['orders-value'])
  await alice.ok('PUT /config/orders-alias', { alias: 'secret' })
  const references = [{ name: 'Secret', subject: 'secret', version: 1 }]
  const wrapper = avroRecordSchemaRequestBody('Wrapper', { name: 'secret', type: 'Secret' })
  const wrapping = await api.register('orders-wrapper', { ...wrapper, references })
  await alice.ok(`GET /schemas/ids/${wrapping}`)
  for (const [line, body] of [
    [`GET /schemas/ids/${wrapping}?format=resolved`],
    [`GET /schemas/ids/${secret}`],
    ['GET /subjects/missing/versions/1'],
    ['GET /subjects/orders-alias/versions/1'],
    ['DELETE /subjects/orders-value'],
    ['POST /subjects/orders-key/versions', { schema: '"Secret"', references }],
    ['PUT /config', { compatibility: 'NONE' }],
    ['PUT /mode/orders-key', { mode: 'IMPORT' }],
  ] as const) {
    assert.equal(await alice.error(line, body), 40301, line)
  }
  const audited = lines.filter((line) => /schema\.register.*User:alice/.test(line))
  assert.equal(audited.length, 1)
  await alice.register('orders-value', avroRecordSchemaRequestBody('Order', 'x'))
  const refused = alice.begin('POST /subjects/orders-value/versions', avroRecordSchemaRequestBody('Order', 'y'))
  assert.match(String((await cluster.settle(refused)).json['message']), /versions\.max/)
})

test('a topic that validates schema ids accepts only its own, in order', async () => {
  const { cluster, api } = await oneNode()
  await cluster.create('orders', { configs: { 'confluent.value.schema.validation': 'true' } })
  const client = await cluster.connect(1, '__admin_client')
  const send = async (topic: string, records: Partial<RecordToAppend>[], options?: BatchOptions) => {
    const whole = records.map((one) => ({ key: null, value: null, timestampMs: 1, ...one }))
    const response = await client.send(produce, 9, produceRequest(topic, buildBatch(whole, options)))
    const { errorCode, baseOffset, recordErrors } = response.responses[0]!.partitionResponses[0]!
    const indexes = recordErrors.map(({ batchIndex }) => batchIndex)
    return errorCode === 0 ? baseOffset : `${errorName(errorCode)} ${indexes.join()}`
  }
  const framed = (id: number) => ({ value: frameWithSchemaId(id, Buffer.from('x')) })
  assert.equal(await cluster.settle(send('orders', [framed(1)])), 'INVALID_RECORD 0')
  const { guid } = await api.ok('POST /subjects/orders-value/versions', avroRecordSchemaRequestBody('shop.Order'))
  await api.register('other-value', avroRecordSchemaRequestBody('Other'))
  const value = Buffer.from(`01${String(guid).replaceAll('-', '')}`, 'hex')
  const headers = [{ key: Buffer.from('__value_schema_id'), value }]
  const pipelined = Promise.all([
    send('orders', [framed(1)], { codec: 'gzip' }),
    send('orders', [{}]),
    send('orders', [framed(1), framed(2)], { codec: 'lz4' }),
    send('orders', [framed(1), { value: Buffer.from('plain text') }]),
    send('orders', [{ value: Buffer.from('payload'), headers }]),
    send(SCHEMAS_TOPIC, [{ key: Buffer.from('{}') }]),
  ])
  assert.deepEqual(await cluster.settle(pipelined), [
    0,
    1,
    'INVALID_RECORD 1',
    'INVALID_RECORD 1',
    2,
    'INVALID_TOPIC_EXCEPTION ',
  ])

  const strategy = 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy'
  const topic = { type: 'topic', name: 'orders' } as const
  const configs = { 'confluent.value.subject.name.strategy': strategy }
  await cluster.settle(alterConfig(cluster.client(), topic, configs))
  assert.equal(await cluster.settle(send('orders', [framed(1)])), 'INVALID_RECORD 0')
  await api.register('orders-shop.Order', avroRecordSchemaRequestBody('shop.Order'))
  assert.equal(await cluster.settle(send('orders', [framed(1)])), 3)
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  assert.equal(await cluster.settle(send('orders', [framed(1)], { producer })), 4)
  await api.ok('DELETE /subjects/orders-shop.Order')
  await cluster.pass(31_000)
  assert.equal(await cluster.settle(send('orders', [framed(1)])), 'INVALID_RECORD 0')
  const retry = await cluster.settle(send('orders', [framed(1)], { producer }))
  assert.equal(retry, 4, 'the retry of a stored batch gets its offset')
  const next = { producer: { ...producer, baseSequence: 1 } }
  assert.equal(await cluster.settle(send('orders', [framed(1)], next)), 'INVALID_RECORD 0')
})
