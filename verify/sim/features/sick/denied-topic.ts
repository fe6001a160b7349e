// A Deny ACL is added while a node is sick, and a client then keeps trying the forbidden requests on that node.

import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ACL_OPERATION_ALL, ACL_WILDCARD, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import type { Client, Reply } from '../../client/client.ts'
import type { World } from '../../world/world.ts'
import { REQUEST_MS } from './load.ts'
import { isSuccess } from './service.ts'

export const DENIED_TOPIC = 'payroll'
/** How long a node may go on with the ACLs that it knew before. */
const STALE_MS_MAX = 15_000

export const ACL_CONFIGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

const describeTopic = (client: Client, to: number): Promise<Reply<unknown>> =>
  client.call(metadata, {
    to,
    version: 12,
    body: { topics: [{ name: DENIED_TOPIC }], allowAutoTopicCreation: false },
    errorOf: ({ topics }) => topics[0]?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    timeoutMs: REQUEST_MS,
  })

const FORBIDDEN: Readonly<Record<string, typeof describeTopic>> = {
  Metadata: describeTopic,
  DescribeConfigs: (client, to) =>
    client.call(describeConfigs, {
      to,
      version: 4,
      body: { resources: [{ resourceType: TOPIC_RESOURCE_TYPE, resourceName: DENIED_TOPIC, configurationKeys: null }] },
      errorOf: ({ results }) => results[0]!.errorCode,
      timeoutMs: REQUEST_MS,
    }),
  DeleteTopics: (client, to) =>
    client.call(deleteTopics, {
      to,
      version: 5,
      body: { topicNames: [DENIED_TOPIC], timeoutMs: REQUEST_MS },
      errorOf: ({ responses }) => responses[0]!.errorCode,
      timeoutMs: REQUEST_MS,
    }),
}

/** Call it before the node gets sick, so that the client has a connection from then. It adds the ACL after `delayMs`. */
export async function tryDeniedRequests(client: Client, sickNode: number, delayMs: number): Promise<void> {
  const { world } = client
  while (!isSuccess(await describeTopic(client, sickNode))) await client.backOff()
  await client.sleep(delayMs)
  await addDenyAcl(
    client,
    world.cluster.ids.filter((id) => id !== sickNode),
  )
  await client.sleep(STALE_MS_MAX)
  // Go on for a while after the healing, when the node catches up.
  for (let roundsLeft = 5; roundsLeft > 0; roundsLeft -= world.isFaulty ? 0 : 1) {
    await requireRefusals(client, sickNode, `more than ${STALE_MS_MAX} ms after a Deny ACL for ${DENIED_TOPIC}`)
    await client.sleep(world.isFaulty ? client.chance.between(200, 2_000) : 50)
  }
}

export async function addDenyAcl(client: Client, healthy: readonly number[]): Promise<void> {
  while (!isSuccess(await deny(client, client.chance.pick(healthy)))) await client.backOff()
  client.note(`${DENIED_TOPIC} is denied`)
}

/** Sends each forbidden request to the node once, and reports those that succeed. */
export async function requireRefusals(client: Client, node: number, when: string): Promise<void> {
  for (const [api, send] of Object.entries(FORBIDDEN)) {
    client.world.count('denied requests')
    if ((await send(client, node)).outcome !== 'NONE') continue
    client.world.report({ name: 'stale-authorization', where: `node ${node}`, text: `${api} succeeded ${when}` })
  }
}

function deny(client: Client, to: number): Promise<Reply<unknown>> {
  const everyone = { principal: 'User:ANONYMOUS', host: ACL_WILDCARD, operation: ACL_OPERATION_ALL }
  const cluster = { ...everyone, resourceType: AclResource.cluster, resourceName: CLUSTER_RESOURCE_NAME }
  const creations = [
    { ...everyone, resourceType: AclResource.topic, resourceName: DENIED_TOPIC, permissionType: Permission.deny },
    // DELETE on the cluster allows the deletion of any topic.
    { ...cluster, permissionType: Permission.allow },
    { ...cluster, operation: AclOperation.delete, permissionType: Permission.deny },
  ]
  return client.call(createAcls, {
    to,
    version: 3,
    body: { creations },
    errorOf: ({ results }) => results.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? 0,
    timeoutMs: REQUEST_MS,
  })
}

/** A request that got no response may have been carried out all the same. */
export function requireDeniedTopic(world: World): void {
  for (const { id, admin } of world.cluster.nodes) {
    if (admin === undefined || admin.topic(DENIED_TOPIC) !== undefined) continue
    world.report({ name: 'stale-authorization', where: `node ${id}`, text: `${DENIED_TOPIC} was deleted` })
  }
}
