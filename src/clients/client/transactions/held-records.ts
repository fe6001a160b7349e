// Finds out whether an open transaction holds back records that are not its own. It reads only batch headers.

import {
  completeBatchSizeAt,
  baseOffsetAt,
  isControlAt,
  isTransactionalAt,
  nextOffsetAt,
} from '#foundation/records/batch-header.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { CONSUMER_DEFAULTS } from '../consumer/consumer-options.ts'
import { fetchBatches } from '../consumer/fetch-request.ts'
import { clientPartitionKey, groupByLeader, type TopicPartition } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'

/** A larger transaction is assumed to hold records back. */
const FETCHES_MAX = 64

/**
 * Whether a committed record may lie between the last stable offset `from` and the high watermark `to`. Throws
 * KafkaError, RequestError.
 */
export async function holdsBackCommittedRecords(
  cluster: Cluster,
  partition: TopicPartition,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<boolean> {
  let offset = from
  for (let fetches = 0; offset < to && fetches < FETCHES_MAX; fetches++) {
    const bytes = await batchesFrom(cluster, partition, offset)
    for (let at = 0, size; (size = completeBatchSizeAt(bytes, at)) !== undefined; at += size) {
      if (baseOffsetAt(bytes, at) >= to) return false
      // A marker has ended some transaction, whose records may follow the open one's.
      if (!isTransactionalAt(bytes, at) || isControlAt(bytes, at)) return true
      offset = nextOffsetAt(bytes, at)
    }
  }
  return offset < to
}

function batchesFrom(cluster: Cluster, { topic, partition }: TopicPartition, offset: number): Promise<Uint8Array> {
  const wanted = [{ topic, partition, offset, leaderEpoch: -1 }]
  const options = { ...CONSUMER_DEFAULTS, isolation: 'read_uncommitted', fetchWaitMs: 0 } as const
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const [node] = (await groupByLeader(cluster, wanted)).keys()
    const fetched = (await fetchBatches(cluster, { node: node!, lane: 'main' }, wanted, options)).get(
      clientPartitionKey(wanted[0]!),
    )
    const { errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER, bytes = new Uint8Array(0) } = fetched ?? {}
    if (errorCode !== ErrorCode.NONE) await cluster.refresh([topic])
    throwIfError(errorCode, `${topic}-${partition}`)
    return bytes
  })
}
