// `chronik group`: lists, describes, configures and deletes groups of every type, resets their offsets, and redrives
// dead letters.

import { Command, Option } from 'commander'
import { deleteGroup, describeGroup, listAllGroups } from '#clients/client/admin/groups.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  explainVerdict,
  hasSkippedByAccident,
  isAlarm,
  needsAttention,
  lagTimeText,
  summarizeProgress,
} from '#foundation/base/features/group-progress.ts'
import { fetchProgressOfGroups } from '#clients/client/admin/group-progress.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { realCliContext } from '../real-cli-context.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { alterGroupCommand, groupConfigsCommand } from './group-config.ts'
import { describeGroupCommand, groupTypeText } from './group-describe.ts'
import { deleteOffsetsCommand } from './group-delete-offsets.ts'
import { redriveCommand } from './group-redrive.ts'
import { groupHasMembersFailure, resetOffsetsCommand } from './group-reset.ts'
import { confirmRerun, RERUN_OPTION } from './queue-consent.ts'

interface Flags extends KafkaConnectionOptions {
  readonly json?: boolean
  readonly type?: string
  readonly lag?: boolean
}

export function command(getContext: () => CliContext = realCliContext): Command {
  const group = new Command('group').description(
    'Lists, describes, configures and deletes consumer, share and streams groups, resets their offsets, and redrives dead letters.',
  )
  group.addCommand(list(getContext))
  group.addCommand(describeGroupCommand(getContext))
  group.addCommand(alterGroupCommand(getContext))
  group.addCommand(groupConfigsCommand(getContext))
  group.addCommand(remove(getContext))
  group.addCommand(resetOffsetsCommand(getContext))
  group.addCommand(deleteOffsetsCommand(getContext))
  group.addCommand(redriveCommand(getContext))
  return group
}

function list(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('list'))
    .description('Lists the groups.')
    .addOption(
      new Option('--type <type>', 'list only groups of this type').choices(['classic', 'consumer', 'share', 'streams']),
    )
    .option('--lag', "add each group's status and lag in time")
    .option('--json', 'print JSON lines')
    .action(async (options: Flags) => {
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const listed = (await listAllGroups(cluster)).filter(({ type }) => type === (options.type ?? type))
        const measured = await fetchProgressOfGroups(
          cluster,
          listed.map(({ groupId }) => groupId),
          options.lag === true ? cluster.requestTimeoutMs : undefined,
        )
        const groups = listed.map((group) => {
          const progress = measured.get(group.groupId)?.partitions ?? []
          return { ...group, ...summarizeProgress(progress, group.state), progress }
        })
        if (options.json === true) {
          for (const group of groups) await context.output.write(`${JSON.stringify(group)}\n`)
        } else if (groups.length === 0) {
          context.say(`there are no ${options.type === undefined ? '' : `${options.type} `}groups`)
        } else if (options.lag === true) {
          const rows = groups.map((group) => [
            group.groupId,
            group.state,
            groupTypeText(group),
            group.status,
            lagTimeText(group) ?? '-',
            explainVerdict(group),
          ])
          await context.output.write(textTable(['group', 'state', 'type', 'status', 'waited', 'why'], rows))
        } else {
          const rows = groups.map((group) => [group.groupId, group.state, groupTypeText(group)])
          await context.output.write(textTable(['group', 'state', 'type'], rows))
          const troubled = groups.filter(needsAttention)
          const byStatus = Map.groupBy(troubled, (group) =>
            isAlarm(group.status)
              ? group.status
              : hasSkippedByAccident(group)
                ? 'with skipped records'
                : 'close to retention',
          )
          const counts = Array.from(byStatus, ([status, { length }]) => `${length} ${status}`).join(', ')
          if (counts !== '')
            context.say(`note: ${counts} (${suggestedCommand(context, options, 'group list --lag')} says why)`)
        }
      })
    })
}

function remove(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('delete'), 'group'))
    .description('Deletes a group that has no members, and its committed offsets.')
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...RERUN_OPTION)
    .action(async (groupId: string, options: KafkaConnectionOptions & { readonly yes?: boolean }, self: Command) => {
      const context = getContext()
      if (options.yes !== true) {
        const question = `Delete group ${escapeControlCharacters(groupId)} and its committed offsets?`
        await confirm(context, { question, command: self })
      }
      await withCluster(context, options, async (cluster) => {
        await confirmRerun({ context, cluster, command: self }, groupId)
        try {
          await deleteGroup(cluster, groupId)
        } catch (error) {
          if (!(error instanceof KafkaError) || error.error !== 'NON_EMPTY_GROUP') throw error
          throw groupHasMembersFailure(context, options, await describeGroup(cluster, groupId), 'delete it')
        }
      })
      context.say(`deleted ${escapeControlCharacters(groupId)}`)
    })
}
