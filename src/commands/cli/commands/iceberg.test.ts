// Tests `chronik iceberg status` and `drop` on an in-process node, with the test in the writer's place. The compat suite
// `iceberg-dev` runs the commands that need DuckDB.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY_ICEBERG_REPORT } from '#foundation/base/features/iceberg-table.ts'
import {
  claimIcebergTable,
  commitIcebergTable,
  describeIceberg,
  renewIcebergLease,
  reportIcebergTable,
} from '#clients/client/admin/iceberg.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import { type CommandRunSetup, createCommandRunner } from '../testing/run-command.ts'

const warehouse = temporaryFolder('iceberg')

test('status names each problem with its remedy, and drop asks first', async (t) => {
  const node = await Chronik.start({
    config: { 'chronik.iceberg.warehouse': warehouse },
    http: { host: '127.0.0.1', port: 0 },
  })
  const cluster = new Cluster(nodeEnv(), {
    bootstrap: [{ host: '127.0.0.1', port: node.listeners[0]!.advertisedPort }],
  })
  t.after(() => {
    cluster.close()
    return node.stop()
  })
  const environment = { CHRONIK_BOOTSTRAP: node.bootstrap }
  const run = async (line: string, exit = 0, setting: CommandRunSetup = {}) => {
    const { code, out, said } = await createCommandRunner(node.bootstrap)(line, { ...setting, environment })
    assert.equal(code, exit, `${line}: ${out}${said}`)
    return line.includes('--json') ? out : out + said
  }
  const claim = async () => {
    const { topicId } = (await describeIceberg(cluster)).topics[0]!
    return (await claimIcebergTable(cluster, { writerId: 'w', topicId, generation: 1, catalog: null }))!
  }
  let isNeeded = false
  void node.whenIcebergWriterNeeded().then(() => (isNeeded = true))

  await run('topic create orders --partitions 1')
  assert.match(await run('iceberg status'), /There are no Iceberg tables/)
  assert.match(
    await run('iceberg status orders', 1),
    /orders has no Iceberg table.*"chronik iceberg status --bootstrap /,
  )
  assert.equal(isNeeded, false)
  assert.match(await run('topic alter orders --config chronik.iceberg.warehouse=/x', 1), /is a broker config/)
  assert.match(
    await run('topic alter orders --config chronik.iceberg.mode=schema'),
    /until the subject orders-value has a JSON Schema.*"chronik iceberg rewrite orders\b/,
  )
  assert.doesNotMatch(await run('topic alter orders --config chronik.iceberg.mode=raw'), /subject/)
  assert.equal(isNeeded, true)
  assert.match(await run('iceberg status', 1), /error: orders: no writer is running\n.*chronik iceberg run/)
  assert.match(await run('iceberg drop orders --yes', 1), /nothing to drop/)

  await renewIcebergLease(cluster, { writerId: 'w', leaseMs: 600_000 })
  const table = await claim()
  assert.match(await run('iceberg status --strict'), /chronik\.orders +raw +running/)
  await run('produce orders', 0, { input: ['a\nb\n'] })
  const commit = (replaces: string | null, offset: number) =>
    commitIcebergTable(cluster, table, {
      replaces,
      metadata: `metadata/${offset}.metadata.json`,
      offsets: [{ partition: 0, offset }],
    })
  await commit(null, 1)
  assert.match(await run('iceberg status orders --wait 0.001', 1), /not caught up: orders/)
  for (const line of ['topic delete orders --yes', 'topic trim orders --before end --yes'])
    assert.match(await run(line, 1), /table of orders lacks the records of 1 offset;/)
  await commit('metadata/1.metadata.json', 2)
  await run('iceberg status chronik.orders --wait 60')
  await run('topic trim orders --partition 0 --before 1 --yes')
  const gaps = [{ partition: 0, from: 5, to: 8 }]
  const report = { ...EMPTY_ICEBERG_REPORT, gaps, gapCount: 2, missedOffsets: 4, undecodableRecords: 1 }
  await reportIcebergTable(cluster, table, report)
  assert.match(
    await run('iceberg status'),
    /lacks 4 offsets.*\n +partition 0, offsets 5 to 7\n +and 1 earlier gap\n.*hold\.ms[^]*_kafka_error/,
  )
  await run('iceberg status --strict', 1)
  const problem = { isStopped: true, kind: 'diverged', message: 'it \u001b[2Jdiverged', remedy: 'drop it' }
  await reportIcebergTable(cluster, table, { ...report, problem })
  assert.match(await run('iceberg status orders', 1), /stopped[^]*error: orders: it \\u001b\[2Jdiverged\n {2}drop it/)
  const { problems } = JSON.parse(await run('iceberg status --json', 1)) as { problems: { kind: string }[] }
  assert.deepEqual(
    problems.map(({ kind }) => kind),
    ['diverged', 'gap', 'undecodable'],
  )

  assert.match(
    await run('iceberg drop orders', 2),
    /The files stay in file:[^]*starts a new table[^]*rebuilt:\n +partition 0: offsets below 1\n[^]*drop orders --bootstrap \S+ --yes/,
  )
  assert.match(await run('iceberg drop orders', 1, { answer: false }), /nothing was dropped/)
  assert.doesNotMatch(await run('iceberg drop orders', 2), /symbolic link/)
  const afterMove: typeof callHttp = async (address, call) => {
    const answer = await callHttp(address, call)
    return { ...answer, body: answer.body.replace(/"warehouse":"[^"]+"/, '"warehouse":"file:///moved"') }
  }
  assert.match(await run('iceberg drop orders', 2, { callHttp: afterMove }), /now file:\/\/\/moved.*symbolic link/)
  assert.equal((await describeIceberg(cluster)).tables.length, 1)

  // A topic's name never selects the table of a deleted namesake while the topic has a table of its own.
  await run('produce orders', 0, { input: ['c\n'] })
  await run('topic alter orders --config chronik.iceberg.mode=off --yes')
  await run('topic delete orders --yes')
  await run('topic create orders --partitions 1 --config chronik.iceberg.mode=raw')
  await claim()
  assert.match(await run('iceberg drop orders', 0, { answer: true }), /dropped chronik\.orders\n/)
  const [deleted] = /chronik_deleted\.orders_\w+/.exec(await run('iceberg status', 1))!
  assert.doesNotMatch(await run(`iceberg drop ${deleted} --yes`), /new table/)
  assert.deepEqual((await describeIceberg(cluster)).tables, [])
})

test('run refuses options that would have no effect, before it connects', async () => {
  for (const [options, message] of [
    ['--catalog-config x', /need --catalog/],
    ['--catalog http://127.0.0.1 --catalog-ca x', /needs an https/],
    ['--catalog 127.0.0.1', /must begin with http/],
    ['--set chronik.s3.regoin=x', /did you mean chronik\.s3\.region/],
  ] as const) {
    const { code, said } = await createCommandRunner('no address')(`iceberg run ${options} --http 127.0.0.1:1`)
    assert.equal(code, 2)
    assert.match(said, message)
  }
})
