import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../protocol/error-codes.ts'
import { ProducerIds } from './producer-ids.ts'

test('without a controller, producers get only an error that they retry', async () => {
  const allocateProducerIds = () =>
    Promise.resolve({ errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null, first: -1, count: 0 })
  // COORDINATOR_NOT_AVAILABLE and NOT_COORDINATOR make the Java producer look up the coordinator of a null transactional id.
  assert.deepEqual(
    await new ProducerIds({ allocateProducerIds, image: { clusterId: 'a', nextProducerId: 0 } }).next(),
    { kind: 'failed', error: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS },
  )
})
