// `chronik group`: list, describe and delete consumer groups, and set their offsets.

import { Command } from 'commander'
import {
  deleteGroup,
  describeGroup,
  groupProgress,
  listAllGroups,
  type GroupProgress,
} from '../../client/admin-groups.ts'
import type { DescribedGroup } from '../../client/group-descriptions.ts'
import { keyOf } from '../../client/partition-offsets.ts'
import { type AccessOptions, withAccess, withCluster } from '../cluster-access.ts'
import { KafkaError } from '../../client/client-error.ts'
import { confirm } from '../confirm.ts'
import type { DataWorld } from '../data-world.ts'
import { Failure } from '../../base/failure.ts'
import { realDataWorld } from '../real-data-world.ts'
import { visibleText } from '../../base/visible-text.ts'
import { withTarget } from '../kafka-spellings.ts'
import { suggested } from '../suggestion.ts'
import { textTable, type Cell } from '../text-table.ts'
import { hasMembers, resetOffsets } from './group-reset.ts'

interface Given extends AccessOptions {
  readonly json?: boolean
}

export function command(world: () => DataWorld = realDataWorld): Command {
  const group = new Command('group').description(
    'Lists, describes and deletes consumer groups, and resets their offsets.',
  )
  group.addCommand(list(world))
  group.addCommand(describe(world))
  group.addCommand(remove(world))
  group.addCommand(resetOffsets(world))
  return group
}

function list(world: () => DataWorld): Command {
  return withAccess(new Command('list'))
    .description('Lists the consumer groups.')
    .option('--json', 'print JSON lines')
    .action(async (given: Given) => {
      const here = world()
      await withCluster(here, given, async (cluster) => {
        const groups = await listAllGroups(cluster)
        if (given.json === true) {
          for (const group of groups) await here.output.write(`${JSON.stringify(group)}\n`)
        } else if (groups.length === 0) {
          here.say('there are no groups')
        } else {
          const rows = groups.map(({ groupId, state, protocolType }) => [
            groupId,
            state,
            protocolType,
          ])
          await here.output.write(textTable(['group', 'state', 'type'], rows))
        }
      })
    })
}

function describe(world: () => DataWorld): Command {
  return withAccess(withTarget(new Command('describe'), 'group'))
    .description(
      'Shows the members of a group, and its committed offset and lag for each partition.',
    )
    .option('--json', 'print one JSON object')
    .action(async (groupId: string, given: Given) => {
      const here = world()
      await withCluster(here, given, async (cluster) => {
        const group = await describeGroup(cluster, groupId)
        const progress = await groupProgress(cluster, group)
        if (group.state === 'Dead' && progress.length === 0) {
          throw new Failure(
            `there is no group ${visibleText(groupId)} (${suggested(here, given, 'group list')} lists the groups)`,
          )
        }
        const text =
          given.json === true
            ? `${JSON.stringify({ ...group, progress })}\n`
            : described(group, progress)
        await here.output.write(text)
      })
    })
}

function remove(world: () => DataWorld): Command {
  return withAccess(withTarget(new Command('delete'), 'group'))
    .description('Deletes a group that has no members, and its committed offsets.')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(
      async (groupId: string, given: AccessOptions & { readonly yes?: boolean }, self: Command) => {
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
      },
    )
}

const HEAD = ['topic', 'partition', 'committed', 'end', 'lag', 'member', 'host']

function described(group: DescribedGroup, progress: readonly GroupProgress[]): string {
  const owners = new Map(
    group.members.flatMap((member) => member.assignment.map((at) => [keyOf(at), member] as const)),
  )
  const rows = progress.map((at): Cell[] => {
    const { topic, partition, committed, end } = at
    const owner = owners.get(keyOf(at))
    const lag = committed === null || end === null ? '-' : Math.max(end - committed, 0)
    const host = owner?.clientHost.replace(/^\//, '') ?? ''
    return [topic, partition, committed ?? '-', end ?? '-', lag, owner?.memberId ?? '', host]
  })
  const protocol = group.protocol === '' ? '' : `  (${visibleText(group.protocol)})`
  return [
    `group     ${visibleText(group.groupId)}`,
    `state     ${group.state}${protocol}`,
    `members   ${group.members.length}`,
    '',
    rows.length === 0 ? 'the group has no committed offsets\n' : textTable(HEAD, rows),
  ].join('\n')
}
