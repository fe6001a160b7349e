// Tests that SQL, the schema registry, the Iceberg catalog and `chronik consume` name the ACL behind a refusal.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { createCommandRunner, type RunCommand } from '#commands/cli/testing/run-command.ts'
import * as iceberg from '#clients/client/admin/iceberg.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Chronik } from '#node/server/chronik.ts'

const DENIED = /denied by the ACL \\?"User:ANONYMOUS deny read topic pay\\?"/
let warehouse: string
let node: Chronik
let run: RunCommand

async function createTable(client: Cluster, name: string): Promise<void> {
  await createTopic(client, { name, configs: { 'chronik.iceberg.mode': 'raw' } })
  await iceberg.renewIcebergLease(client, { writerId: 'w', leaseMs: 600_000 })
  const { topicId } = (await iceberg.describeIceberg(client)).topics[0]!
  const table = await iceberg.claimIcebergTable(client, { writerId: 'w', topicId, generation: 1, catalog: null })
  await iceberg.commitIcebergTable(client, table!, {
    replaces: null,
    metadata: 'metadata/1.metadata.json',
    offsets: [],
  })
}

before(async () => {
  warehouse = mkdtempSync(join(tmpdir(), 'chronik-warehouse-'))
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'authorizer.class.name': STANDARD_AUTHORIZER,
      'allow.everyone.if.no.acl.found': 'true',
      'chronik.iceberg.warehouse': warehouse,
      'chronik.sql.enable': 'true',
      // A query's process has a low priority, so beside other tests it may need longer than the default to start.
      'chronik.sql.timeout.ms': '240000',
    },
  })
  run = createCommandRunner(node.bootstrap)
  const client = new Cluster(nodeEnv(), { bootstrap: [{ host: '127.0.0.1', port: node.listeners[0]!.advertisedPort }] })
  await createTable(client, 'pay').finally(() => client.close())
  assert.equal((await run('topic create hidden-1')).code, 0)
  assert.equal((await ask('/schema-registry/subjects/staff/versions', { schema: '"string"' })).status, 200)
  for (const acl of [
    'allow all -t *',
    'deny read -t pay',
    'deny all -t hidden --prefix',
    'deny read -t /subjects/staff',
  ]) {
    const { code, said } = await run(`acl add -u ANONYMOUS --${acl}`)
    assert.equal(code, 0, said)
  }
})
after(async () => {
  await node.stop()
  rmSync(warehouse, { recursive: true })
})

async function ask(path: string, body?: object): Promise<{ readonly status: number; readonly text: string }> {
  const post = body && { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  const response = await fetch(`http://127.0.0.1:${node.http!.port}${path}`, post)
  return { status: response.status, text: await response.text() }
}

async function refusalOf(path: string, body?: object): Promise<string> {
  const { status, text } = await ask(path, body)
  assert.equal(status, 403, text)
  return text
}

test('SQL and the Iceberg catalog name the ACL', async () => {
  assert.match(await refusalOf('/api/v1/sql', { query: 'select * from pay' }), DENIED)
  assert.match(await refusalOf('/iceberg/v1/namespaces/chronik/tables/pay'), DENIED)
})

test('the registry names the ACL, but does not reveal the subject of an id', async () => {
  assert.match(await refusalOf('/schema-registry/subjects/staff/versions/1'), /denied by the ACL .*deny read .*staff/)
  assert.doesNotMatch(await refusalOf('/schema-registry/schemas/ids/1'), /staff/)
})

test('chronik consume names the ACL, and a hidden topic looks like a missing one', async () => {
  for (const topics of ['pay', '--regex pa.']) assert.match((await run(`consume ${topics}`)).said, DENIED)
  const { code, said } = await run('consume hidden-1')
  assert.equal(code, 1)
  assert.match(said, /deny all topic hidden…/)
  assert.equal((await run('consume hidden-2')).said, said.replaceAll('hidden-1', 'hidden-2'))
})

test('commands name the Deny that covers a copy, the reach, and what a change of the reach does', async () => {
  const said = async (line: string) => (await run(line)).said
  await run('topic create dlq.pay -c errors.deadletterqueue.group.enable=true')
  assert.match(await refusalOf('/api/v1/sql', { query: 'select * from "dlq.pay"' }), DENIED)
  assert.match(await said('consume dlq.pay'), DENIED)
  assert.match(await said('acl list --topic dlq.pay'), /^note: .*deny read topic pay" also covers/)
  assert.match(await said('cluster config describe chronik.acl.reach'), /which is strict/)
  assert.match(await said('cluster config set chronik.acl.reach=direct'), /gain access to the copies.*\n.*gain.*group/)
  assert.equal(await said('acl list --topic dlq.pay'), '')
  assert.match(await said('cluster config set chronik.acl.reach=strict'), /direct -> strict: users may lose access/)
  assert.doesNotMatch(await said('cluster config set chronik.acl.reach=strict'), /warning/)
})
