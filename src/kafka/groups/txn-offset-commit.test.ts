import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { txnOffsetCommit } from '#foundation/protocol/messages/txn-offset-commit.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import type { AddPartitionToTxnResult } from '#log/replicated-log/transaction-ports.ts'
import { ConsumerRig } from './testing/consumer-rig.ts'
import { commitTransactionalOffsets, type OffsetsTransactionPort } from './txn-offset-commit.ts'

const JOINED: AddPartitionToTxnResult = { kind: 'joined', position: { coordinatorEpoch: 1, offset: 0 } }

async function open(configs: Record<string, string> = {}) {
  const rig = await ConsumerRig.open({ configs })
  const { log } = rig
  const port: OffsetsTransactionPort = {
    join: () => Promise.resolve(JOINED),
    appenderOf: () => ({
      beginJoin: (producer) => ({ ...producer, leaderEpoch: asLeaderEpoch(1), logEndOffset: log.logEnd.offset }),
      appendForCoordinator: (batch, options) => log.append(batch, options),
    }),
  }
  const commit = async (
    producerId: number,
    committedOffset: number,
    input: Partial<RequestInputOf<typeof txnOffsetCommit>> = {},
    version = 5,
  ): Promise<string> => {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: null }]
    const topics = [{ name: 't', topicId: rig.idOf('t'), partitions }]
    const request = { transactionalId: 'x', groupId: 'g', producerId, producerEpoch: 0, topics, ...input }
    const response = await rig.call(txnOffsetCommit, version, request, (decoded, context) =>
      commitTransactionalOffsets(rig.coordinator.route('g').coordinatorPartition!, decoded, context, port),
    )
    return errorName(response.topics[0]!.partitions[0]!.errorCode)
  }
  const end = async (producerId: number, committed: boolean): Promise<void> => {
    log.append(buildMarker({ producerId, producerEpoch: 0, committed, coordinatorEpoch: 1 }, 0))
    await rig.time.settle()
  }
  const stable = async (): Promise<number | string> => {
    const { groups } = await rig.fetch({ groups: [{ groupId: 'g', topics: null }], requireStable: true })
    const { errorCode = 0, committedOffset = -1 } = groups[0]!.topics[0]?.partitions[0] ?? {}
    return errorCode === 0 ? committedOffset : errorName(errorCode)
  }
  return { rig, port, commit, end, stable }
}

test('an offset is unstable from its append until its marker, and takes effect only on commit', async () => {
  const { rig, commit, end, stable } = await open()
  rig.log.autoCommit = false
  const appended = commit(1, 10)
  await rig.time.settle()
  assert.equal(await stable(), 'UNSTABLE_OFFSET_COMMIT')
  rig.log.autoCommit = true
  rig.log.commit()
  assert.equal(await appended, 'NONE')
  await rig.failOver()
  assert.deepEqual([await stable(), await rig.fetchOne()], ['UNSTABLE_OFFSET_COMMIT', -1])
  await end(1, true)
  assert.equal(await commit(1, 20, {}, 6), 'NONE')
  await end(1, false)
  await end(1, true)
  assert.equal(await stable(), 10)
  const replayed = await ConsumerRig.open({ logs: [rig.log] })
  assert.equal(await replayed.fetchOne(), 10)
})

test('an unknown partition begins no transaction, and keeps its error when the transaction is refused', async () => {
  const { port, commit } = await open()
  let joins = 0
  port.join = () => {
    joins++
    return Promise.resolve({ kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE })
  }
  const commitTo = (...indexes: number[]) => {
    const partitions = indexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: 1,
      committedMetadata: null,
    }))
    return commit(1, 1, { topics: [{ name: 't', partitions }] })
  }
  assert.deepEqual([await commitTo(999, -1), joins], ['UNKNOWN_TOPIC_OR_PARTITION', 0])
  assert.equal(await commitTo(999, 0), 'UNKNOWN_TOPIC_OR_PARTITION')
  assert.equal(await commitTo(0, 999), 'TRANSACTION_ABORTABLE')
})

test('the later record wins, not the later marker', async () => {
  const { rig, commit, end, stable } = await open()
  await commit(1, 10)
  await commit(2, 20)
  await end(2, true)
  await end(1, true)
  assert.equal(await stable(), 20)
  await commit(1, 30)
  await commit(2, 40)
  await end(1, true)
  assert.equal(await stable(), 'UNSTABLE_OFFSET_COMMIT')
  await end(2, false)
  assert.equal(await stable(), 30)
  await commit(1, 50)
  await rig.commitOne(60)
  await end(1, true)
  assert.equal(await stable(), 60)
})

test('deleting an offset, its group or its topic deletes the pending offset too', async () => {
  for (const remove of [
    (rig: ConsumerRig) => rig.deleteOffsets({ t: [0] }),
    (rig: ConsumerRig) => rig.delete('g'),
    (rig: ConsumerRig) => Promise.resolve(rig.deleteTopic('t')),
  ]) {
    const { rig, commit, end, stable } = await open()
    await commit(1, 10)
    await remove(rig)
    await end(1, true)
    assert.equal(await stable(), -1)
  }
})

test('a pending offset keeps its key and its group from expiring', async () => {
  const { rig, commit, end, stable } = await open({ 'offsets.retention.minutes': '1' })
  await rig.commitOne(5)
  await commit(1, 10)
  await rig.time.advance(1_300_000)
  await end(1, false)
  assert.equal(await stable(), 5)
  await rig.time.advance(600_000)
  assert.deepEqual([await stable(), (await rig.list()).groups], [-1, []])
})

test('a classic group accepts transactional commits without a member id, and during CompletingRebalance', async () => {
  const { rig, commit } = await open()
  const { memberId } = (await rig.form(rig.joinWithNewId()))[0]!
  assert.equal(await commit(1, 1, {}, 0), 'NONE')
  assert.equal(await commit(1, 1, { memberId, generationIdOrMemberEpoch: 1 }), 'NONE')
  assert.equal(await commit(1, 1, { memberId, generationIdOrMemberEpoch: 0 }), 'ILLEGAL_GENERATION')
})

test('the member is validated after the partition joins the transaction, with error codes for its version', async () => {
  const { rig, port, commit, stable } = await open()
  const claim = { memberId: 'a', generationIdOrMemberEpoch: 2 }
  assert.deepEqual(
    [await commit(1, 1, claim), await commit(1, 1, claim, 6)],
    ['ILLEGAL_GENERATION', 'GROUP_ID_NOT_FOUND'],
  )
  const a = rig.member('a')
  await a.beat()
  port.join = async () => {
    await a.beat({ subscribedTopicNames: ['u'] })
    await a.beat({ subscribedTopicNames: ['u'] })
    return JOINED
  }
  assert.deepEqual(
    [await commit(1, 1, claim), await commit(1, 1, claim, 6)],
    ['ILLEGAL_GENERATION', 'STALE_MEMBER_EPOCH'],
  )
  const verified: boolean[] = []
  port.join = ({ verifyOnly }) => {
    verified.push(verifyOnly)
    return Promise.resolve({ kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE })
  }
  const errors = await Promise.all([3, 4, 5].map((version) => commit(1, 1, {}, version)))
  assert.deepEqual(errors, ['INVALID_TXN_STATE', 'TRANSACTION_ABORTABLE', 'TRANSACTION_ABORTABLE'])
  assert.deepEqual([verified, await stable()], [[true, true, false], -1])
})
