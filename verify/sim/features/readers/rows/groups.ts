// The offsets that the cluster stores for groups of foreign clients.

import { describeTopics } from '#clients/client/admin/topics.ts'
import { NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { tolerate } from '../drivers/application.ts'
import { advance, commitPositions, fetchPositions, groupRow } from '../drivers/foreign-consumer.ts'
import { TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type ReaderRow, type RowContext } from '../row.ts'

export const classicGroup = groupRow('classic group', 'classic', ['no epoch'])
export const classicGroupWithEpochs = groupRow('classic group that commits leader epochs', 'classic', [
  'record epoch',
  'fetched epoch',
])
export const classicGroupInTransactions = groupRow('classic group that commits in transactions', 'classic', [
  'transactional',
])
export const consumerGroup = groupRow('KIP-848 group', 'consumer', ['no epoch'])
export const consumerGroupWithEpochs = groupRow('KIP-848 group that commits leader epochs', 'consumer', [
  'record epoch',
  'fetched epoch',
])
export const consumerGroupInTransactions = groupRow('KIP-848 group that commits in transactions', 'consumer', [
  'transactional',
])
export const streamsGroup = groupRow('streams group', 'streams', ['no epoch', 'record epoch', 'transactional'])

const FOREIGN_EPOCH = 70

/** A batch job outside the group, whose commits carry a leader epoch of another cluster. */
export const offsetTool: ReaderRow = {
  kind: 'reader',
  name: 'tool that commits from outside a group',
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  lives: ['stopped'],
  prepare: (context) => () => ({
    look: async () => void (await tolerate(context, runTool(context))),
    stop: () => Promise.resolve(),
  }),
}

async function runTool({ site, id: groupId, account }: RowContext): Promise<void> {
  const { client } = site.boot(groupId)
  const coordinator = new Coordinator(client, groupId)
  const [topic] = await describeTopics(client, [TOPIC])
  const { topicId, partitions } = topic!
  for (const position of await fetchPositions(coordinator, groupId, [...partitions.keys()])) {
    const records = await advance(account, client, topicId, position)
    if (records.length === 0) continue
    await commitPositions(coordinator, { ...NON_MEMBER_COMMITTER, groupId, topicId }, [
      { ...position, epoch: FOREIGN_EPOCH },
    ])
    account.confirm(records)
  }
}
