// Test support: helpers that send requests to a partition and unpack the results.

import assert from 'node:assert/strict'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { commitErrorCode } from '../errors.ts'
import type { PartitionFetchResult, FetchRequest } from '../fetch.ts'
import type { Partition } from '../partition.ts'
import { onProduceCommitOutcome, type ProduceAccepted } from '../produce.ts'
import { acksAllProduceRequest } from './fixture.ts'

export const idempotentProducerFields = (baseSequence: number, producerEpoch = 0) => ({
  producer: { producerId: 5, producerEpoch, baseSequence },
})

export function expectAccepted(
  partition: Partition,
  bytes: Uint8Array,
): ProduceAccepted & { readonly baseOffset: Offset; readonly completed: Promise<ErrorCode> } {
  const result = partition.produce(acksAllProduceRequest(bytes))
  assert.ok(result.kind === 'accepted', `refused: ${JSON.stringify(result)}`)
  const { baseOffset } = result
  assert.ok(baseOffset !== undefined, 'its original is no longer remembered')
  return { ...result, baseOffset, completed: awaitCommitErrorCode(partition, result) }
}

export function awaitCommitErrorCode(partition: Partition, accepted: ProduceAccepted): Promise<ErrorCode> {
  return new Promise((settle) => {
    onProduceCommitOutcome(partition.log, accepted, (outcome) => settle(commitErrorCode(outcome)))
  })
}

export function produceExpectingError(partition: Partition, bytes: Uint8Array | null, changes = {}): number {
  const result = partition.produce({ ...acksAllProduceRequest(bytes), ...changes })
  assert.ok(result.kind === 'refused', 'it was accepted')
  return result.error
}

export const fetchRequestAt = (fetchOffset: number, changes: Partial<FetchRequest> = {}): FetchRequest => ({
  fetchOffset: asOffset(fetchOffset),
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
  maxBytes: 1_000_000,
  minOneBatch: true,
  ...changes,
})

export async function fetchedRecordValues(
  answer: PartitionFetchResult | Promise<PartitionFetchResult>,
): Promise<string[]> {
  const { error, records } = await answer
  assert.equal(error, ErrorCode.NONE)
  const out: string[] = []
  for (const chunk of records?.chunks ?? []) {
    for (const place of header.batchPositionsIn(chunk)) {
      for (const { offset, value } of recordsOf(chunk, place)) {
        out.push(`${offset}:${Buffer.from(value ?? []).toString()}`)
      }
    }
  }
  return out
}

export const errorOf = async (answer: PartitionFetchResult | Promise<PartitionFetchResult>): Promise<number> =>
  (await answer).error
