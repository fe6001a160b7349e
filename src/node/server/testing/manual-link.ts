// Test support: appends batches to a one-partition linked topic directly, without a source cluster.

import assert from 'node:assert/strict'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { groupByLeader } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { alterLinks, describeLinks } from '#side-processes/link/link-state.ts'
import type { LinkedTopic } from '#side-processes/link/link-types.ts'
import { makeLinkedTopicsWritable } from '#side-processes/link/switchover/release.ts'
import { LinkAction, writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import { batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { BatchWriteBuilder } from '#side-processes/restore/batch-write-builder.ts'

export class LinkedTopicTestWriter {
  readonly #client: Cluster
  readonly #topic: LinkedTopic
  #end = 0

  private constructor(client: Cluster, topic: LinkedTopic) {
    this.#client = client
    this.#topic = topic
  }

  /** Creates the linked topic and takes its lease. The cluster must have no other linked topic. */
  static async create(
    client: Cluster,
    name: string,
    replicationFactor: number,
    configs: Readonly<Record<string, string>> = {},
  ): Promise<LinkedTopicTestWriter> {
    const created = await alterLinks(client, [
      {
        action: LinkAction.create,
        name,
        sourceClusterId: 'source',
        partitionCount: 1,
        replicationFactor,
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      },
    ])
    assert.deepEqual([...created.values()], [])
    const { topicId, generation } = (await describeLinks(client))[0]!
    const claim = { action: LinkAction.claim, name, topicId, generation, leaseMs: 1_000 }
    assert.deepEqual([...(await alterLinks(client, [claim])).values()], [])
    return new LinkedTopicTestWriter(client, (await describeLinks(client))[0]!)
  }

  get end(): number {
    return this.#end
  }

  /** Appends the batches in one write, padding offset gaps with filler batches. Throws KafkaError. */
  async append(batches: readonly Uint8Array[], logStart = 0): Promise<void> {
    const client = this.#client
    const { name, topicId, generation } = this.#topic
    const bytes = Buffer.concat(batches)
    const to = nextOffsetAt(bytes, [...batchPositionsIn(bytes)].at(-1)!)
    const builder = new BatchWriteBuilder(this.#end, Infinity)
    assert.ok(builder.add({ piece: { to, object: name }, bytes, at: 0 }))
    const records = Buffer.concat(builder.parts)
    const writes = [{ topicId, partition: 0, generation, at: builder.from, logStart, records }]
    this.#end = await retryKafkaRequest(client, { timeoutMs: 10_000 }, async () => {
      await client.refresh([name])
      const [node] = (await groupByLeader(client, [{ topic: name, partition: 0 }])).keys()
      const leader = await client.connectionTo(node!)
      const { results } = await leader.request(writeLinkedApi, () => ({ writes }))
      const { errorCode, errorMessage, end } = results[0]!
      throwIfError(errorCode, `topic ${name}`, errorMessage)
      return end
    })
  }

  async promote(): Promise<void> {
    await makeLinkedTopicsWritable(this.#client, await describeLinks(this.#client))
  }
}
