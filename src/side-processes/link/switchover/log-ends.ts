// Asks the destination's leaders for their log end offsets while a cluster link's topics are promoted. The request is
// an empty WriteLinked. It carries the topic's current generation, and so fences earlier link processes at the leader.
// It can also seal the log.

import { messageOfError } from '#foundation/base/error-text.ts'
import {
  initialPartitionLink,
  LinkPhase,
  LOG_END_QUERY_SENTINEL,
  type PartitionLink,
} from '#foundation/base/features/topic-link.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey, groupByLeader } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { ErrorCode, errorName, isRetriable } from '#foundation/protocol/error-codes.ts'
import { writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import type { PendingCommit } from '../cut/commit-gate.ts'
import { isExpectedLinkError, type LinkedTopic } from '../link-types.ts'

/** Log end offsets by `clientPartitionKey`. */
export type LogEnds = Map<string, number>

/** The open transactions that sealing commits, by `clientPartitionKey`. It aborts all others. */
export type SealPlan = ReadonlyMap<string, readonly PendingCommit[]>

export function partitionsOf({ partitionCount, partitions }: LinkedTopic): PartitionLink[] {
  return Array.from({ length: partitionCount }, (_, index) => partitions.get(index) ?? initialPartitionLink(index))
}

/** With `seal`, the leaders seal their logs first. `failures` has the topics that lack a log end, with the reasons. */
export async function queryLogEnds(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  seal?: SealPlan,
): Promise<{ ends: LogEnds; failures: Map<string, string> }> {
  const ends: LogEnds = new Map()
  const errors = new Map<string, number>()
  const failure = await findLogEnds(destination, topics, seal, { ends, errors }).catch((error: unknown) => {
    if (!isExpectedLinkError(error)) throw error
    return error
  })
  const failures = new Map<string, string>()
  for (const topic of topics) {
    const reasons = partitionsOf(topic).flatMap(({ index }) => {
      const key = clientPartitionKey({ topic: topic.name, partition: index })
      const code = errors.get(key)
      return ends.has(key)
        ? []
        : `partition ${index}: ${code === undefined ? messageOfError(failure) : errorName(code)}`
    })
    if (reasons.length > 0) failures.set(topic.name, reasons.join('; '))
  }
  return { ends, failures }
}

/**
 * Fills `ends` with the log end offsets that it can get, and `errors` with the last error code of the other partitions.
 */
function findLogEnds(
  destination: Cluster,
  topics: readonly LinkedTopic[],
  seal: SealPlan | undefined,
  { ends, errors }: { readonly ends: LogEnds; readonly errors: Map<string, number> },
): Promise<void> {
  // A write at the sentinel offset only queries the log end, and does not seal the log.
  const at = seal === undefined ? LOG_END_QUERY_SENTINEL : 0
  const all = topics.flatMap((link) =>
    partitionsOf(link).map(({ index: partition, end }) => {
      const { name: topic, topicId, generation, phase } = link
      const commits = seal?.get(clientPartitionKey({ topic, partition })) ?? []
      return { topic, topicId, generation, phase, partition, end, at, logStart: 0, records: null, commits }
    }),
  )
  const unanswered = () => all.filter((partition) => !ends.has(clientPartitionKey(partition)))
  return retryKafkaRequest(destination, { timeoutMs: destination.requestTimeoutMs }, async (progressed) => {
    const known = ends.size
    await destination.refresh([...new Set(unanswered().map(({ topic }) => topic))])
    const led = unanswered().filter(({ topic, partition }) => destination.leaderOf(topic, partition) !== undefined)
    for (const partition of unanswered()) errors.set(clientPartitionKey(partition), ErrorCode.LEADER_NOT_AVAILABLE)
    for (const partition of led) errors.delete(clientPartitionKey(partition))
    const requests = Array.from(await groupByLeader(destination, led), async ([node, writes]) => {
      const connection = await destination.connectionTo(node)
      const { results } = await connection.request(writeLinkedApi, () => ({ writes }))
      for (const [i, result] of results.entries()) {
        const write = writes[i]!
        if (result.errorCode === ErrorCode.NONE) ends.set(clientPartitionKey(write), result.end)
        // Being fenced during a promotion means that another command has finished it, so use the stored end offset.
        else if (result.errorCode === ErrorCode.FENCED_STATE_EPOCH && write.phase !== LinkPhase.linked)
          ends.set(clientPartitionKey(write), write.end)
        else errors.set(clientPartitionKey(write), result.errorCode)
      }
    })
    await Promise.allSettled(requests)
    if (ends.size > known) progressed()
    await Promise.all(requests)
    // Prefer a retriable error, so that one partition's permanent error does not end the wait for another's election.
    const codes = unanswered().map(
      (partition) => errors.get(clientPartitionKey(partition)) ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    )
    const code = codes.find((code) => isRetriable(code)) ?? codes[0]
    if (code !== undefined) throw new KafkaError(code, 'log ends of linked partitions')
  })
}
