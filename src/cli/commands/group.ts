// `chronik group`: lists, describes, configures and deletes groups of every type, and resets their offsets.

import { Command, Option } from 'commander'
import { deleteGroup, describeGroup, listAllGroups } from '../../client/admin/groups.ts'
import { type AccessOptions, withAccess, withCluster } from '../connect/cluster-access.ts'
import { KafkaError } from '../../client/client-error.ts'
import { confirm } from '../terminal/confirm.ts'
import type { DataWorld } from '../data-world.ts'
import { realDataWorld } from '../real-data-world.ts'
import { visibleText } from '../../base/visible-text.ts'
import { withTarget } from '../kafka-spellings.ts'
import { textTable } from '../terminal/text-table.ts'
import { alterGroupCommand, groupConfigsCommand } from './group-config.ts'
import { describeGroupCommand, groupTypeText } from './group-describe.ts'
import { hasMembers, resetOffsets } from './group-reset.ts'

interface Given extends AccessOptions {
  readonly json?: boolean
  readonly type?: string
}

export function command(world: () => DataWorld = realDataWorld): Command {
  const group = new Command('group').description(
    'Lists, describes, configures and deletes consumer groups and share groups, and resets their offsets.',
  )
  group.addCommand(list(world))
  group.addCommand(describeGroupCommand(world))
  group.addCommand(alterGroupCommand(world))
  group.addCommand(groupConfigsCommand(world))
  group.addCommand(remove(world))
  group.addCommand(resetOffsets(world))
  return group
}

function list(world: () => DataWorld): Command {
  return withAccess(new Command('list'))
    .description('Lists the groups.')
    .addOption(new Option('--type <type>', 'list only groups of this type').choices(['classic', 'consumer', 'share']))
    .option('--json', 'print JSON lines')
    .action(async (given: Given) => {
      const here = world()
      await withCluster(here, given, async (cluster) => {
        const groups = (await listAllGroups(cluster)).filter(({ type }) => type === (given.type ?? type))
        if (given.json === true) {
          for (const group of groups) await here.output.write(`${JSON.stringify(group)}\n`)
        } else if (groups.length === 0) {
          here.say(`there are no ${given.type === undefined ? '' : `${given.type} `}groups`)
        } else {
          const rows = groups.map((one) => [one.groupId, one.state, groupTypeText(one)])
          await here.output.write(textTable(['group', 'state', 'type'], rows))
        }
      })
    })
}

function remove(world: () => DataWorld): Command {
  return withAccess(withTarget(new Command('delete'), 'group'))
    .description('Deletes a group that has no members, and its committed offsets.')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (groupId: string, given: AccessOptions & { readonly yes?: boolean }, self: Command) => {
      const here = world()
      if (given.yes !== true) {
        const question = `Delete group ${visibleText(groupId)} and its committed offsets?`
        await confirm(here, { question, command: self })
      }
      await withCluster(here, given, async (cluster) => {
        try {
          await deleteGroup(cluster, groupId)
        } catch (error) {
          if (!(error instanceof KafkaError) || error.error !== 'NON_EMPTY_GROUP') throw error
          throw hasMembers(here, given, await describeGroup(cluster, groupId), 'delete it')
        }
      })
      here.say(`deleted ${visibleText(groupId)}`)
    })
}
