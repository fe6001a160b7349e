// Waits for a config change to reach a topic's leaders, which act on their own copies of the metadata.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { groupByLeader } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { type ConfigEntry, describeConfigAt } from './configs.ts'

/** `isStale` gets each config in `names`, also one that the leader has not set yet. Throws KafkaError, RequestError. */
export async function untilLeadersAgree(
  cluster: Cluster,
  topic: string,
  resource: { readonly type: 'topic' | 'group'; readonly name: string },
  names: readonly string[],
  isStale: (entry: ConfigEntry) => boolean,
): Promise<void> {
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    await cluster.refresh([topic])
    const partitions = cluster.topic(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? []
    for (const [node] of await groupByLeader(cluster, partitions)) {
      const stale = (await describeConfigAt(await cluster.connectionTo(node), resource, names)).find(isStale)
      if (stale === undefined) continue
      const reason = `node ${node.id} has not applied ${stale.name} yet`
      throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, `configs of ${resource.type} ${resource.name}`, reason)
    }
  })
}
