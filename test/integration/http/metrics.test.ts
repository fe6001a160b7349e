// Tests the metrics of full nodes: naming conventions, lag from a coordinator without a replica of the consumed partition, and
// election reasons. Simulated nodes are scraped like real ones.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SIM_S3_CONFIGS } from '#foundation/objects/testing/sim-s3.ts'
import { findCoordinator } from '#foundation/protocol/messages/find-coordinator.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { renderPrometheusText } from '#foundation/base/metrics/text-format.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

/** Labels with bounded cardinality: their values are entities of the cluster, or come from a fixed table. */
const BOUNDED_LABELS: ReadonlySet<string> = new Set([
  'api',
  'bound',
  'by',
  'cause',
  'client_id',
  'direction',
  'error',
  'group',
  'kind',
  'listener',
  'machine',
  'node',
  'shard',
  'share',
  'outcome',
  'partition',
  'place',
  'quota',
  'rack',
  'reason',
  'request',
  'result',
  'severity',
  'stage',
  'state',
  'status',
  'topic',
  'type',
  'user',
])

async function scrape(cluster: SimCluster, id: number): Promise<string> {
  const { metrics } = cluster.node(id)
  await cluster.settle(metrics.refresh())
  return [...renderPrometheusText(metrics, 1_000)].join('')
}

test('names, units, help and labels follow the conventions', async () => {
  // Configure an object store, so that the node also registers the metrics that depend on one.
  const cluster = await SimCluster.start({ nodes: 1, config: SIM_S3_CONFIGS })
  const families = cluster.node(1).metrics.families()
  assert.ok(families.length > 40)
  for (const { name, type, help, labels } of families) {
    assert.match(name, /^(chronik|process)_/)
    assert.doesNotMatch(name, /_(ms|milliseconds|us|kb|mb|percent|count)(_|$)/, 'base units')
    if (type === 'histogram') assert.match(name, /_(seconds|bytes)$/)
    assert.match(help, /^[A-Z].{10,140}[^.]$/, name)
    for (const label of labels) assert.ok(BOUNDED_LABELS.has(label), `${name}: ${label}`)
  }
})

test('a page is well-formed, and every node has one', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('orders', { partitions: 2, replicas: 3 })
  for (const id of cluster.ids) {
    const page = await scrape(cluster, id)
    for (const line of page.trimEnd().split('\n')) {
      assert.match(
        line,
        /^(# (HELP|TYPE) \w+ .+|\w+(\{(\w+="([^"\\\n]|\\.)*",?)+\})? (-?[\d.]+(e[+-]?\d+)?|[+-]Inf|NaN))$/,
      )
    }
    assert.match(page, /^chronik_ready 1$/m)
    assert.match(page, /^chronik_partition_log_end_offset\{topic="orders",partition="1"\} 0$/m)
  }
  const led = cluster.ids.map((id) => cluster.node(id).metrics.sum('chronik_partitions_led'))
  const all = cluster.ids.map((id) => cluster.node(id).metrics.sum('chronik_partitions'))
  assert.deepEqual([led.reduce((a, b) => a + b), ...all], [2, 2, 2, 2])
})

test("the coordinator reports a group's lag, whichever nodes hold its partitions", async () => {
  const cluster = await SimCluster.start()
  const anyone = await cluster.connect(1)
  const coordinatorOf = async (): Promise<number> => {
    for (;;) {
      const found = await cluster.settle(
        anyone.send(findCoordinator, 4, { keyType: 0, key: '', coordinatorKeys: ['readers'] }),
      )
      const [coordinator] = found.coordinators
      if (coordinator?.errorCode === 0) return coordinator.nodeId
      await cluster.pass(50)
    }
  }
  const coordinator = await coordinatorOf()
  const others = cluster.ids.filter((id) => id !== coordinator)
  await cluster.create('elsewhere', { assignments: [[others[0]!]] })
  await cluster.create('here', { assignments: [[coordinator]] })
  for (const [topic, id] of [
    ['elsewhere', others[0]!],
    ['here', coordinator],
  ] as const) {
    const client = await cluster.connect(id)
    await cluster.write(client, topic, ['a', 'b', 'c', 'd', 'e'])
  }
  const client = await cluster.connect(coordinator)
  const offset = { committedLeaderEpoch: -1, committedMetadata: '', partitionIndex: 0 }
  const committed = await cluster.settle(
    client.send(offsetCommit, 8, {
      groupId: 'readers',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      topics: [
        { name: 'elsewhere', topicId: ZERO_UUID, partitions: [{ ...offset, committedOffset: 2 }] },
        { name: 'here', topicId: ZERO_UUID, partitions: [{ ...offset, committedOffset: 4 }] },
      ],
    }),
  )
  assert.ok(committed.topics.every(({ partitions }) => partitions[0]?.errorCode === 0))
  const lagOf = async (topic: string): Promise<number | undefined> => {
    const page = await scrape(cluster, coordinator)
    const line = `chronik_group_lag_records{group="readers",topic="${topic}",partition="0"} `
    const value = page.split('\n').find((each) => each.startsWith(line))
    return value === undefined ? undefined : Number(value.slice(line.length))
  }
  assert.deepEqual([await lagOf('here'), await lagOf('elsewhere')], [1, 3])
  for (const id of others) {
    assert.equal(cluster.node(id).metrics.sum('chronik_group_lag_records'), 0, 'told once')
  }
  // The lag metric must keep its last known value while the partition's leader is unreachable.
  cluster.kill(others[0]!)
  assert.equal(await lagOf('elsewhere'), 3)
})

test("elections are counted by reason, and followers' lag is reported", async () => {
  const cluster = await SimCluster.start({ config: { 'auto.leader.rebalance.enable': 'false' } })
  await cluster.create('t', { assignments: [[1, 2, 3]] })
  const client = await cluster.connect(1)
  const sum = (id: number, name: string, where = {}) => cluster.node(id).metrics.sum(`chronik_${name}`, where)
  assert.ok(sum(1, 'leader_changes_total') >= 1)
  await cluster.write(client, 't', ['a'])
  const commits = cluster.node(1).metrics.observations('chronik_commit_duration_seconds')
  assert.ok(commits !== undefined && commits.count >= 1 && commits.sum > 0)
  const syncs = cluster.node(1).metrics.observations('chronik_journal_sync_duration_seconds')
  const groups = cluster.node(1).metrics.observations('chronik_journal_group_bytes')
  assert.ok(syncs !== undefined && syncs.count >= 1 && syncs.sum > 0)
  assert.ok(groups !== undefined && groups.count >= syncs.count && groups.sum > 0)
  assert.equal(sum(1, 'peer_up'), 2)

  cluster.kill(3)
  await cluster.until('it is noticed', () => sum(1, 'peer_up') === 1)
  await cluster.write(client, 't', ['b', 'c'])
  assert.equal(sum(1, 'follower_lag_records', { node: '2' }), 0)
  assert.ok(sum(1, 'follower_lag_records', { node: '3' }) >= 2)
  assert.equal(sum(1, 'partitions_under_replicated'), 1)
  await cluster.boot(3)
  await cluster.until('it has caught up', () => sum(1, 'follower_lag_records') === 0)

  const before = sum(2, 'elections_total', { reason: 'transfer' })
  const moved = await cluster.settle(cluster.node(1).admin.transferLeader({ topic: 't', partition: 0, to: 2 }))
  assert.ok(moved.ok, JSON.stringify(moved))
  assert.equal(sum(2, 'elections_total', { reason: 'transfer' }), before + 1)
  cluster.kill(2)
  const next = () => [1, 3].find((id) => cluster.leaderOf('t') === id)
  await cluster.until('another leads', () => next() !== undefined)
  assert.ok(sum(next()!, 'elections_total', { reason: 'leader-down' }) >= 1)
})
