// What a client can cost a node by fetching partitions that do not exist, or for which its group has no state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BoundLog } from '../../env/bound-log.ts'
import type { Timer } from '../../env/env.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { ShareTopicPartition } from '../../protocol/share-state-port.ts'
import { SharePartition, type SharePartitionContext } from '../delivery/share-partition.ts'
import type { ShareCluster, ShareSource } from '../ports.ts'
import { ShareSession, ShareSessions } from './share-sessions.ts'

const range = (topicId: string, from: number, length: number): ShareTopicPartition[] =>
  Array.from({ length }, (_, i) => ({ topicId, partition: from + i }))

test('a session may add only a few partitions that do not exist', () => {
  const topics = new Map([['jobs', { partitionCount: 300 }]])
  const cluster = {
    brokerConfigs: () => ({
      'group.share.max.share.sessions': 9,
      'chronik.share.session.partitions.max': 1000,
    }),
    topicById: (topicId: string) => topics.get(topicId),
  } as unknown as ShareCluster
  const sessions = new ShareSessions(cluster, {} as BoundLog)
  const accepts = (
    epoch: number,
    added: ShareTopicPartition[],
    forgotten: ShareTopicPartition[] = [],
  ) =>
    sessions.begin({
      groupId: 'g',
      memberId: 'm',
      epoch,
      added,
      forgotten,
      onConnectionClosed: () => () => undefined,
    }) instanceof ShareSession
  assert.equal(accepts(0, range('none', 0, 101)), false)
  assert.equal(accepts(0, range('jobs', 0, 400)), true)
  assert.equal(accepts(1, range('jobs', -1, 1)), false)
  assert.equal(accepts(1, range('none', 0, 1), range('jobs', 399, 1)), true)
  topics.delete('jobs')
  assert.equal(accepts(2, range('jobs', 0, 300)), true)
})

test('a share partition without state asks the coordinator less and less often', async () => {
  let errorCode: ErrorCode = ErrorCode.GROUP_ID_NOT_FOUND
  let retry = Promise.withResolvers<[delayMs: number, fire: () => void]>()
  const after = (delayMs: number, fire: () => void): Timer => {
    retry.resolve([delayMs, fire])
    return { cancel: () => undefined }
  }
  const context = {
    env: { clock: { nowMs: () => 0 }, timers: { after } },
    cluster: { groupConfigs: () => ({}) },
    client: { send: async () => ({ errorCode, states: [] }) },
  } as unknown as SharePartitionContext
  const source = { watch: () => () => undefined, eraStarts: [] } as unknown as ShareSource
  const id = { groupId: 'g', topicId: 'jobs', partition: 0 }
  new SharePartition(id, source, 1, context).addWaiter({ wake: () => undefined })
  const delays: number[] = []
  while (delays.length < 8) {
    const [delayMs, fire] = await retry.promise
    retry = Promise.withResolvers()
    if (delays.push(delayMs) === 7) errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE
    fire()
  }
  assert.deepEqual(delays, [200, 400, 800, 1600, 3200, 5000, 5000, 200])
})
