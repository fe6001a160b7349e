// Deletes what clients have created in a test cluster, apart from schemas. It uses only Kafka's APIs, so the nodes keep
// running and clients stay connected.

import { findAcls, removeAcls } from '#clients/client/admin/acls.ts'
import type { DescribedGroup } from '#clients/client/admin/group-descriptions.ts'
import { deleteGroup, findGroup, listAllGroups } from '#clients/client/admin/groups.ts'
import { listQuotas, removeQuotas } from '#clients/client/admin/quotas.ts'
import { callController, createTopic, deleteTopic, listTopics, type NewTopic } from '#clients/client/admin/topics.ts'
import { listUsers, removeUser } from '#clients/client/admin/users.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import {
  findTransactions,
  requestTransactionAbort,
  UNFINISHED_TRANSACTION_STATES,
} from '#clients/client/transactions/admin-transactions.ts'
import { poll, retry } from '#foundation/env/retry.ts'
import { ErrorCode, type ErrorName } from '#foundation/protocol/error-codes.ts'
import { alterConfigs } from '#foundation/protocol/messages/alter-configs.ts'
import { leaveGroup } from '#foundation/protocol/messages/leave-group.ts'
import { listConfigResources } from '#foundation/protocol/messages/list-config-resources.ts'
import { shareGroupHeartbeat } from '#foundation/protocol/messages/share-group-heartbeat.ts'
import { streamsGroupHeartbeat } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'

const RETRY_MS = 5
const BROKER_RESOURCE = 4
const GROUP_RESOURCE = 32
const LEAVE_EPOCH = -1

const isKafkaErrorOf = (error: unknown, ...names: ErrorName[]): boolean =>
  error instanceof KafkaError && names.some((name) => error.error === name)

/** Aborts the open transactions, whose offsets would otherwise keep their groups alive. */
export async function abortAllTransactions(cluster: Cluster): Promise<void> {
  const policy = { delay: RETRY_MS, timeoutMs: cluster.requestTimeoutMs, until: (open: number) => open === 0 }
  const left = await poll(cluster.env, policy, async () => {
    const open = await findTransactions(cluster, UNFINISHED_TRANSACTION_STATES)
    const aborts = open.map(async (transaction) => {
      if (transaction.state !== 'Ongoing') return
      await requestTransactionAbort(cluster, transaction, transaction.partitions[0]!)
    })
    await Promise.all(aborts)
    return open.length
  })
  if (left > 0) throw new Error(`${left} transactions are still open; stop the producers first`)
}

export async function deleteAllGroups(cluster: Cluster): Promise<void> {
  const policy = {
    delay: RETRY_MS,
    timeoutMs: cluster.requestTimeoutMs,
    // A consumer that still runs may join again between the two steps.
    isRetriable: (error: unknown) => isKafkaErrorOf(error, 'NON_EMPTY_GROUP'),
  }
  const remove = async (groupId: string): Promise<void> => {
    const coordinator = new Coordinator(cluster, groupId)
    const group = await findGroup(cluster, groupId, coordinator)
    if (group === undefined) return
    if (group.members.length > 0) await coordinator.call(policy, (connection) => removeMembers(connection, group))
    await deleteGroup(cluster, groupId).catch((error: unknown) => {
      if (!isKafkaErrorOf(error, 'GROUP_ID_NOT_FOUND')) throw error
    })
  }
  const groups = await listAllGroups(cluster)
  await Promise.all(groups.map(({ groupId }) => retry(cluster.env, policy, () => remove(groupId))))
}

async function removeMembers(connection: BrokerConnection, { groupId, type, members }: DescribedGroup): Promise<void> {
  const leaving = members.map(({ memberId, groupInstanceId }) => ({ memberId, groupInstanceId }))
  const leaveByHeartbeat = ({ memberId }: { readonly memberId: string }) => {
    const body = { groupId, memberId, memberEpoch: LEAVE_EPOCH }
    return type === 'share'
      ? connection.request(shareGroupHeartbeat, () => body)
      : connection.request(streamsGroupHeartbeat, () => body)
  }
  const responses =
    type === 'share' || type === 'streams'
      ? leaving.map(leaveByHeartbeat)
      : [connection.request(leaveGroup, () => ({ groupId, members: leaving }))]
  for (const { errorCode } of await Promise.all<{ readonly errorCode: number }>(responses)) {
    if (errorCode !== ErrorCode.UNKNOWN_MEMBER_ID) throwIfError(errorCode, `remove the members of group ${groupId}`)
  }
}

export async function deleteAllSettings(cluster: Cluster): Promise<void> {
  const [quotas, users, acls] = await Promise.all([
    listQuotas(cluster),
    listUsers(cluster),
    findAcls(cluster, MATCH_ALL_ACL_FILTER).catch((error: unknown) => {
      if (isKafkaErrorOf(error, 'SECURITY_DISABLED')) return []
      throw error
    }),
    callController(cluster, true, deleteDynamicConfigs).catch(async (error: unknown) => {
      // The node refuses to remove a broker config that a topic with deletion protection inherits.
      if (!isKafkaErrorOf(error, 'POLICY_VIOLATION')) throw error
      await deleteAllTopics(cluster)
      await callController(cluster, true, deleteDynamicConfigs)
    }),
  ])
  await Promise.all([
    ...quotas.map((listed) => removeQuotas(cluster, listed)),
    ...users.map(({ name }) => removeUser(cluster, name)),
  ])
  if (acls.length > 0) await removeAcls(cluster, acls)
}

async function deleteDynamicConfigs(connection: BrokerConnection): Promise<void> {
  const listed = await connection.request(listConfigResources, () => ({
    resourceTypes: [BROKER_RESOURCE, GROUP_RESOURCE],
  }))
  throwIfError(listed.errorCode, 'list configs')
  const allBrokers = { resourceType: BROKER_RESOURCE, resourceName: '' }
  // Unlike its incremental successor, AlterConfigs removes what the request omits.
  const resources = [allBrokers, ...listed.configResources].map((resource) => ({ ...resource, configs: [] }))
  const { responses } = await connection.request(alterConfigs, () => ({ resources, validateOnly: false }))
  for (const { errorCode, errorMessage } of responses) throwIfError(errorCode, 'delete configs', errorMessage)
}

export async function deleteAllTopics(cluster: Cluster): Promise<void> {
  const topics = (await listTopics(cluster)).filter(({ internal }) => !internal)
  // A topic's companions, such as its dead-letter topic, share its deletion protection, so they can be deleted only
  // after it.
  const deleting = topics.map(({ name }) =>
    deleteTopicIfExists(cluster, name).then(
      () => [],
      (error: unknown) => {
        if (!isKafkaErrorOf(error, 'POLICY_VIOLATION')) throw error
        return [name]
      },
    ),
  )
  for (const name of (await Promise.all(deleting)).flat()) await deleteTopicIfExists(cluster, name)
}

/** A reset is meant to delete everything, so it lifts a topic's protection. */
async function deleteTopicIfExists(cluster: Cluster, name: string): Promise<void> {
  try {
    await deleteTopic(cluster, name).catch(async (error: unknown) => {
      if (!isKafkaErrorOf(error, 'POLICY_VIOLATION')) throw error
      await alterConfig(cluster, { type: 'topic', name }, { [PROTECTION_CONFIG]: null })
      await deleteTopic(cluster, name)
    })
  } catch (error) {
    if (!isKafkaErrorOf(error, 'UNKNOWN_TOPIC_OR_PARTITION')) throw error
  }
}

/** A client that still runs may have created the topic automatically since its deletion, with other settings. */
export async function createTopicAgain(cluster: Cluster, topic: NewTopic): Promise<void> {
  const isRetriable = (error: unknown): boolean => isKafkaErrorOf(error, 'TOPIC_ALREADY_EXISTS')
  await retry(cluster.env, { delay: 0, timeoutMs: cluster.requestTimeoutMs, isRetriable }, async ({ attempt }) => {
    if (attempt > 1) await deleteTopicIfExists(cluster, topic.name)
    await createTopic(cluster, topic)
  })
}
