// Says what a change of configs or partitions will do, and gets the user's consent if it deletes records or breaks the
// order of keys. A script consents with --yes.

import type { Command } from 'commander'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { previewResourceChange, type ResourceChange } from '#clients/client/admin/resource-change.ts'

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
  const { warnings, isHarmful } = await previewResourceChange(cluster, change)
  for (const warning of warnings) context.say(`warning: ${warning}`)
  return isHarmful
}
