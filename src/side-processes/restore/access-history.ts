// Keeps a repeated restore from bringing back users, ACLs and quotas that an operator has removed since (decision
// 0105). Each restore records which of the backup's items the target cluster has in its state topic. An item that is in
// the state topic but no longer in the cluster was removed on purpose.

import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { listQuotas } from '#clients/client/admin/quotas.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { type AclBinding, formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import { type QuotaEntity, quotaEntityKey } from '#foundation/security/client-quota.ts'
import { aclSetItem, StoredSet } from './stored-set.ts'
import { restoredAclsOf } from './restored-acls.ts'

type BackedUpAccess = Pick<MetadataState, 'clusterId' | 'users' | 'accessRules' | 'features' | 'clientQuotas'>

export interface AccessItem {
  readonly kind: 'user' | 'acl' | 'quota'
  /** The item's key in the state topic, so its format must not change. */
  readonly key: string
  readonly text: string
}

export const userItem = (name: string): AccessItem => ({ kind: 'user', key: `user ${name}`, text: `user ${name}` })

export const aclItem = (acl: AclBinding): AccessItem => ({
  kind: 'acl',
  key: `acl ${aclSetItem(acl)}`,
  text: `ACL "${formatAclBinding(acl)}"`,
})

export function quotaItem(entity: QuotaEntity): AccessItem {
  const who = Object.entries(entity).map(([type, name]) => `${type} ${name ?? '(default)'}`)
  return { kind: 'quota', key: `quota ${quotaEntityKey(entity)}`, text: `quotas of ${who.join(' and ')}` }
}

/** The backup's items that the target lacks. */
export interface AccessPlan {
  readonly added: readonly AccessItem[]
  /** The target has had these, so they stay removed. */
  readonly removed: readonly AccessItem[]
  /** Set if it is unknown which of them the target has had, to the reason and the remedy. */
  readonly refusal?: string
}

export const NO_ACCESS_CHANGES: AccessPlan = { added: [], removed: [] }

/**
 * Changes nothing. `isSameCluster` means that the target is the cluster that was backed up, and `isEmpty` that it has
 * no topics except internal ones. Throws KafkaError, RequestError.
 */
export async function planAccess(
  cluster: Cluster,
  backedUp: BackedUpAccess,
  {
    isSameCluster,
    isEmpty,
    restoresRemoved,
  }: Readonly<Record<'isSameCluster' | 'isEmpty' | 'restoresRemoved', boolean>>,
): Promise<AccessPlan> {
  const { absent } = await compareAccess(cluster, backedUp)
  if (absent.length === 0 || restoresRemoved) return { added: absent, removed: [] }
  if (isSameCluster) return { added: [], removed: absent }
  const recorded = await recordedItemsOf(cluster, backedUp).catch((error: unknown) => {
    if (error instanceof KafkaError) return error
    throw error
  })
  if (recorded instanceof KafkaError) {
    // A user who may not describe the topic is refused even if it does not exist. That must not stop the first restore
    // into a new cluster.
    if (isEmpty && recorded.error === 'TOPIC_AUTHORIZATION_FAILED') return { added: absent, removed: [] }
    const refusal =
      `${RESTORE_STATE_TOPIC} can't be read, so users, ACLs and quotas that you have removed might come back (${recorded.message}): ` +
      'make the topic readable, restore only topics with --topic, or accept that with --restore-removed'
    return { ...NO_ACCESS_CHANGES, refusal }
  }
  return {
    added: absent.filter(({ key }) => !recorded.has(key)),
    removed: absent.filter(({ key }) => recorded.has(key)),
  }
}

/** Records the backup's items that the target has now. Throws KafkaError, RequestError, ProduceError. */
export async function recordAccess(cluster: Cluster, backedUp: BackedUpAccess): Promise<void> {
  const { present } = await compareAccess(cluster, backedUp)
  if (present.length > 0) await (await recordedItemsOf(cluster, backedUp)).add(present.map(({ key }) => key))
}

/** Whether an earlier restore has dealt with the user. False if that is unknown. Throws RequestError. */
export const isUserRecorded = (cluster: Cluster, backedUp: BackedUpAccess, name: string): Promise<boolean> =>
  recordedItemsOf(cluster, backedUp).then(
    (recorded) => recorded.has(userItem(name).key),
    (error: unknown) => {
      if (error instanceof KafkaError) return false
      throw error
    },
  )

const recordedItemsOf = (cluster: Cluster, { clusterId }: BackedUpAccess): Promise<StoredSet> =>
  StoredSet.read(cluster, { topic: RESTORE_STATE_TOPIC, kind: 'access', sourceClusterId: clusterId })

async function compareAccess(
  cluster: Cluster,
  backedUp: BackedUpAccess,
): Promise<Record<'present' | 'absent', AccessItem[]>> {
  const { users, clientQuotas } = backedUp
  const { acls } = restoredAclsOf(backedUp)
  const ownAcls = acls.length === 0 ? undefined : await readAcls(cluster)
  const own = [
    ...(users.size === 0 ? [] : await listUsers(cluster)).map(({ name }) => userItem(name)),
    ...(ownAcls ?? []).map(aclItem),
    ...(clientQuotas.size === 0 ? [] : await listQuotas(cluster)).map(({ entity }) => quotaItem(entity)),
  ]
  const keys = new Set(own.map(({ key }) => key))
  const items = [
    ...Array.from(users.keys(), userItem),
    // A target without an authorizer gets no ACLs.
    ...(ownAcls === undefined ? [] : acls.map(aclItem)),
    ...Array.from(clientQuotas.values(), ({ entity }) => quotaItem(entity)),
  ]
  return { present: items.filter(({ key }) => keys.has(key)), absent: items.filter(({ key }) => !keys.has(key)) }
}
