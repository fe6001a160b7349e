// Copies client quotas from a cluster link's source to its destination. The link records the values that it sets in its
// state topic, and leaves an operator's values alone. It stops changing quotas once a topic is promoted, because
// clients then run in the destination.

import type { LinkProblem, LinkProblemSeverity } from '#foundation/base/features/link-report.ts'
import { listQuotas } from '#clients/client/admin/quotas.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { alterClientQuotas } from '#foundation/protocol/messages/alter-client-quotas.ts'
import {
  normalizeQuotaAddress,
  type QuotaEntity,
  quotaEntityKey,
  quotaEntityProblem,
  quotaValueProblem,
} from '#foundation/security/client-quota.ts'
import { changeInBatches } from './batch-changes.ts'
import { readMovedQuotas } from './fail-back.ts'
import { readLinkState } from './state-topic.ts'
import {
  type LinkScope,
  withAclHint,
  NOT_YET_COPIED_MESSAGE,
  type LinkMetadataSyncOptions,
  type LinkMetadataSyncResult,
} from './scope.ts'

interface Quota {
  readonly entity: QuotaEntity
  readonly name: string
  readonly value: number
}

const keyOf = ({ entity, name }: Quota): string => `${quotaEntityKey(entity)} ${name}`
/**
 * The quota's entry in the link's state topic. It includes the value, so that the link stops managing a quota once an
 * operator changes it.
 */
const itemOf = (quota: Quota): string => `${keyOf(quota)}=${quota.value}`

function textOf({ entity, name, value }: Quota): string {
  const who = Object.entries(entity).map(([type, name]) => `${type} ${name ?? '(default)'}`)
  return `${name}=${value} of ${who.join(' and ')}`
}

const partsOf = (entity: QuotaEntity) =>
  Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))

const problemOf = ({ entity, name, value }: Quota): string | undefined =>
  quotaEntityProblem(partsOf(entity)) ?? quotaValueProblem(entity, name, value)

async function readQuotas(cluster: Cluster, which: string): Promise<Map<string, Quota>> {
  const listed = await withAclHint(`DescribeConfigs on ${which}`, listQuotas(cluster))
  const quotas = listed.flatMap(({ entity, values }) =>
    Object.entries(values).map(([name, value]) => {
      const quota = { entity, name, value }
      const { ip } = entity
      return typeof ip === 'string' && problemOf(quota) === undefined
        ? { ...quota, entity: { ip: normalizeQuotaAddress(ip) } }
        : quota
    }),
  )
  return new Map(quotas.map((quota) => [keyOf(quota), quota]))
}

const ONLY_HERE =
  'it is only in this cluster, and stays in effect; if the source has removed it, remove it with "chronik quota remove"'

/** A quota that cannot be copied does not block the others. Throws LinkError and the client's errors. */
export async function syncQuotas(scope: LinkScope, options: LinkMetadataSyncOptions): Promise<LinkMetadataSyncResult> {
  const { destination } = scope
  // `namesPending` reports the changes that a dry run would make as problems, because no real run will follow.
  const { dryRun, namesPending = false } = options
  const isFollowed = options.promoted.length === 0
  const source = await readQuotas(scope.source, 'the source cluster')
  const present = await readQuotas(destination, 'this cluster')
  const recorded = await readLinkState(scope, 'quota')
  const hasOwn = [...present].some(
    ([key, existing]) => source.get(key)?.value !== existing.value && !recorded.has(itemOf(existing)),
  )
  // If this link leads back to a former source, it also manages the quotas that the first link copied from there.
  const moved =
    isFollowed && hasOwn ? await withAclHint('Describe on the source cluster', readMovedQuotas(scope)) : undefined
  const isManaged = (quota: Quota): boolean => recorded.has(itemOf(quota)) || moved?.has(itemOf(quota)) === true
  const problems: LinkProblem[] = []
  const note = (severity: LinkProblemSeverity, quota: Quota, message: string): void =>
    void problems.push({ kind: 'quota', severity, name: textOf(quota), message })
  const changed: Quota[] = []
  for (const [key, quota] of source) {
    const existing = present.get(key)
    if (existing?.value === quota.value) continue
    const problem = problemOf(quota)
    if (problem !== undefined) note('error', quota, `not copied: ${problem}`)
    else if (existing !== undefined && !isManaged(existing))
      note('warning', quota, `not copied: it was set to ${existing.value} here`)
    else if (!isFollowed) note('warning', quota, 'not copied: quotas are not followed after a promotion')
    else if (namesPending) note('warning', quota, NOT_YET_COPIED_MESSAGE)
    else changed.push(quota)
  }
  const leftOut = problems.length
  const removed: Quota[] = []
  for (const [key, quota] of present) {
    if (source.has(key)) continue
    if (isFollowed && isManaged(quota)) removed.push(quota)
    else note('warning', quota, ONLY_HERE)
  }
  if (!dryRun && isFollowed) {
    await options.beforeChange?.()
    await recorded.add(changed.map(itemOf))
  }
  const unset = await alter(destination, changed, { remove: false, validateOnly: dryRun })
  const kept = await alter(destination, removed, { remove: true, validateOnly: dryRun })
  for (const [quota, reason] of [...unset, ...kept]) note('error', quota, reason)
  if (!dryRun && isFollowed) {
    // Keep the state topic entries of values that could not be replaced or removed, so that the link still manages
    // them.
    const replaced = new Set(
      [...changed, ...removed].filter((quota) => !unset.has(quota) && !kept.has(quota)).map(keyOf),
    )
    const staying = [...present.values()].filter((quota) => !replaced.has(keyOf(quota)))
    await recorded.keepOnly([...source.values(), ...staying].map(itemOf))
  }
  return { count: source.size - leftOut - unset.size, problems }
}

/** Sets or removes the quotas. Returns why each rejected one was rejected. */
async function alter(
  cluster: Cluster,
  quotas: readonly Quota[],
  { remove, validateOnly }: Record<'remove' | 'validateOnly', boolean>,
): Promise<Map<Quota, string>> {
  const refused = new Map<Quota, string>()
  // One request per quota name, because a request may name an entity only once and has one result per entity.
  for (const same of Map.groupBy(quotas, ({ name }) => name).values()) {
    const sent = changeInBatches(cluster, same, async (connection, some) => {
      const entries = some.map(({ entity, name: key, value }) => ({
        entity: partsOf(entity),
        ops: [{ key, value, remove }],
      }))
      return (await connection.request(alterClientQuotas, () => ({ entries, validateOnly }))).entries
    })
    for (const [quota, reason] of await withAclHint('AlterConfigs on this cluster', sent)) refused.set(quota, reason)
  }
  return refused
}
