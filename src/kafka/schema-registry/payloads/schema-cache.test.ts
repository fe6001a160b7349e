import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { RegistryOptions } from '../cluster.ts'
import type { RegistryCommand } from '../commands/commands.ts'
import { contentFingerprint } from '../content.ts'
import type { SubjectVersion } from '../model.ts'
import type { SchemaRegistry } from '../registry.ts'
import type { RegistryTable } from '../state/table.ts'
import { NO_ID } from './jobs.ts'
import { payloadSchemasOf } from './query.ts'
import { PayloadSchemaCache } from './schema-cache.ts'

const GUID = '00000000-0000-0000-0000-000000000001'
const SCOPE = { context: '.', topic: 'orders', field: 'value', strategy: 'topic', plainSubject: 'plain' } as const
const [OLD, NEW] = ['{"type":"string"}', '{"type":"number"}']

function imported(id: number, schema: string): SubjectVersion {
  const content = { schemaType: 'JSON', schema, references: [] } as const
  const fingerprint = contentFingerprint(content)
  return { subject: 'plain', version: 1, id, guid: GUID, fingerprint, ts: 0, deleted: false, ...content }
}

test('a GUID that is imported again after a permanent deletion gets its new schema', async () => {
  const stored = { leader: imported(1, OLD), replica: imported(1, OLD) }
  const table = { versions: () => [stored.leader], configs: new Map(), config: () => undefined }
  let fetches = 0
  const run = (command: RegistryCommand<'byGuid'> | RegistryCommand<'payloadSchemas'>) => {
    if (command.kind !== 'byGuid') return Promise.resolve(payloadSchemasOf(table as unknown as RegistryTable, command))
    fetches++
    return Promise.resolve(stored.replica)
  }
  const time = new FakeClock()
  const options = { env: { clock: time, timers: time }, cluster: { nodeId: 1 } } as unknown as RegistryOptions
  const cache = new PayloadSchemaCache({ run } as unknown as SchemaRegistry, options)
  const lookUp = async () => [...(await cache.lookUp(SCOPE, NO_ID, cache.lookups)).schemas][0]!
  const [oldKey] = await lookUp()
  assert.deepEqual([(await lookUp())[1].text, fetches], [OLD, 1])

  stored.leader = imported(2, NEW)
  await assert.rejects(lookUp(), /has just changed/, 'a replica that lags must not supply the old text')
  stored.replica = stored.leader
  const [key, { text }] = await lookUp()
  assert.equal(text, NEW)
  assert.notEqual(key, oldKey, 'threads keep compiled schemas by this key')
})
