// A share group that has moved to a link's destination before the promotion. Its state in the source, such as a failure history alone,
// must neither hold up the promotion nor replace the group's progress (decision 0178).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { findShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { promote } from '#side-processes/link/promotion.ts'
import { LinkedClusters, linkOptions, writeBatch } from '#node/server/testing/linked.ts'

const PLACE = { topic: 'q', partition: 0 }

/** The group has finished the last of `earlier` in the source. Its member in the destination holds the others, and `values`. */
async function moveGroup(values: string[], earlier = ['first']) {
  const config = { 'share.coordinator.state.topic.num.partitions': '1' }
  const pair = await LinkedClusters.start({ config }, { config })
  const join = async (client: Cluster, count: number) => {
    const member = new ShareConsumer(client, { groupId: 'g', topics: ['q'] })
    const records: ShareConsumerRecord[] = []
    do records.push(...(await pair.settle(member.poll(5000))))
    while (records.length < count)
    return { member, records }
  }
  await pair.source.create('q')
  await pair.settle(writeBatch(pair.from, PLACE, earlier))
  await pair.settle(resetShareOffsets(pair.from, 'g', [{ ...PLACE, offset: 0 }]))
  const { member, records } = await join(pair.from, earlier.length)
  await pair.settle(member.acknowledge(records.at(-1)!, 'accept').then(() => member.close()))
  for (const value of values) await pair.settle(writeBatch(pair.from, PLACE, [value]))
  await pair.linkFor(15_000)
  return { pair, ...(await join(pair.to, earlier.length - 1 + values.length)) }
}

function promoteLink(pair: LinkedClusters) {
  const env = pair.source.simulation.host('operator').boot()
  const clientOf = (host: string) => new Cluster(env, { bootstrap: [{ host, port: 9092 }] })
  return pair.settle(promote(linkOptions(env, clientOf('source-1'), clientOf('destination-1'))))
}

test('a promotion counts a group as copied that has moved with all its progress', async () => {
  const { pair, member } = await moveGroup([])
  const { groups, skippedGroups } = await promoteLink(pair)
  assert.deepEqual([groups, [...skippedGroups]], [1, []])
  await pair.settle(member.close())
})

test('a promotion keeps what a moved group has finished above its start offset', async () => {
  const { pair, member, records } = await moveGroup(['unfinished', 'finished'])
  await pair.settle(member.acknowledge(records[1]!, 'accept').then(() => member.close()))
  await promoteLink(pair)
  assert.partialDeepStrictEqual(await pair.settle(findShareOffsets(pair.to, 'g')), [{ startOffset: 1, lag: 1 }])
})

test('a promotion keeps it also if the group had finished records out of order', async () => {
  const { pair, member, records } = await moveGroup(['finished here'], ['unfinished', 'finished there'])
  const finished = records.find(({ offset }) => offset === 2)!
  await pair.settle(member.acknowledge(finished, 'accept').then(() => member.close()))
  const { skippedGroups } = await promoteLink(pair)
  assert.partialDeepStrictEqual(await pair.settle(findShareOffsets(pair.to, 'g')), [{ startOffset: 0, lag: 1 }])
  assert.match(skippedGroups.get('g')!, /has read further/)
})
