// Finds the ACL that refused a consumer. Fetch and Metadata responses have no error message. DescribeProducers has
// one, needs the same Read ACL and changes nothing, so the command asks with that request.

import { isRequestFailure, KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeProducers } from '#foundation/protocol/messages/describe-producers.ts'

/** No topic has this partition, so a readable topic returns no producers. */
const NO_PARTITION = -1

/** Adds the broker's explanation to a refusal of one of `topics`. Returns any other error unchanged. */
export async function withDenyingAcl(cluster: Cluster, topics: readonly string[], error: unknown): Promise<unknown> {
  if (!(error instanceof KafkaError) || error.error !== 'TOPIC_AUTHORIZATION_FAILED') return error
  try {
    const connection = await cluster.anyConnection()
    const response = await connection.request(describeProducers, () => ({
      topics: topics.map((name) => ({ name, partitionIndexes: [NO_PARTITION] })),
    }))
    for (const { name, partitions } of response.topics) {
      const explained = partitions.find(
        ({ errorCode, errorMessage }) => errorCode === error.code && errorMessage?.includes('ACL'),
      )
      if (explained !== undefined) return new KafkaError(error.code, name, explained.errorMessage)
    }
  } catch (failure) {
    // The refusal is what the user must see, also if the broker is gone or lacks this request.
    if (!isRequestFailure(failure)) throw failure
  }
  return error
}
