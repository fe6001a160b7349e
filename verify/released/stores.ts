// The part of a fixture that is in object stores: the bucket of a tiered topic, and a backup of the cluster. Both are directory
// stores, packed beside the nodes' data directories.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { addAcls, findAcls } from '#clients/client/admin/acls.ts'
import { alterQuotas, listQuotas } from '#clients/client/admin/quotas.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { listUsers, setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type AclBinding, PatternType, Permission, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { FixtureSecurityState } from './fixture.ts'
import type { ProduceRecorder } from './notes.ts'

export const TIERED_TOPIC = 'tiered'

/** An ACL on an unused resource, so that the fixture's anonymous clients keep access to everything else. */
const ACL: AclBinding = {
  resourceType: AclResource.topic,
  resourceName: 'billing.',
  patternType: PatternType.prefixed,
  principal: 'User:billing',
  host: ACL_WILDCARD,
  operation: AclOperation.read,
  permission: Permission.allow,
}

export const storeConfigs = (root: string): Readonly<Record<string, string>> => ({
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
  'chronik.object.store': `file://${bucketPath(root)}`,
})

export const bucketPath = (root: string): string => path.join(root, 'bucket')
export const backupPath = (root: string): string => path.join(root, 'backup')

/** The arguments that name a fixture's backup and its key for `chronik backup` and `chronik restore`. The key never changes. */
export function backupArguments(root: string): string[] {
  const keyFile = path.join(root, 'backup.key')
  writeFileSync(keyFile, 'the key of the backups in the fixtures of released builds\n', { mode: 0o600 })
  return ['--store', backupPath(root), '--key-file', keyFile]
}

/** Creates a tiered topic with several closed segments, a user, an ACL and a quota. */
export async function writeTieredAndSecurityData(
  cluster: Cluster,
  notes: ProduceRecorder,
  replicas: number,
): Promise<void> {
  const configs = {
    'remote.storage.enable': 'true',
    'retention.ms': '-1',
    'local.retention.bytes': '1',
    'segment.bytes': '4096',
  }
  await createTopic(cluster, { name: TIERED_TOPIC, partitions: 1, replicationFactor: replicas, configs })
  const producer = notes.producer()
  for (let i = 0; i < 60; i++) {
    const value = Buffer.from(`old record ${i} `.padEnd(300, '.'))
    await notes.send(producer, { topic: TIERED_TOPIC, partition: 0, key: null, value })
  }
  await producer.close()
  await setPassword(cluster, 'billing', 'a password in a fixture')
  await addAcls(cluster, [ACL])
  await alterQuotas(cluster, { user: 'billing' }, { producer_byte_rate: 1_000_000 })
}

export async function describeSecurity(cluster: Cluster): Promise<FixtureSecurityState> {
  return {
    users: await listUsers(cluster),
    acls: await findAcls(cluster, MATCH_ALL_ACL_FILTER),
    quotas: await listQuotas(cluster),
  }
}
