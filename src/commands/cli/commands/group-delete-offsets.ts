// `chronik group delete-offsets`: makes a group forget topics that it no longer reads, so that they add no lag.

import { Command } from 'commander'
import {
  compareTopicPartitions,
  deleteGroupOffsets,
  fetchGroupOffsets,
  findGroup,
  type TopicSelection,
} from '#clients/client/admin/groups.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import { removeShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  collectRepeatedOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { parseTopicSelection } from '#commands/cli-common/topic-selection.ts'
import { groupHasMembersFailure } from './group-reset.ts'
import { confirmRerun, RERUN_OPTION } from './queue-consent.ts'

interface Flags extends KafkaConnectionOptions {
  readonly topic: readonly string[]
  readonly yes?: boolean
}

interface GroupOffset extends TopicPartition {
  readonly offset: number | null
}

export function deleteOffsetsCommand(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('delete-offsets'), 'group'))
    .description("Deletes a group's offsets in topics that it no longer reads.")
    .requiredOption(
      '--topic <name[:partitions]>',
      'a whole topic, or some partitions as name:0,3; may be repeated',
      collectRepeatedOption,
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...RERUN_OPTION)
    .action(async (groupId: string, options: Flags, self: Command) => {
      const context = getContext()
      const topics = options.topic.map(parseTopicSelection)
      const name = escapeControlCharacters(groupId)
      await withCluster(context, options, async (cluster) => {
        const group = await findGroup(cluster, groupId)
        if (group === undefined) throw new Failure(`there is no group ${name}`)
        const isShare = group.type === 'share'
        if (isShare && topics.some(({ partitions }) => partitions !== undefined)) {
          throw usageError("--topic: a share group's offsets can be deleted only for whole topics")
        }
        if (isShare && group.members.length > 0)
          throw groupHasMembersFailure(context, options, group, 'delete its offsets')
        const offsets = selectOffsets(await fetchGroupOffsets(cluster, groupId, isShare), topics)
        const rows = offsets.map(({ topic, partition, offset }) => [topic, partition, offset ?? ''])
        await context.output.write(textTable(['topic', 'partition', 'offset'], rows))
        const what = `${plural(offsets.length, 'offset')} of group ${name}`
        if (options.yes !== true) await confirm(context, { question: `Delete ${what}?`, command: self })
        const names = [...new Set(offsets.map(({ topic }) => topic))]
        if (isShare) await confirmRerun({ context, cluster, command: self }, groupId, names)
        await (isShare ? removeShareOffsets(cluster, groupId, names) : deleteCommitted(cluster, groupId, offsets))
        context.say(`deleted ${what}`)
      })
    })
}

/** Fails if a topic or partition has no offset, because it was probably mistyped. */
function selectOffsets(offsets: readonly GroupOffset[], topics: readonly TopicSelection[]): GroupOffset[] {
  const selected = topics.flatMap(({ name, partitions }) => {
    const found = offsets.filter(({ topic, partition }) => topic === name && (partitions?.includes(partition) ?? true))
    const missing = partitions?.find((index) => !found.some(({ partition }) => partition === index))
    if (found.length > 0 && missing === undefined) return found
    const where = missing === undefined ? name : partitionName({ topic: name, partition: missing })
    throw new Failure(`nothing was deleted, because the group has no offset in ${where}`)
  })
  return [...new Set(selected)].toSorted(compareTopicPartitions)
}

async function deleteCommitted(cluster: Cluster, groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
  const refused = (await deleteGroupOffsets(cluster, groupId, offsets)).filter(({ errorCode }) => errorCode !== 0)
  if (refused.length === 0) return
  const reasons = refused.map(({ topic, errorCode }) =>
    errorCode === ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
      ? `the group still subscribes to ${topic}; stop those consumers first`
      : `${topic}: ${errorMessage(errorCode)}`,
  )
  const outcome = `deleted ${offsets.length - refused.length} of ${plural(offsets.length, 'offset')}`
  throw new Failure([...new Set(reasons), outcome].join('\n'))
}
