// A source without topic ids that no longer has the batch by which the link recognizes a topic. `cases.suite.ts` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { UnconfirmedTopics } from '#side-processes/link/copy/unconfirmed-topics.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { promote } from '#side-processes/link/promotion.ts'
import { LinkedClusters, writeBatch } from '#node/server/testing/linked.ts'
import { hideTopicIds } from './pair.ts'

const A = { topic: 'a', partition: 0 }

async function copied() {
  const pair = await LinkedClusters.start()
  const process = () => {
    const options = pair.process()
    hideTopicIds(options.source)
    return options
  }
  /** Runs a link, kills it, and returns its problems with topics. */
  const link = async (meanwhile?: () => Promise<unknown>): Promise<string[]> => {
    const options = process()
    void new RunningClusterLink(options).run()
    await pair.source.pass(4_000)
    await meanwhile?.()
    await pair.source.pass(8_000)
    const problems = await pair.problems()
    options.host.kill()
    return problems.filter((problem) => problem.includes(' topic'))
  }
  const trim = (offset: number) => pair.settle(deleteRecordsBefore(pair.from, [{ ...A, offset }]))
  const recreate = async (): Promise<void> => {
    await pair.settle(deleteTopic(pair.from, 'a'))
    await pair.source.create('a')
    for (let i = 0; i < 5; i++) await pair.settle(writeBatch(pair.from, A, ['new']))
    await trim(1)
  }
  await pair.source.create('a')
  await pair.settle(writeBatch(pair.from, A, ['old', 'old', 'old']))
  assert.deepEqual(await link(), [])
  return { pair, process, link, trim, recreate }
}

test('a re-created topic that has deleted the copied offset has a warning until it is copied again', async (t) => {
  const { pair, link, recreate } = await copied()
  await recreate()
  // The first process dies before it reaches the state topic.
  const sync = t.mock.method(UnconfirmedTopics.prototype, 'sync', () => Promise.resolve())
  assert.deepEqual(await link(), ['warning topic a'])
  sync.mock.restore()
  assert.deepEqual(await link(), ['warning topic a'])
  await pair.settle(writeBatch(pair.from, A, ['newer']))
  await link()
  assert.equal((await pair.stateOf('a')).partitions.get(0)!.anchor!.offset, 5)
  assert.deepEqual(await link(), ['warning topic a'])
  await pair.settle(deleteTopic(pair.to, 'a'))
  assert.deepEqual(await link(), [])
})

test('a promotion without a running link gives that warning too', async () => {
  const { pair, process, recreate } = await copied()
  await recreate()
  assert.match((await pair.settle(promote(process()))).problems[0]!.message, /may have been re-created/)
})

test('a topic whose records expire while the link follows it has no warning', async () => {
  const { link, trim } = await copied()
  assert.deepEqual([await link(() => trim(3)), await link()], [[], []])
})
