// Tests that every schema registry request that gets status 200 takes effect, and that all others are rejected. Runs in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { VERSION } from '#foundation/base/version.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const oneNode = async () => new RegistryClient(await SimCluster.start({ nodes: 1 }))

const [V1, V2] = [avroRecordSchemaRequestBody('A', 'x'), avroRecordSchemaRequestBody('A', 'x', 'y')]
const BREAKING = avroRecordSchemaRequestBody('A', { name: 'required', type: 'int' })
const stating = (version: string) => ({ properties: { 'confluent:version': version } })

async function versionOf(api: RegistryClient, body: object, subject = 'a'): Promise<unknown> {
  return (await api.ok(`POST /subjects/${subject}/versions`, body))['version']
}

test('an Avro schema with its references inlined is the version that has them', async () => {
  const api = await oneNode()
  const inner = avroRecordSchemaRequestBody('Inner', 'x')
  await api.register('inner', inner)
  const references = [{ name: 'Inner', subject: 'inner', version: 1 }]
  const outer = (type: unknown, ...more: string[]) => avroRecordSchemaRequestBody('Outer', { name: 'i', type }, ...more)
  await api.register('a', { ...outer('Inner'), references })
  for (let i = 0; i < 25; i++) await api.register('a', { ...outer('Inner', `f${i}`), references })
  const inlined = outer(JSON.parse(inner.schema))
  assert.equal((await api.ok('POST /subjects/a', inlined))['version'], 1)
  assert.equal(await versionOf(api, inlined), 1)
  const other = outer(JSON.parse(avroRecordSchemaRequestBody('Inner', 'x', 'y').schema))
  assert.equal(await api.error('POST /subjects/a', other), 40403)
  await api.ok('DELETE /subjects/a/versions/1')
  assert.equal(await api.error('POST /subjects/a', inlined), 40403)
  assert.equal((await api.ok('POST /subjects/a?deleted=true', inlined))['version'], 1)
  assert.deepEqual(await api.ok('GET /subjects/inner/versions/1/referencedby?limit=1'), [3])
  assert.deepEqual(await api.ok('GET /subjects/inner/versions/1/referencedby?limit=1&deleted=true'), [2])
})

test('generated Protobuf finds a schema with a map, and keeps its indexes when the config normalizes', async () => {
  const api = await oneNode()
  const proto = (body: string) => ({
    schemaType: 'PROTOBUF',
    schema: `syntax = "proto3"; message M { ${body} message N {} }`,
  })
  const generated = proto(
    'repeated TagsEntry tags = 1; message TagsEntry { option map_entry = true; bool key = 1; bool value = 2; }',
  )
  const id = await api.register('a', proto('map<bool, bool> tags = 1;'))
  const { schema } = await api.ok(`GET /schemas/ids/${id}?format=serialized`)
  for (const body of [generated, { ...generated, schema }]) {
    assert.equal((await api.ok('POST /subjects/a', body))['id'], id)
  }
  await api.ok('PUT /config/b', { normalize: true })
  const stored = async (path: string) => String((await api.ok(`POST ${path}`, generated))['schema'])
  assert.match(await stored('/subjects/b/versions'), /TagsEntry_Placeholder.*message N/s)
  assert.doesNotMatch(await stored('/subjects/b/versions?normalize=true'), /Placeholder/)
})

test('a version in the request makes the schema that version', async () => {
  const api = await oneNode()
  const first = await api.register('a', V1)
  await api.register('a', V2)
  const rollback = await api.ok('POST /subjects/a/versions', { ...V1, version: -1 })
  assert.deepEqual([rollback['version'], rollback['metadata']], [3, stating('3')])
  assert.equal(await versionOf(api, { ...V1, version: -1 }), 3)
  assert.equal(await api.register('a', V1), first)
  assert.equal((await api.ok('POST /subjects/a', { ...V2, version: -1 }))['version'], 2)
  assert.equal((await api.ok('POST /subjects/a', { ...V1, metadata: stating('3') }))['version'], 3)
  assert.equal(await api.error('POST /subjects/a/versions', { ...V1, version: 5 }), 42201)
  assert.equal(await versionOf(api, { ...V1, version: 4 }), 4)
  assert.equal(await versionOf(api, { ...V1, metadata: stating('0') }), 5)
  const copied = { ...avroRecordSchemaRequestBody('A', 'z'), metadata: stating('5') }
  assert.deepEqual((await api.ok('POST /subjects/a/versions', copied))['metadata'], stating('6'))
  assert.equal(await versionOf(api, copied), 6)
})

test('configs and modes take effect', async () => {
  const api = await oneNode()
  await api.register('a', V1)
  await api.ok('PUT /mode/:.__GLOBAL:', { mode: 'READONLY' })
  for (const subject of ['a', ':.eu:a']) {
    assert.equal(await api.error(`POST /subjects/${subject}/versions`, V2), 42205)
  }
  for (const scope of ['a', ':.eu:a']) await api.ok(`PUT /mode/${scope}`, { mode: 'READONLY' })
  await api.ok('DELETE /mode?recursive=true')
  assert.equal(await api.error('GET /mode/a'), 40409)
  assert.deepEqual(await api.ok('GET /mode/:.eu:a'), { mode: 'READONLY' })
  assert.equal(await api.error('POST /subjects/:.__GLOBAL:a/versions', V1), 42208)
  assert.equal(await api.error('POST /subjects/a%20/versions', V1), 42208)

  await api.ok('PUT /config/:.__GLOBAL:', { compatibility: 'NONE', normalize: true })
  assert.equal(await versionOf(api, BREAKING), 2)
  await api.ok('PUT /config', { compatibility: null, validateFields: false })
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'BACKWARD', normalize: true })
  assert.equal(await api.error('POST /subjects/a/versions', { schema: '"int"' }), 409)
  await api.ok('POST /subjects/a/versions?force=true', { schema: '"int"' })

  const badDefault = avroRecordSchemaRequestBody('B', { name: 'n', type: 'int', default: 'x' })
  assert.equal(await api.error('POST /subjects/b/versions', badDefault), 42201)
  await api.ok('PUT /config/b', { validateNewSchemas: false })
  await api.register('b', badDefault)
  await api.ok('PUT /config/b', { overrideMetadata: { properties: { owner: 'me' } } })
  for (const _ of [1, 2]) assert.equal(await versionOf(api, badDefault, 'b'), 2)

  await api.ok('PUT /mode/c', { mode: 'IMPORT' })
  const unsorted = { schema: '{"type":"int","z":1,"a":1}', id: 50, version: 1 }
  assert.equal((await api.ok('POST /subjects/c/versions', unsorted))['schema'], unsorted.schema)
  assert.equal(await api.error('POST /subjects/c/versions', { ...unsorted, deleted: true }), 42205)
})

test('requests that would have no effect are rejected', async () => {
  const api = await oneNode()
  await api.register('a', V1)
  const register = 'POST /subjects/a/versions'
  const rules = (phase: string, mode: string) => ({ [phase]: [{ name: 'r', type: 'CEL', mode }] })
  for (const [code, line, body] of [
    [400, 'DELETE /subjects/a?permanant=true'],
    [400, 'GET /subjects?deleted=1'],
    [400, 'GET /schemas?ruleType=CEL'],
    [400, 'GET /schemas?format=resolved'],
    [400, 'GET /schemas/ids/1?format=ignore_extensions'],
    [400, 'GET /subjects/a/metadata?key=k'],
    [42205, 'DELETE /contexts/.'],
    [42203, 'PUT /config', { compatibility: 'FULL', normalise: true }],
    [42203, 'PUT /config', { compatibility: 'FULL', compatibilityLevel: 'NONE' }],
    [42203, 'PUT /config', { compatibility: 'FULL', validateRules: true }],
    [42204, 'PUT /mode', { mode: 'READWRITE', force: true }],
    [42201, register, { ...V1, schemaTagsToAdd: [{ tags: ['PII'] }] }],
    [422, register, { ...V1, metadata: { property: { a: 'b' } } }],
    [42210, register, { ...V1, ruleSet: rules('migrationRules', 'READ') }],
    [42210, register, { ...V1, ruleSet: rules('domainRules', 'UPGRADE') }],
    [42205, register, { ...V1, deleted: true }],
    [42205, register, { ...V2, guid: '00000000-0000-0000-0000-000000000001' }],
  ] as const) {
    assert.equal(await api.error(line, body), code, `${line} ${JSON.stringify(body)}`)
  }
  await api.ok('GET /schemas?aliases=false&findTags=')
  await api.ok(register, { ...V1, subject: 'a', propagateSchemaTags: false, schemaTagsToAdd: [] })
})

test('an import is normalized if the request asks for it, and keeps its message indexes', async () => {
  const api = await oneNode()
  await api.ok('PUT /mode', { mode: 'IMPORT' })
  const stored = async (body: object) =>
    String((await api.ok('POST /subjects/a/versions?normalize=true', body))['schema'])
  const unsorted = { schemaType: 'JSON', schema: '{"type":"object","title":"A"}', id: 1 }
  for (const _ of [1, 2]) assert.equal(await stored(unsorted), '{"title":"A","type":"object"}')
  const schema = `syntax = "proto3"; message M { repeated TagsEntry tags = 1;
    message TagsEntry { option map_entry = true; bool key = 1; bool value = 2; } message N {} }`
  assert.match(await stored({ schemaType: 'PROTOBUF', schema, id: 2 }), /TagsEntry_Placeholder.*message N/s)
})

test('a subject in the query is refused where the request would apply to all subjects', async () => {
  const api = await oneNode()
  await api.register('a', V1)
  assert.equal(await api.error('PUT /config?subject=a', { compatibility: 'NONE' }), 400)
  assert.equal(await api.error('PUT /mode?subject=a', { mode: 'READONLY' }), 400)
  for (const line of ['GET /subjects', 'GET /schemas', 'GET /config', 'DELETE /config', 'GET /mode', 'DELETE /mode']) {
    assert.equal(await api.error(`${line}?subject=a`), 400, line)
  }
  assert.deepEqual(await api.ok('GET /config?subject='), { compatibilityLevel: 'BACKWARD' })
  await api.ok('PUT /config/a?subject=a', { compatibility: 'NONE' })
  await api.ok('GET /subjects/a/versions/1?subject=a')
})

test("an unknown format is refused, and another schema type's format returns the stored text", async () => {
  const api = await oneNode()
  await api.register('a', V1)
  assert.equal(await api.error('GET /schemas/ids/1?format=serialised'), 400)
  for (const format of ['', 'default', 'SERIALIZED']) {
    assert.equal((await api.ok(`GET /schemas/ids/1?format=${format}`))['schema'], V1.schema)
  }
})

test('the server describes itself, and qualifies references on request', async () => {
  const api = await oneNode()
  assert.match(JSON.stringify(await api.ok('GET /v1/metadata/id')), /"kafka-cluster":"[\w-]{22}"/)
  assert.equal((await api.ok('GET /v1/metadata/version'))['version'], VERSION)
  await api.register(':.eu:a', V1)
  const reference = { name: 'A', subject: 'a', version: 1 }
  await api.register(':.eu:b', { schema: '["A"]', references: [reference] })
  const found = await api.ok('GET /subjects/:.eu:b/versions/1?referenceFormat=qualified')
  assert.deepEqual(found['references'], [{ ...reference, subject: ':.eu:a' }])
})
