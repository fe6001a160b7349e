// Streams groups (KIP-1071) on the command line, in the HTTP API and the metrics, and in links, backups and test clusters.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { PROMPT_STREAMS_CONFIGS, TestStreamsMember } from '#clients/client/testing/streams-member.ts'
import { realCliContext } from '#commands/cli/real-cli-context.ts'
import { type CommandRunSetup, createCommandRunner } from '#commands/cli/testing/run-command.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { runTool } from '#commands/kafka-tools/testing/run-tool.ts'
import { deleteAllGroups } from '#commands/test-cluster/reset.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const config = { ...PROMPT_STREAMS_CONFIGS, 'offsets.topic.num.partitions': '1' }

async function simulatedNode(seed = 1) {
  const cluster = await SimCluster.start({ nodes: 1, seed, config })
  const client = cluster.client(cluster.simulation.host('application').boot())
  return { cluster, client, chronik: new SimulatedCliRunner(cluster) }
}

/** The group `app` has read one of three records of `clicks`. It also reads `views`, which has fewer partitions. */
async function simulatedApplication() {
  const { cluster, client, chronik } = await simulatedNode()
  await chronik.out('topic create clicks --partitions 2')
  await chronik.out('topic create views --partitions 1')
  await chronik.out('produce clicks --partition 0', { input: 'a\nb\nc\n' })
  await chronik.out('group alter app --config streams.num.standby.replicas=1')
  const member = new TestStreamsMember(client, 'app', ['clicks', 'views'])
  await cluster.settle(member.awaitTasks())
  await cluster.settle(member.commit('clicks', 1))
  return { cluster, client, chronik, member }
}

async function realNode(t: TestContext, overrides: Readonly<Record<string, string>> = {}) {
  const node = await Chronik.start({ config: { ...config, ...overrides }, http: { host: '127.0.0.1', port: 0 } })
  const [host, port] = node.bootstrap.split(':')
  const client = new Cluster(realCliContext().env, { bootstrap: [{ host: host!, port: Number(port) }] })
  t.after(() => {
    client.close()
    return node.stop()
  })
  const run = async (line: string, { exit = 0, ...setup }: CommandRunSetup & { exit?: number } = {}) => {
    const environment = { CHRONIK_BOOTSTRAP: node.bootstrap }
    const { code, out, said } = await createCommandRunner(node.bootstrap)(line, { ...setup, environment })
    assert.equal(code, exit, `${line}: ${out}${said}`)
    return out + said
  }
  const get = async (path: string): Promise<string> => (await fetch(`http://${hostPort(node.http!)}${path}`)).text()
  return { node, client, run, get }
}

test('the command line shows tasks as the partitions that their inputs have', async () => {
  const { cluster, client, chronik, member } = await simulatedApplication()
  assert.match(await chronik.out('group list --type streams'), /app +Stable +streams/)
  assert.match(await chronik.out('group describe app'), /type +streams\ntotal lag 2.*clicks +0 +1 +3 +2 +thread-1/s)
  assert.match(await chronik.out('group describe app --members'), /clicks:0,1 views:0 +none\n/)
  const second = new TestStreamsMember(client, 'app', ['clicks', 'views'], 'thread-2')
  await cluster.settle(second.heartbeat())
  assert.match(await chronik.out('group describe app --members'), /none \(moving to clicks:\d/)
  for (const next of [member, member, second]) await cluster.settle(next.heartbeat())
  const members = await chronik.out('group describe app --members')
  assert.match(members, /clicks:0 views:0 +clicks:1\n/)
  assert.match(members, /clicks:1 +clicks:0 views:0\n/)

  const altered = await chronik.run(
    'group alter app -c streams.session.timeout.ms=50000 -c share.delivery.count.limit=3',
  )
  assert.match(altered.said, /share.delivery.count.limit applies only to share groups, and app is a streams group/)
  assert.doesNotMatch(altered.said, /streams.session.timeout.ms applies/)
  await cluster.settle(deleteAllGroups(client))
  assert.equal(await chronik.out('group list'), '')
})

test('offsets are reset and deleted only once the members have left', async () => {
  const { cluster, chronik, member } = await simulatedApplication()
  const reset = 'group reset-offsets app --topic clicks --to-latest --execute'
  const deletions = ['group delete-offsets app --topic clicks --yes', 'group delete app --yes']
  assert.match((await chronik.run(reset)).said, /streams\.session\.timeout\.ms/)
  for (const line of deletions) assert.equal((await chronik.run(line)).code, 1, line)
  await cluster.settle(member.leave())
  await chronik.out(reset)
  const back = reset.replace('latest', 'earliest')
  for (const [line, expected] of [
    [back.replace(' --execute', ' --json'), 0],
    [back, 2],
    [`${back} --yes`, 0],
    [reset, 0],
  ] as const) {
    const { code, said } = await chronik.run(line)
    assert.equal(code, expected)
    assert.equal(/warning: .*state stores.*counted again/.test(said), line !== reset)
  }
  assert.match(await chronik.out('group describe app'), /Empty.*streams\ntotal lag 0/s)
  for (const line of deletions) await chronik.out(line)
  assert.equal(await chronik.out('group list'), '')
})

test('a group that is not ready says why, also as the cause of its lag', async () => {
  const { cluster, chronik, member } = await simulatedApplication()
  await chronik.out('topic delete views --yes')
  for (let seconds = 0; seconds < 100; seconds += 20) {
    await cluster.settle(member.heartbeat())
    await cluster.pass(20_000)
  }
  assert.match(await chronik.out('group describe app'), /NotReady.*\nreason +.*views/)
  assert.match(await chronik.out('group list --lag'), /NotReady +streams +stuck .*assigns no tasks/)
})

test('a group that stays without tasks is not ok, and is stuck if records wait, even without offsets', async () => {
  const { cluster, client, chronik } = await simulatedNode()
  await chronik.out('topic create clicks --partitions 2')
  const member = new TestStreamsMember(client, 'app', ['clicks', 'views'])
  const listAfter = async (seconds: number): Promise<string> => {
    for (let passed = 0; passed < seconds; passed += 10) {
      await cluster.settle(member.heartbeat())
      await cluster.pass(10_000)
    }
    return chronik.out('group list --lag')
  }
  assert.match(await listAfter(40), /NotReady +streams +ok /)
  assert.match(await listAfter(40), /NotReady +streams +unknown .*assigns no tasks/)
  await chronik.out('produce clicks --partition 0', { input: 'a\n' })
  assert.match(await listAfter(10), /NotReady +streams +stuck .*assigns no tasks/)

  await chronik.out('topic create views --partitions 1')
  await cluster.settle(member.awaitTasks())
  await cluster.settle(member.commit('clicks', 1))
  assert.match(await listAfter(10), /Stable +streams +ok /)
  await chronik.out('produce clicks --partition 0', { input: 'b\n' })
  await chronik.out('topic delete views --yes')
  assert.match(await listAfter(20), /NotReady +streams +ok /)
})

test('a group without any source topic has a cause, which its description does not repeat for each partition', async () => {
  const { cluster, client, chronik } = await simulatedNode()
  const member = new TestStreamsMember(client, 'app', ['clicks', 'views'])
  await cluster.settle(member.heartbeat())
  assert.match(await chronik.out('group list --lag'), /NotReady .*assigns no tasks/)
  await chronik.out('topic create clicks')
  await cluster.settle(member.heartbeat())
  await cluster.pass(20_000)
  assert.match(await chronik.out('group list --json'), /"progress":\[.*"not-ready"/)
  assert.doesNotMatch(await chronik.out('group describe app'), /assigns no tasks/)
})

test('a change that harms a streams group needs the consent of those who may describe the group', async (t) => {
  const authorization = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const { node, client, run } = await realNode(t, authorization)
  for (const topic of ['clicks', 'unused']) await run(`topic create ${topic} --partitions 1`)
  const member = new TestStreamsMember(client, 'app', ['clicks'])
  await member.awaitTasks()
  const stops = /streams group app uses topic clicks; .*until you reset it/
  const losesState = /streams group app uses topic app-changelog; .*without the state/
  assert.doesNotMatch(await run('topic alter unused --partitions 2'), /streams/)
  assert.match(await run('topic alter clicks --partitions 2', { exit: 2 }), stops)
  assert.match(await run('topic delete clicks', { exit: 2 }), /streams group app .*can't run without it/)

  const api = new ApiCaller(node.http)
  const grow = { params: { name: 'clicks' }, body: { total: 3 } }
  assert.match((await api.refused('addPartitions', grow)).message, stops)
  assert.match((await api.refused('deleteTopic', { params: { name: 'app-changelog' } })).message, losesState)
  await api.call('produce', { params: { name: 'clicks' }, body: { value: 'a' } })
  await member.commit('clicks', 1)
  await member.leave()
  const rewind = (more: object) => ({ params: { id: 'app' }, body: { topic: 'clicks', to: 'earliest', ...more } })
  assert.match((await api.refused('resetOffsets', rewind({}))).message, /counted again/)
  for (const more of [{ dryRun: true }, { consent: true }]) await api.call('resetOffsets', rewind(more))
  await run('acl add --user alice --allow read --group app')
  await api.call('addPartitions', grow)
  await api.call('deleteTopic', { params: { name: 'app-changelog' } })
})

test('a restore keeps the offsets and configs', async () => {
  const old = await simulatedApplication()
  const backedUp = await BackedUpCluster.of(old.cluster)
  await old.cluster.settle(backedUp.backup().once())
  const store = await copyBackupStore(backedUp)

  const { cluster, client, chronik } = await simulatedNode(2)
  const restore = await newRestoreRun(cluster, store)
  await cluster.settle(restore.run(await cluster.settle(restore.plan())))
  await cluster.settle(new TestStreamsMember(client, 'app', ['clicks', 'views']).awaitTasks())
  assert.match(await chronik.out('group describe app'), /type +streams\ntotal lag 2/)
  assert.match(await chronik.out('group configs app'), /streams.num.standby.replicas +1/)
})

test("the HTTP API, the metrics and Kafka's tool know the type", async (t) => {
  const authorization = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const { node, client, run, get } = await realNode(t, authorization)
  const member = new TestStreamsMember(client, 'app', ['clicks'])
  await member.heartbeat()
  assert.match(await get('/api/v1/groups'), /"type":"streams","state":"NotReady".*"not-ready"/)
  assert.match(await get('/api/v1/groups/app'), /"notReadyReason":"[^"]*clicks/)
  await run('topic create clicks --partitions 1')
  await run('produce clicks', { input: ['a\nb\nc\n'] })
  await member.awaitTasks()
  await member.commit('clicks', 1)
  const detail: unknown = JSON.parse(await get('/api/v1/groups/app'))
  const memberList = [{ partitions: [{ topic: 'clicks', partition: 0 }], standbyPartitions: [] }]
  assert.partialDeepStrictEqual(detail, { state: 'Stable', lag: 2, memberList, offsets: [{ member: 'thread-1' }] })
  assert.match(await get('/metrics'), /chronik_group_lag_records\{group="app",topic="clicks",partition="0"\} 2/)
  const tool = ['kafka-consumer-groups', '--bootstrap-server', node.bootstrap]
  assert.equal((await runTool([...tool, '--list'])).out.trim(), '')
  assert.match((await runTool([...tool, '--describe', '--group', 'app'])).out, /app is not a consumer group/)

  await new TestStreamsMember(client, 'other', ['secret']).heartbeat()
  await run('acl add --user alice --allow read --topic secret')
  assert.match(await get('/api/v1/groups/other'), /^(?!.*secret).*"notReadyReason":"[^"]*Describe ACL/)
})

test('a link leaves no state behind, waits for the members, and copies the offsets and configs', async (t) => {
  const [source, destination] = [await realNode(t), await realNode(t)]
  const from = `--from ${source.node.bootstrap}`
  for (const topic of ['clicks', 'logs']) await source.run(`topic create ${topic} --partitions 1`)
  await source.run('produce clicks', { input: ['a\nb\nc\n'] })
  await source.run('group alter app --config streams.num.standby.replicas=1')
  const member = new TestStreamsMember(source.client, 'app', ['clicks'])
  await member.awaitTasks()
  await member.commit('clicks', 1)

  const lacksState = /app-changelog: it has the state of Kafka Streams application app/
  assert.match(await destination.run(`link check ${from} --topic clicks`, { exit: 1 }), lacksState)
  for (const options of ['--topic logs', '--topic clicks --exclude app-*'])
    await destination.run(`link check ${from} ${options}`)

  await destination.run(`link start ${from} --json`, { stopWhen: (line) => /"topics":3.*"following"/.test(line) })
  const promote = `link promote ${from} --quiet-seconds 0.01 --yes`
  assert.match(await destination.run(promote, { exit: 1 }), /group app is still reading/)
  await member.leave()
  assert.match(await destination.run(`${promote} --topic clicks`, { exit: 1 }), lacksState)
  await destination.run(promote)
  assert.match(await destination.run('group configs app'), /streams.num.standby.replicas\W+1/)
  await new TestStreamsMember(destination.client, 'app', ['clicks']).awaitTasks()
  assert.match(await destination.run('group describe app'), /type +streams\ntotal lag 2/)
})
