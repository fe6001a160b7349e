// Writes and checks the fixture data that needs feature level 24 and guards data: a protected topic, a revoked user, and dead letters
// that record their deleted queue. From level 37, the cluster also has a reach of its ACLs that was chosen.

import assert from 'node:assert/strict'
import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { ACL_REACH, type AclReach } from '#foundation/base/features/acl-reach.ts'
import { defaultDeadLetterTopic, FORMER_SOURCES_CONFIG, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { listRevocations, revokeUser } from '#clients/client/admin/revocations.ts'
import { createTopic, deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import {
  type AclBinding,
  ACL_OPERATION_ALL,
  ACL_WILDCARD,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { type FixtureEndpoints, produceValue, requestJson, waitForValues } from './features.ts'
import { FEATURE_PREFIX, type FixtureRevocation } from './fixture.ts'

export const PROTECTED_TOPIC = `${FEATURE_PREFIX}protected`
const DELETED_QUEUE = `${FEATURE_PREFIX}deleted`
const LEFT_LETTERS = defaultDeadLetterTopic(DELETED_QUEUE)
const REVOKED_USER = 'former'

/** Static configs that the protection records. The nodes that open the fixture have a shorter default. */
export const PROTECTED_DEFAULTS = { 'log.cleaner.delete.retention.ms': '172800000' }

const ON_QUEUE = {
  resourceType: AclResource.topic,
  resourceName: DELETED_QUEUE,
  patternType: PatternType.literal,
  host: ACL_WILDCARD,
  operation: ACL_OPERATION_ALL,
} as const
/** The Allow keeps the queue open to the fixture's anonymous clients. */
const QUEUE_ACLS: readonly AclBinding[] = [
  { ...ON_QUEUE, principal: 'User:*', permission: Permission.allow },
  { ...ON_QUEUE, principal: 'User:billing', permission: Permission.deny },
]

/** Runs before the nodes restart and the backup is taken. The nodes must have `PROTECTED_DEFAULTS`. */
export async function writeProtectedTopic(cluster: Cluster, replicationFactor: number): Promise<void> {
  const configs = { [PROTECTION_CONFIG]: 'true' }
  await createTopic(cluster, { name: PROTECTED_TOPIC, partitions: 1, replicationFactor, configs })
  await produceValue(cluster, PROTECTED_TOPIC, 'kept')
}

export async function checkProtectedTopic(cluster: Cluster): Promise<void> {
  const refusal = { error: 'POLICY_VIOLATION' }
  await assert.rejects(deleteTopic(cluster, PROTECTED_TOPIC), refusal)
  await assert.rejects(deleteRecordsBefore(cluster, [{ topic: PROTECTED_TOPIC, partition: 0, offset: -1 }]), refusal)
  await waitForValues(cluster, PROTECTED_TOPIC, ['kept'])
  assert.equal(
    await configOf(cluster, PROTECTED_TOPIC, 'delete.retention.ms'),
    PROTECTED_DEFAULTS['log.cleaner.delete.retention.ms'],
  )
}

/** Needs an authorizer. Runs before the nodes restart and the backup is taken. */
export async function writeRevocationAndFormerSource(cluster: Cluster, replicationFactor: number): Promise<void> {
  await setPassword(cluster, REVOKED_USER, 'a password that the revocation deletes')
  await revokeUser(cluster, REVOKED_USER)
  const one = { partitions: 1, replicationFactor }
  await createTopic(cluster, { ...one, name: LEFT_LETTERS })
  await createTopic(cluster, { ...one, name: DELETED_QUEUE, configs: { [QUEUE_CONFIG]: 'true' } })
  await addAcls(cluster, QUEUE_ACLS)
  await deleteTopic(cluster, DELETED_QUEUE)
}

/** Leaves out who revoked each user, because a restore names its own user. */
export async function describeRevocations(cluster: Cluster): Promise<FixtureRevocation[]> {
  return (await listRevocations(cluster)).map(({ user, notBeforeMs }) => ({ user, notBeforeMs }))
}

export async function checkRevocationAndFormerSource(
  cluster: Cluster,
  noted: readonly FixtureRevocation[],
): Promise<void> {
  assert.partialDeepStrictEqual(noted, [{ user: REVOKED_USER }])
  assert.deepEqual(await describeRevocations(cluster), noted)
  assert.equal(await configOf(cluster, LEFT_LETTERS, FORMER_SOURCES_CONFIG), DELETED_QUEUE)
}

/** It deletes the config again, so that only the stored reach keeps the cluster from being strict. */
export async function narrowAclReach(cluster: Cluster): Promise<void> {
  for (const reach of ['copies', null]) await alterConfig(cluster, { type: 'broker', name: '' }, { [ACL_REACH]: reach })
}

/** Needs an authorizer. */
export async function describeAclReach(nodes: FixtureEndpoints): Promise<AclReach> {
  const { acls } = (await requestJson(nodes, 'GET /api/v1/cluster')) as { acls?: { reach: AclReach } }
  return acls?.reach ?? 'strict'
}

async function configOf(cluster: Cluster, topic: string, config: string): Promise<string | null | undefined> {
  const configs = await describeConfig(cluster, { type: 'topic', name: topic })
  return configs.find(({ name }) => name === config)?.value
}
