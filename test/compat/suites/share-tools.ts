// Apache Kafka's own tools for share groups and group configs, run unchanged in one JVM.

import { waitFor } from '../../../harness/wait.ts'
import { check, equal } from '../clients/host.ts'
import type { SuiteContext, Suite } from '../suite.ts'

const mains = {
  configs: 'org.apache.kafka.tools.ConfigCommand',
  groups: 'org.apache.kafka.tools.GroupsCommand',
  shareGroups: 'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
  consumer: 'org.apache.kafka.tools.consumer.ConsoleShareConsumer',
} as const

export const shareToolsSuite: Suite = {
  name: 'share-tools',
  needs: ['java'],
  tests: (context) => [
    { name: 'ConfigCommand with groups', run: () => groupConfigs(context) },
    { name: 'ConsoleShareConsumer, ShareGroupCommand and GroupsCommand', run: () => shareGroups(context) },
  ],
}

/** Returns both stdout and stderr, because some tools report errors with exit status 0. */
async function tool(context: SuiteContext, name: keyof typeof mains, ...args: string[]): Promise<string> {
  const { out, err } = await context.java.tool(
    mains[name],
    ['--bootstrap-server', context.server.bootstrap, ...args],
    '',
  )
  return `${out}${err}`
}

async function groupConfigs(context: SuiteContext): Promise<void> {
  const group = context.topic('configured')
  const configs = (...args: string[]) => tool(context, 'configs', '--entity-type', 'groups', ...args)
  const named = ['--entity-name', group]
  await configs(...named, '--alter', '--add-config', 'share.delivery.count.limit=3,consumer.session.timeout.ms=50000')
  await configs(...named, '--alter', '--delete-config', 'consumer.session.timeout.ms')
  const set = await configs('--describe')
  check(set.includes(group) && set.includes('DYNAMIC_GROUP_CONFIG:share.delivery.count.limit=3'), set)
  const all = await configs(...named, '--describe', '--all')
  check(all.includes('consumer.session.timeout.ms=45000'), all)
  const refused = await configs(...named, '--alter', '--add-config', 'share.delivery.count.limit=99')
  check(refused.includes('must be in the range 2 to 10'), refused)
}

async function shareGroups(context: SuiteContext): Promise<void> {
  const [topic, group] = [context.topic('jobs'), context.topic('workers')]
  const admin = (...args: string[]) => tool(context, 'shareGroups', '--group', group, ...args)
  const consume = async (count: number): Promise<string[]> => {
    const limits = ['--max-messages', String(count), '--timeout-ms', '20000']
    const printed = await tool(context, 'consumer', '--group', group, '--topic', topic, ...limits)
    return printed.split('\n').filter((line) => /^\d+$/.test(line))
  }
  /** The start offset and the lag of partition 0. */
  const position = async (): Promise<string> => {
    const row = (await admin('--describe')).split('\n').find((line) => line.includes(topic))
    return row?.trim().split(/\s+/).slice(3).join(' ') ?? 'none'
  }
  await context.createTopics({ topic, numPartitions: 1 })
  await context.send(topic, 1, 0, 5)
  const entity = ['--entity-type', 'groups', '--entity-name', group]
  await tool(context, 'configs', ...entity, '--alter', '--add-config', 'share.auto.offset.reset=earliest')
  equal(await consume(5), ['0', '1', '2', '3', '4'], 'records')
  await context.send(topic, 1, 5, 2)
  equal(await position(), '5 2', 'start offset and lag')
  const listed = await tool(context, 'groups', '--list', '--share')
  check(new RegExp(`${group}\\s+Share\\s+share`).test(listed), listed)
  await waitFor('an empty group', 10_000, async () => (await admin('--describe', '--state')).includes('Empty'))
  await admin('--reset-offsets', '--topic', topic, '--to-earliest', '--execute')
  equal(await position(), '0 7', 'after the reset')
  equal(await consume(7), ['0', '1', '2', '3', '4', '5', '6'], 'records after the reset')
  await admin('--delete-offsets', '--topic', topic)
  equal(await position(), 'none', 'after the deletion of offsets')
  const deleted = await admin('--delete')
  check(deleted.includes('successful'), deleted)
  check(!(await tool(context, 'shareGroups', '--list')).includes(group), 'the group is gone')
}
