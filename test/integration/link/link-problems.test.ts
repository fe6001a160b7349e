// Tests that whatever a link cannot copy is reported in the destination and blocks nothing else.
// `verify/sim/features/link/partial-failures.suite.ts` has more cases.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecordsBefore, deleteTopic, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { describeLinks } from '#side-processes/link/link-state.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { alterLinksApi, LinkAction } from '#foundation/protocol/messages/link.ts'
import { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import {
  commitGroupOffset,
  fetchGroupOffset,
  LinkedClusters,
  rewriteResponses,
  writeBatch,
} from '#node/server/testing/linked.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'

const A = { topic: 'a', partition: 0 }

test('unreadable groups and a taken topic name are reported, also by a failover without the link', async () => {
  const pair = await LinkedClusters.start()
  const { source, from, to, settle } = pair
  for (const topic of ['a', 'taken']) await source.create(topic)
  await pair.destination.create('taken')
  await settle(writeBatch(from, A, ['x', 'y']))
  for (const group of ['bad', 'good']) await settle(commitGroupOffset(from, group, A, 2))
  const options = pair.process()
  let isListed = true
  pair.source.simulation.defects.expect(/UNKNOWN_SERVER_ERROR/)
  rewriteResponses(options.source, offsetFetch, (response) => ({
    ...response,
    groups: response.groups.map((one) =>
      one.groupId === 'bad' ? { ...one, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR } : one,
    ),
  }))
  rewriteResponses(options.source, listGroups, (response) =>
    isListed ? response : { ...response, errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS },
  )
  const { run } = pair.link(options)
  await source.pass(6_000)
  assert.equal(await settle(fetchGroupOffset(to, 'good', A)), 2)
  assert.deepEqual(await pair.problems(), ['error topic taken', 'error group bad'])

  isListed = false
  await source.pass(3_000)
  run.stop()
  await source.pass(60_000)
  assert.deepEqual(await pair.problems(), ['error topic taken', 'error group', 'error group bad good'])
  const { problems } = await settle(failover(pair.process()))
  assert.match(problems[1]!.message, /^stale since 20.*COORDINATOR_LOAD_IN_PROGRESS/)
  assert.deepEqual(await pair.problems(), [])
})

test('after a failover the link creates no topic, unless it is started with other topics', async () => {
  const pair = await LinkedClusters.start()
  const { source, to, settle } = pair
  const linked = async (): Promise<string[]> => (await settle(describeLinks(to))).map(({ name }) => name)
  await source.create('a')
  const { run } = pair.link()
  await source.pass(3_000)
  source.kill(1)
  await settle(failover(pair.process()))
  await source.boot(1)
  await source.create('stray')
  await pair.linkFor(3_000)
  assert.deepEqual([await linked(), run.progress.isComplete], [['a'], true])

  const { host } = pair.link({ selection: 'wider' })
  await source.pass(3_000)
  host.kill()
  await settle(deleteTopic(to, 'a'))
  await source.pass(3_000)
  assert.deepEqual(await linked(), ['stray'])
})

test('a promotion reports that it could not check the source for late writes', async () => {
  const pair = await LinkedClusters.start()
  await pair.source.create('a')
  await pair.linkFor(3_000)
  const options = pair.process()
  rewriteResponses(options.destination, alterLinksApi, (response, { changes }) => {
    if (changes[0]?.action === LinkAction.finishPromotion) pair.source.kill(1)
    return response
  })
  const { promoted, problems } = await pair.settle(promote(options))
  assert.deepEqual([promoted.length, problems.map(({ severity, names }) => [severity, names])], [1, [['error', ['a']]]])
  assert.match(problems[0]!.message, /late writes/)
})

test('a promotion waits for a batch that takes longer to arrive than its timeout', async () => {
  const pair = await LinkedClusters.start()
  const { source, from, settle } = pair
  await source.create('a')
  await pair.linkFor(3_000)
  for (let i = 0; i < 3; i++) await settle(writeBatch(from, A, ['v'.padEnd(1_000_000)]))
  const options = pair.process()
  source.simulation.network.setLink(source.host(1).name, options.host.name, { latencyMs: 250, bytesPerMs: 15 })
  const { promoted } = await source.settle(promote(options), 300_000)
  assert.equal(promoted[0]?.partitions.get(0)?.copiedEnd, 3)
})

const only = (prefix: string) => ({ selection: prefix, includesTopic: (name: string) => name.startsWith(prefix) })

/** Two links of one source. The first can't link `a-taken`, and is killed. */
async function withEndedLink(): Promise<LinkedClusters> {
  const pair = await LinkedClusters.start()
  for (const topic of ['a', 'a-taken', 'b']) await pair.source.create(topic)
  await pair.destination.create('a-taken')
  const { host } = pair.link(only('a'))
  pair.link(only('b'))
  await pair.source.pass(4_000)
  host.kill()
  await pair.source.pass(40_000)
  return pair
}

test("an ended link's problems stay until another link has taken over its topics", async () => {
  const pair = await withEndedLink()
  assert.deepEqual(await pair.problems(), ['error topic a-taken'])
  pair.link({ selection: 'narrower', includesTopic: (name) => name === 'a' })
  await pair.source.pass(15_000)
  assert.deepEqual(await pair.problems(), [])
})

test('a complete link stays complete beside another link of its source', async () => {
  const pair = await withEndedLink()
  await pair.settle(failover(pair.process(only('a'))))
  await pair.source.create('a-stray')
  await pair.source.pass(15_000)
  const { run } = pair.link(only('a'))
  await pair.source.pass(3_000)
  assert.deepEqual(
    [run.progress.isComplete, await pair.stateOf('a-stray'), await pair.problems()],
    [true, undefined, []],
  )
})

test('an added partition reports its deleted first records, and that a rollback has removed it again', async () => {
  const pair = await LinkedClusters.start()
  const { source, from, settle } = pair
  const added = { topic: 'a', partition: 1 }
  await source.create('a')
  await pair.linkFor(2_000)
  const revert = snapshotDisk(source, 1)
  await settle(increasePartitionCount(from, 'a', 2))
  for (const value of ['x', 'y', 'z']) await settle(writeBatch(from, added, [value]))
  await settle(deleteRecordsBefore(from, [{ ...added, offset: 2 }]))
  await pair.linkFor(3_000)
  assert.equal((await pair.stateOf('a')).partitions.get(1)?.missed, 2)
  revert()
  declareRollback(source, 1)
  await source.boot(1)
  await pair.linkFor(4_000)
  assert.match(
    (await pair.stateOf('a')).partitions.get(1)!.stopped!,
    /^waiting: the source no longer has this partition/,
  )
})
