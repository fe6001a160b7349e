// Says what a change of configs or partitions will do, and gets the user's consent if it deletes records or breaks the
// order of keys. A script consents with --yes.

import type { Command } from 'commander'
import { topicConfigTexts } from '#foundation/base/config/topic/deletion-risks.ts'
import { addedPartitionsRisks } from '#clients/client/admin/added-partitions.ts'
import { type ConfigResource, describeConfig } from '#clients/client/admin/configs.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import { previewConfigChange } from '#clients/client/admin/deletion-preview.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'

export interface ResourceChange {
  readonly resource: ConfigResource
  /** Null resets a config. */
  readonly changes: Readonly<Record<string, string | null>>
  /** A topic's new number of partitions. */
  readonly partitions?: number | undefined
}

/** Call it before the change. Throws Failure without consent, and KafkaError if the cluster would refuse the configs. */
export async function confirmChange(
  context: Pick<CliContext, 'ask' | 'say' | 'environment'>,
  cluster: Cluster,
  change: ResourceChange,
  command: Command,
): Promise<void> {
  const isHarmful = await describeChange(context, cluster, change)
  if (!isHarmful || command.getOptionValue('yes') === true) return
  await confirm(context, {
    question: 'Make this change?',
    command,
    nothing: 'nothing was changed',
    ifUnanswered: 'stops',
  })
}

/** Prints the consequences, and returns whether they need consent. Kafka's scripts and dry runs don't ask for it. */
export async function describeChange(
  context: Pick<CliContext, 'say'>,
  cluster: Cluster,
  change: ResourceChange,
): Promise<boolean> {
  const { warnings, deletesNow } = await previewConfigChange(cluster, change.resource, change.changes)
  const risks = await partitionRisks(cluster, change)
  for (const warning of [...warnings, ...risks]) context.say(`warning: ${warning}`)
  return deletesNow === true || risks.length > 0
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
