// What the transaction handlers add to the coordinator: version handling, per-topic ACLs and filters.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { accessRig } from '../../testing/access-rig.ts'
import { beginTransaction } from '../../testing/begin-transaction.ts'

test("partitions are added atomically, and a producer's ACLs suffice for the batched form", async (t) => {
  const { rig, client, authorizer } = await accessRig(t)
  await rig.createTopic('more')
  const producer = { transactionalId: 't', ...(await beginTransaction(rig, 't', 'there')) }
  authorizer.may = (_operation, resource, name) => resource !== AclResource.cluster && name !== 'secret'
  const add = async (version: number, names: string[], more: object = {}): Promise<string[]> => {
    const topics = names.map((name) => ({ name, partitions: [0] }))
    const transactions = [{ ...producer, topics, ...more }]
    const { resultsByTransaction } = await client.send(APIS.AddPartitionsToTxn, version, { transactions })
    return resultsByTransaction[0]!.topicResults.map(({ resultsByPartition }) =>
      errorName(resultsByPartition[0]!.partitionErrorCode),
    )
  }
  assert.deepEqual(await add(5, ['more', 'secret', 'nowhere']), [
    'OPERATION_NOT_ATTEMPTED',
    'TOPIC_AUTHORIZATION_FAILED',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ])
  assert.deepEqual(await add(5, ['__transaction_state']), ['TOPIC_AUTHORIZATION_FAILED'])
  const verify = { verifyOnly: true }
  assert.deepEqual(await add(5, ['there', 'more'], verify), ['NONE', 'TRANSACTION_ABORTABLE'])
  assert.deepEqual(await add(4, ['more'], verify), ['INVALID_TXN_STATE'])
  assert.deepEqual([await add(5, ['more']), await add(5, ['more'], verify)], [['NONE'], ['NONE']])

  const transactions = Array.from({ length: 101 }, () => ({ ...producer, topics: [] }))
  const tooMany = await client.send(APIS.AddPartitionsToTxn, 5, { transactions })
  assert.equal(tooMany.errorCode, ErrorCode.INVALID_REQUEST)

  authorizer.may = (_operation, _resource, name) => name !== 'more'
  const { transactionStates } = await client.send(APIS.DescribeTransactions, 0, { transactionalIds: ['t'] })
  assert.deepEqual(transactionStates[0]?.topics, [{ topic: 'there', partitions: [0] }])
})

test('a fenced producer gets the error that its version knows', async (t) => {
  const { rig, client } = await accessRig(t)
  const zombie = { transactionalId: 't', ...(await beginTransaction(rig, 't', 'there')) }
  const init = { transactionalId: 't', transactionTimeoutMs: 1_000 }
  assert.equal((await client.send(APIS.InitProducerId, 0, init)).producerEpoch, 2)
  const responses = [
    await client.send(APIS.EndTxn, 1, { ...zombie, committed: true }),
    await client.send(APIS.InitProducerId, 3, { ...init, ...zombie }),
    await client.send(APIS.EndTxn, 2, { ...zombie, committed: true }),
    await client.send(APIS.InitProducerId, 4, { ...init, ...zombie }),
  ]
  const { INVALID_PRODUCER_EPOCH: OLD, PRODUCER_FENCED: NEW } = ErrorCode
  assert.deepEqual(
    responses.map(({ errorCode }) => errorCode),
    [OLD, OLD, NEW, NEW],
  )
})

test('an EndTxn from an older connection closes it; a client cannot write a commit marker', async (t) => {
  const { rig, client: older } = await accessRig(t)
  const producer = { transactionalId: 't', ...(await beginTransaction(rig, 't', 'there')) }
  await older.send(APIS.DescribeTransactions, 0, { transactionalIds: [] })
  const newer = await rig.connect()
  const topics = [{ name: 'there', partitions: [0] }]
  await newer.send(APIS.AddPartitionsToTxn, 4, { transactions: [{ ...producer, topics }] })
  await assert.rejects(older.send(APIS.EndTxn, 3, { ...producer, committed: true }), /closed/)
  const mark = async (transactionResult: boolean) => {
    const inThere = [{ name: 'there', partitionIndexes: [0] }]
    const markers = [{ ...producer, transactionResult, coordinatorEpoch: 0, topics: inThere }]
    const response = await newer.send(APIS.WriteTxnMarkers, 1, { markers })
    return errorName(response.markers[0]!.topics[0]!.partitions[0]!.errorCode)
  }
  assert.deepEqual([await mark(true), await mark(false)], ['INVALID_REQUEST', 'NONE'])
})

test('transactions are listed by pattern, duration and ACL', async (t) => {
  const { rig, client, authorizer } = await accessRig(t)
  for (const id of ['app-1', 'app-2', 'my-app-3']) await beginTransaction(rig, id, 'there')
  authorizer.may = (_operation, _resource, name) => name !== 'app-2'
  const list = async (filters: object) => {
    const request = { stateFilters: [], producerIdFilters: [], ...filters }
    const { errorCode, transactionStates } = await client.send(APIS.ListTransactions, 2, request)
    return errorCode ? errorName(errorCode) : transactionStates.map((one) => one.transactionalId)
  }
  assert.deepEqual(await list({ transactionalIdPattern: 'app-.' }), ['app-1'])
  assert.deepEqual(await list({ durationFilter: 3_600_000 }), [])
  assert.equal(await list({ transactionalIdPattern: '(' }), 'INVALID_REGULAR_EXPRESSION')
  // Large patterns are rejected, because matching costs the pattern's size (with repetitions expanded) times the id's length.
  const tooLarge = 'INVALID_REGULAR_EXPRESSION'
  assert.equal(await list({ transactionalIdPattern: 'a{1000}'.repeat(9) }), tooLarge)
  assert.deepEqual(await list({ transactionalIdPattern: 'a{1000}' }), [])
  await beginTransaction(rig, 'x'.repeat(30_000), 'there')
  assert.equal(await list({ transactionalIdPattern: 'a{1000}' }), tooLarge)
  assert.deepEqual(await list({ transactionalIdPattern: 'app-.*' }), ['app-1'])
})

test('many transactional ids are described over several event loop turns', async (t) => {
  const { client, authorizer } = await accessRig(t)
  let asked = 0
  let askedInFirstTurn = 0
  authorizer.may = () => {
    if (asked++ === 0) setImmediate(() => (askedInFirstTurn = asked))
    return true
  }
  const transactionalIds = Array.from({ length: 500 }, (_, i) => `id-${i}`)
  const response = await client.send(APIS.DescribeTransactions, 0, { transactionalIds })
  assert.deepEqual(
    response.transactionStates.map((one) => one.transactionalId),
    transactionalIds,
  )
  assert.ok(askedInFirstTurn > 0 && askedInFirstTurn < 500, `${askedInFirstTurn} in one turn`)
})
