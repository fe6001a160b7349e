// Tests the limits on what a client can cost a node by opening sessions, or by fetching partitions that don't exist or have no share state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import { SharePartition } from '../delivery/share-partition.ts'
import type { ShareCluster, ShareSourceReplica } from '../ports.ts'
import { ShareSession, ShareSessions } from './share-sessions.ts'
import type { SharePartitionContext } from '../delivery/share-partition-types.ts'

const range = (topicId: string, from: number, length: number): ShareTopicPartition[] =>
  Array.from({ length }, (_, i) => ({ topicId, partition: from + i }))

test('a session may add only a few partitions that do not exist', () => {
  const topics = new Map([['jobs', { partitionCount: 300 }]])
  const cluster = {
    brokerConfigs: () => resolveBrokerConfigs({ staticBroker: new Map() }),
    topicById: (topicId: string) => topics.get(topicId),
  } as unknown as ShareCluster
  const sessions = new ShareSessions(cluster, {} as BoundLog)
  const accepts = (epoch: number, added: ShareTopicPartition[], forgotten: ShareTopicPartition[] = []) =>
    sessions.begin({
      groupId: 'g',
      memberId: 'm',
      principal: 'User:ANONYMOUS',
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

/** `open` returns the name of the config that rejected the session, if any. */
function limitedSessions(texts: Readonly<Record<string, string>>) {
  const configs = resolveBrokerConfigs({ staticBroker: new Map(Object.entries(texts)) })
  const cluster = {
    brokerConfigs: () => configs,
    topicById: () => ({ partitionCount: 100 }),
  } as unknown as ShareCluster
  const sessions = new ShareSessions(cluster, { refused: () => undefined } as unknown as BoundLog)
  const open = (user: string, memberId: string, partitions = 1, epoch = 0): string | undefined => {
    const result = sessions.begin({
      groupId: 'g',
      memberId,
      principal: `User:${user}`,
      epoch,
      added: range('jobs', 0, partitions),
      forgotten: [],
      onConnectionClosed: () => () => undefined,
    })
    if (result instanceof ShareSession) return undefined
    assert.equal(result.errorCode, ErrorCode.SHARE_SESSION_LIMIT_REACHED)
    return /\((.*)\)/.exec(result.errorMessage ?? '')?.[1]
  }
  return { sessions, open }
}

test('one principal cannot use up all share sessions', async () => {
  const OWN = 'chronik.share.sessions.per.principal.max'
  const { sessions, open } = limitedSessions({ 'group.share.max.share.sessions': '4' })
  const openFour = (user: string, opener = open) => ['a', 'b', 'c', 'd'].map((id) => opener(user, id))
  assert.deepEqual(openFour('greedy'), [undefined, undefined, undefined, OWN])
  assert.equal(open('greedy', 'a'), undefined, 'a session that is opened again counts once')
  assert.deepEqual([open('other', 'x'), open('other', 'y')], [undefined, 'group.share.max.share.sessions'])
  assert.equal(open('greedy', 'x'), OWN, "taking over another's session counts")
  await sessions.close(sessions.get({ groupId: 'g', memberId: 'a' })!)
  assert.equal(open('greedy', 'd'), undefined)

  const unauthenticated = limitedSessions({ 'group.share.max.share.sessions': '4' })
  assert.deepEqual(openFour('ANONYMOUS', unauthenticated.open), Array(4).fill(undefined))
  const explicit = limitedSessions({ [OWN]: '1' })
  assert.deepEqual(openFour('ANONYMOUS', explicit.open), [undefined, OWN, OWN, OWN])
})

test('one principal cannot use up all session partitions', () => {
  const OWN = 'chronik.share.session.partitions.per.principal.max'
  const { open } = limitedSessions({ 'chronik.share.session.partitions.max': '8' })
  assert.deepEqual([open('greedy', 'a', 7), open('greedy', 'a', 5)], [OWN, undefined])
  assert.deepEqual([open('greedy', 'a', 7, 1), open('greedy', 'a', 6, 1)], [OWN, undefined])
  assert.deepEqual([open('other', 'x', 3), open('other', 'x', 2)], ['chronik.share.session.partitions.max', undefined])
})

test('a share partition without state backs off from polling the coordinator', async () => {
  let errorCode: ErrorCode = ErrorCode.GROUP_ID_NOT_FOUND
  const time = new FakeClock()
  const context = {
    env: time,
    client: { send: async () => ({ errorCode, states: [] }) },
  } as unknown as SharePartitionContext
  const source = { watch: () => () => undefined, eraStarts: [] } as unknown as ShareSourceReplica
  const id = { groupId: 'g', topicId: 'jobs', partition: 0 }
  new SharePartition(id, source, 1, context).addWaiter({ wake: () => undefined })
  const delays: number[] = []
  while (delays.length < 8) {
    await time.settle()
    if (delays.length === 6) errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE
    delays.push(time.fireNext())
  }
  assert.deepEqual(delays, [200, 400, 800, 1600, 3200, 5000, 5000, 200])
})
