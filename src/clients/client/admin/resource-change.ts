// A change of a resource's configs, and of a topic's partition count, and what it would do.

import { topicConfigTexts } from '#foundation/base/config/topic/deletion-risks.ts'
import type { Cluster } from '../cluster.ts'
import { addedPartitionsRisks } from './added-partitions.ts'
import { type ConfigResource, describeConfig } from './configs.ts'
import { briefly } from './deletion-amounts.ts'
import { previewConfigChange } from './deletion-preview.ts'
import { describeTopics } from './topics.ts'

export interface ResourceChange {
  readonly resource: ConfigResource
  /** Null resets a config. */
  readonly changes: Readonly<Record<string, string | null>>
  /** A topic's new number of partitions. */
  readonly partitions?: number | undefined
}

/**
 * `isHarmful` says that the change deletes records now, or breaks the order of keys. Throws KafkaError if the cluster
 * would refuse the configs.
 */
export async function previewResourceChange(
  cluster: Cluster,
  change: ResourceChange,
): Promise<{ readonly warnings: readonly string[]; readonly isHarmful: boolean }> {
  const { warnings, deletesNow } = await previewConfigChange(cluster, change.resource, change.changes)
  const risks = await partitionRisks(cluster, change)
  return { warnings: [...warnings, ...risks], isHarmful: deletesNow === true || risks.length > 0 }
}

async function partitionRisks(cluster: Cluster, { resource, changes, partitions }: ResourceChange): Promise<string[]> {
  if (partitions === undefined) return []
  const { name } = resource
  const [topic] = await describeTopics(cluster, [name])
  if (partitions <= topic!.partitions.length) return []
  const entries = await briefly(cluster, describeConfig(cluster, resource))
  if (entries === undefined) return [`the configs of topic ${name} could not be read, so it may be compacted`]
  const configs = topicConfigTexts((key) => changes[key] ?? entries.find((entry) => entry.name === key)?.value)
  return addedPartitionsRisks(cluster, [{ name, configs }])
}
