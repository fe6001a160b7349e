// Restores cluster-level settings: users, ACLs, quotas and cluster-wide configs. Existing settings in the target are
// left unchanged. It also restores the revocations of users' tokens and certificates.

import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { unmatchedUserGroupWarnings } from '#clients/client/admin/user-groups.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { alterQuotas, listQuotas } from '#clients/client/admin/quotas.ts'
import { revokeUser } from '#clients/client/admin/revocations.ts'
import { callController } from '#clients/client/admin/topics.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import { alterUserScramCredentials } from '#foundation/protocol/messages/alter-user-scram-credentials.ts'
import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import { quotaEntityKey } from '#foundation/security/client-quota.ts'
import { SCRAM_MECHANISMS } from '#foundation/security/sasl/scram-credential.ts'
import { type AccessPlan, aclItem, quotaItem, recordAccess, userItem } from './access-history.ts'
import type { RestoreFailure } from './restore-failures.ts'
import { forEachPipelined } from './pipelined.ts'
import { restoreAclReach } from './restored-acl-reach.ts'
import { restoredAclsOf } from './restored-acls.ts'

export interface RestoredSettings {
  readonly users: number
  readonly accessRules: number
  readonly quotas: number
  readonly configs: number
  /** Human-readable descriptions of the settings that were not restored. */
  readonly leftOut: readonly string[]
}

type Settings = Pick<
  MetadataState,
  | 'clusterId'
  | 'users'
  | 'accessRules'
  | 'features'
  | 'clientQuotas'
  | 'brokerConfigs'
  | 'delegationTokens'
  | 'revocations'
>

const TOPIC_DEFAULTS: ReadonlySet<string> = new Set(
  Object.values(topicConfigs).flatMap(({ synonyms }) => synonyms.map(({ name }) => name)),
)

export type RestoredConfigs = Pick<RestoredSettings, 'configs' | 'leftOut'>

/**
 * Restores cluster-wide configs. Idempotent. `isInUse` means that the target has topics of its own. Throws KafkaError,
 * RequestError.
 */
export async function restoreConfigs(
  cluster: Cluster,
  settings: Settings,
  { isInUse }: { readonly isInUse: boolean },
): Promise<RestoredConfigs> {
  // The reach says what a Deny covers beyond what it names, such as a topic's dead letters.
  const leftOut = await restoreAclReach(cluster, settings, { isInUse })
  const configs = await restoreDefaults(cluster, { ...settings, isInUse }, leftOut)
  const ofNodes = [...settings.brokerConfigs.keys()].filter((name) => name !== '')
  if (ofNodes.length > 0) leftOut.push(`dynamic configs of individual nodes (${ofNodes.join(', ')})`)
  return { configs, leftOut }
}

/**
 * Restores revocations, quotas, ACLs and users. This admits clients, so call it once the topics exist. Users come last:
 * a client that can authenticate before its ACLs exist is denied, and librdkafka then fails its queued records.
 * Idempotent. Items that the cluster rejects are added to `failures`. Throws KafkaError, RequestError.
 */
export async function restoreSecuritySettings(
  cluster: Cluster,
  { metadata: settings, access }: { readonly metadata: Settings; readonly access: AccessPlan },
  before: RestoredConfigs,
  failures: RestoreFailure[],
): Promise<RestoredSettings> {
  const leftOut = [...before.leftOut]
  const notes = { leftOut, failures, removed: new Set(access.removed.map(({ key }) => key)) }
  await restoreRevocations(cluster, settings, notes)
  const quotas = await restoreQuotas(cluster, settings, notes)
  const accessRules = await restoreAcls(cluster, settings, access, notes).catch((error: unknown) => {
    failures.push(failureOf('ACLs, and therefore users', error))
    return undefined
  })
  // Restore no users if the ACLs failed, because a missing ACL may be a deny rule.
  const users = accessRules === undefined ? 0 : await restoreUsers(cluster, settings.users, notes)
  // The state topic lists what the cluster has had, so that a later restore can tell what an operator has removed.
  await recordAccess(cluster, settings).catch((error: unknown) => {
    if (!(error instanceof KafkaError || error instanceof ProduceError)) throw error
    leftOut.push(
      `the record in ${RESTORE_STATE_TOPIC} that keeps another restore from bringing back removed users, ` +
        `ACLs and quotas: ${error.message}`,
    )
  })
  if (settings.delegationTokens.size > 0) leftOut.push('delegation tokens')
  return { users, accessRules: accessRules ?? 0, quotas, configs: before.configs, leftOut }
}

/** Makes the target skip the old cluster's producer ids, because those producers may still be running. */
export async function reserveOldProducerIds(
  cluster: Cluster,
  { nextProducerId }: Pick<MetadataState, 'nextProducerId'>,
): Promise<void> {
  // The old cluster may have assigned more ids while the backup ran, so the target skips a wide margin.
  const usedBelow = Math.max(1, nextProducerId)
  await callController(cluster, true, async (connection) => {
    const answer = await connection.request(initProducerId, () => ({
      transactionalId: null,
      transactionTimeoutMs: 0,
      usedBelow,
    }))
    throwIfError(answer.errorCode, 'producer ids')
  })
}

interface Notes {
  readonly leftOut: string[]
  readonly failures: RestoreFailure[]
  /** The keys of the users, ACLs and quotas that the target once had and no longer has. They are not restored. */
  readonly removed: ReadonlySet<string>
}

/** Rethrows the error unless the cluster rejected only this item. */
function failureOf(what: string, error: unknown): RestoreFailure {
  if (!(error instanceof KafkaError) || error.retriable) throw error
  return { what, error }
}

async function restoreRevocations(cluster: Cluster, { revocations }: Settings, { failures }: Notes): Promise<void> {
  await forEachPipelined(revocations, async ([user, { notBeforeMs }]) => {
    await revokeUser(cluster, user, notBeforeMs).catch((error: unknown) => {
      failures.push(failureOf(`the revocation of user ${user}`, error))
    })
  })
}

async function restoreUsers(
  cluster: Cluster,
  users: ReadonlyMap<string, UserImage>,
  { leftOut, failures, removed }: Notes,
): Promise<number> {
  if (users.size === 0) return 0
  const there = new Set((await listUsers(cluster)).map(({ name }) => name))
  let count = 0
  await forEachPipelined(users, async ([name, credentials]) => {
    if (removed.has(userItem(name).key)) return
    if (there.has(name)) {
      leftOut.push(`user ${name}, who already exists`)
      return
    }
    const upsertions = Array.from(credentials, ([mechanism, { iterations, salt, ...keys }]) => ({
      name,
      mechanism: SCRAM_MECHANISMS[mechanism].number,
      iterations,
      salt,
      keys,
      saltedPassword: new Uint8Array(0),
    }))
    await callController(cluster, true, async (connection) => {
      const changes = { deletions: [], upsertions }
      const { results } = await connection.request(alterUserScramCredentials, () => changes)
      for (const { errorCode, errorMessage } of results) {
        throwIfError(errorCode, `user ${name}`, errorMessage)
      }
    }).then(
      () => (count += 1),
      (error: unknown) => failures.push(failureOf(`user ${name}`, error)),
    )
  })
  return count
}

/** Returns the number of ACLs that the cluster lacked. */
async function restoreAcls(
  cluster: Cluster,
  settings: Settings,
  { added }: AccessPlan,
  { leftOut, removed }: Notes,
): Promise<number> {
  // An ACL for a subnet or a user group that the old cluster did not enforce is deactivated: it gets a host that
  // matches no client.
  const { acls, deactivated } = restoredAclsOf(settings)
  const rules = acls.filter((acl) => !removed.has(aclItem(acl).key))
  if (rules.length === 0) return 0
  try {
    await addAcls(cluster, rules)
    for (const warning of await unmatchedUserGroupWarnings(cluster, rules)) {
      leftOut.push(`the effect of ACLs for user groups, including Denies, because ${warning}`)
    }
    for (const acl of deactivated) {
      leftOut.push(
        `the effect of the ACL "${formatAclBinding(acl)}", which matched no client and is restored as inactive ` +
          '(docs/operations/upgrade.md#inactive-acls)',
      )
    }
    return added.filter(({ kind }) => kind === 'acl').length
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'SECURITY_DISABLED') throw error
    leftOut.push('ACLs, because this cluster has no authorizer (authorizer.class.name)')
    return 0
  }
}

async function restoreQuotas(
  cluster: Cluster,
  { clientQuotas }: Settings,
  { leftOut, failures, removed }: Notes,
): Promise<number> {
  if (clientQuotas.size === 0) return 0
  const there = new Map((await listQuotas(cluster)).map(({ entity, values }) => [quotaEntityKey(entity), values]))
  let count = 0
  await forEachPipelined(clientQuotas, async ([key, { entity, values }]) => {
    const own = there.get(key)
    const { key: item, text: what } = quotaItem(entity)
    if (removed.has(item)) return
    if (own === undefined) {
      await alterQuotas(cluster, entity, Object.fromEntries(values)).then(
        () => (count += 1),
        (error: unknown) => failures.push(failureOf(what, error)),
      )
    } else if ([...values].some(([name, value]) => own[name] !== value)) {
      leftOut.push(`${what}, which are already set`)
    }
  })
  return count
}

/** Restores the cluster-wide dynamic broker configs. Returns how many were set. */
async function restoreDefaults(
  cluster: Cluster,
  { brokerConfigs, isInUse }: Settings & { readonly isInUse: boolean },
  leftOut: string[],
): Promise<number> {
  const configs = brokerConfigs.get('') ?? new Map<string, string>()
  if (configs.size === 0) return 0
  const resource = { type: 'broker', name: '' } as const
  const entries = await describeConfig(cluster, resource)
  const set = entries.filter(({ source }) => source === 'default of all nodes')
  const there = new Map(set.map(({ name, value }) => [name, value]))
  let count = 0
  for (const [name, value] of configs) {
    const own = there.get(name)
    if (own === value) continue
    if (own !== undefined) {
      leftOut.push(`cluster-wide config ${name}, which is already set`)
      continue
    }
    // Skip topic defaults if the target has its own topics. A shorter retention, for example, would delete their
    // records.
    if (isInUse && TOPIC_DEFAULTS.has(name)) {
      leftOut.push(`cluster-wide config ${name}=${value}, which would change the existing topics`)
      continue
    }
    try {
      await alterConfig(cluster, resource, { [name]: value })
      count += 1
    } catch (error) {
      if (!(error instanceof KafkaError) || error.retriable) throw error
      leftOut.push(`${name}=${value}: ${error.explanation}`)
    }
  }
  return count
}
