// Shares the description of a topic with many partitions among the Metadata requests of one turn of the event loop.
// After a leader change, librdkafka sends a request for each affected partition. Describing thousands of partitions for
// each would stall the node until its peers take it for dead, which changes more leaders.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Services } from '../services.ts'
import { describePartitions, type DescribePartitionOptions, type PartitionDescription } from './topic-description.ts'

export const WIDE_TOPIC_PARTITIONS = 256

export class WideTopicDescriptions {
  /** By topic, and then by the options. */
  readonly #described = new Map<TopicImage, Map<string, readonly PartitionDescription[]>>()
  #epochsVersion = 0

  /** The result may lack the leader changes of the current turn, unless this node has reported one. */
  describe(
    { cluster, env }: Pick<Services, 'cluster' | 'env'>,
    on: DescribePartitionOptions,
    topic: TopicImage,
  ): readonly PartitionDescription[] {
    if (topic.partitions.length < WIDE_TOPIC_PARTITIONS) return describePartitions(cluster, on, topic)
    if (this.#described.size === 0) env.timers.soon(() => this.#described.clear())
    if (this.#epochsVersion !== cluster.epochs.version) this.#described.clear()
    const byOptions = this.#described.getOrInsertComputed(topic, () => new Map())
    const described = byOptions.getOrInsertComputed(`${on.unreachable} ${on.listener}`, () =>
      describePartitions(cluster, on, topic),
    )
    this.#epochsVersion = cluster.epochs.version
    return described
  }
}
