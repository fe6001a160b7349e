// Imports from a scripted registry into a node in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NetError } from '#foundation/env/network.ts'
import type { HttpAnswer, HttpCall } from '#foundation/env/node/http/http-client.ts'
import { avroRecordSchemaRequestBody, RegistryClient as Api } from '#node/server/testing/registry-client.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import type { AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import { type ImportOptions, importRegistry } from './import-registry.ts'
import { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'

const answer = (status: number, value: unknown): HttpAnswer => ({ status, body: JSON.stringify(value) })
const refusal = (code: number): HttpAnswer =>
  answer(Math.floor(code / 100), { error_code: code, message: `error ${code}` })

/** Each subject has one version, and the ids count from 1. */
function sourceOf(subjects: Record<string, object>, more: Record<string, HttpAnswer> = {}) {
  const answers = new Map([['/subjects', answer(200, Object.keys(subjects))]])
  for (const [i, [subject, content]] of Object.entries(subjects).entries()) {
    answers.set(`/subjects/${subject}/versions`, answer(200, [1]))
    answers.set(`/subjects/${subject}/versions/1`, answer(200, { id: i + 1, ...content }))
  }
  return async ({ path }: HttpCall): Promise<HttpAnswer> => {
    const [bare = ''] = path.split('?')
    return more[bare] ?? answers.get(bare) ?? refusal(40401)
  }
}

async function rig(config: Record<string, string> = {}) {
  const cluster = await SimCluster.start({ nodes: 1, config })
  const api = new Api(cluster)
  const { env } = cluster.client()
  const clientOf = (call: (call: HttpCall) => Promise<HttpAnswer>) => {
    const world: Partial<AdminCliContext> = { env, callHttp: (_, given) => call(given) }
    const access = { userInfo: undefined, tls: {}, hints: { address: '', login: '' } }
    return RegistryClient.at(world as AdminCliContext, [new URL('http://localhost')], access)
  }
  const faults: { intercept?: (call: HttpCall) => HttpAnswer | undefined } = {}
  const target = clientOf(async (call) => {
    const fault = faults.intercept?.(call)
    if (fault !== undefined) return fault
    const { status, json } = await api.begin(`${call.method} ${call.path}`, call.body)
    return answer(status, json)
  })
  const run = (source: ReturnType<typeof sourceOf>, options: Partial<ImportOptions> = {}) => {
    const defaults = { contextPrefix: '', dryRun: false, keepImportMode: false, onProgress: () => undefined }
    const registries = { source: clientOf(source), target }
    return cluster.settle(importRegistry(registries, { ...defaults, ...options }), 600_000)
  }
  const state = async () => [(await api.ok('GET /mode'))['mode'], await api.ok('GET /subjects')]
  return { api, faults, run, state }
}

test('whatever cannot be imported is named before any change, or skipped with its id reserved', async () => {
  const { api, run, state } = await rig({ 'chronik.schema.registry.schema.bytes.max': '200' })
  await api.register('purged', avroRecordSchemaRequestBody('Purged'))
  await api.purge('purged')
  await api.ok('PUT /mode/locked', { mode: 'READONLY' })
  const source = sourceOf(
    {
      retired: avroRecordSchemaRequestBody('Retired'),
      fine: { schemaType: 'PROTOBUF', schema: 'import "unused.proto"; message M {}' },
      locked: avroRecordSchemaRequestBody('Locked'),
      large: avroRecordSchemaRequestBody('Large', ...'abcdefgh'),
      secret: avroRecordSchemaRequestBody('Secret'),
      aliased: avroRecordSchemaRequestBody('Aliased'),
      broken: { schema: '{' },
      user: { schema: '["Locked"]', references: [{ name: 'Locked', subject: 'locked', version: 1 }] },
    },
    {
      '/config': answer(200, { compatibilityLevel: 'FULL', validateFields: true, alias: null }),
      '/config/aliased': answer(200, { alias: 'fine' }),
      '/subjects/secret/versions/1': refusal(40301),
    },
  )
  const expected = [
    /^retired .*deleted permanently/,
    /^locked .*READONLY/,
    /^large .*schema\.bytes\.max/,
    /^secret .*cannot be read/,
    /^the versions of aliased/,
    /^broken .*Invalid schema/,
    /^user .*references locked/,
    /^validateFields in the global config/,
  ]
  const assertNamesAll = (lines: readonly string[]): true => {
    for (const one of expected) assert.equal(lines.filter((line) => one.test(line.trim())).length, 1, `${one}`)
    return true
  }
  for (const dryRun of [true, false]) {
    await assert.rejects(run(source, { dryRun }), (error: Error) => assertNamesAll(error.message.split('\n')))
    assert.deepEqual(await state(), ['READWRITE', []])
  }
  for (const imported of [1, 0]) {
    const reasons: string[] = []
    const result = await run(source, { onSkipped: (_, reason) => reasons.push(reason) })
    assertNamesAll(reasons)
    assert.deepEqual([result.imported, reasons.length], [imported, expected.length])
    assert.deepEqual(await state(), ['READWRITE', ['fine']])
  }
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'FULL' })
  assert.equal(await api.register('new', avroRecordSchemaRequestBody('New')), 100_009)
})

test('an import waits out elections, gives up without progress, and is finished by repeating it', async () => {
  const { faults, run, state } = await rig()
  const source = sourceOf({
    a: avroRecordSchemaRequestBody('A'),
    b: avroRecordSchemaRequestBody('B'),
    c: avroRecordSchemaRequestBody('C'),
  })
  let calls = 0
  faults.intercept = ({ method, path }) => {
    if (method === 'POST' && path.startsWith('/subjects/c')) return refusal(50004)
    if (++calls % 20 === 10) throw new NetError('ECONNREFUSED', 'restarting')
    return calls % 20 === 0 ? undefined : refusal(50004)
  }
  await assert.rejects(run(source), /interrupted.*error 50004[^]*Repeat this command/)
  assert.deepEqual(await state(), ['IMPORT', ['a', 'b']])
  delete faults.intercept
  assert.equal((await run(source)).imported, 1)
  assert.deepEqual(await state(), ['READWRITE', ['a', 'b', 'c']])
})

test('a refusal that the checks missed does not stop the rest, and the modes are restored', async () => {
  const { api, faults, run, state } = await rig()
  const source = sourceOf({ a: avroRecordSchemaRequestBody('A'), b: avroRecordSchemaRequestBody('B') })
  faults.intercept = ({ method, path }) =>
    method === 'POST' && path.endsWith('a/versions') ? refusal(42205) : undefined
  await assert.rejects(run(source, { contextPrefix: ':.eu:' }), /the rest was imported\n {2}:\.eu:a version 1/)
  assert.deepEqual(await state(), ['READWRITE', [':.eu:b']])
  assert.equal(await api.error('GET /mode/:.eu:'), 40409)
  await api.ok('DELETE /subjects/:.eu:b')
  delete faults.intercept
  const { imported, notCopied } = await run(source, { contextPrefix: ':.eu:' })
  assert.deepEqual([imported, notCopied], [1, [':.eu:b version 1 (id 2) is soft-deleted only here']])
})
