// Keeps the client quotas that a link set equal to the source's. A value that an operator set here stays.

import { alterQuotas, listQuotas } from '../../client/admin-quotas.ts'
import type { Cluster } from '../../client/cluster.ts'
import {
  quotaAddress,
  type QuotaEntity,
  quotaEntityKey,
  quotaEntityProblem,
  quotaValueProblem,
} from '../../security/client-quota.ts'
import { Ledger } from './ledger.ts'
import { type LinkScope, needing, type SyncOptions, type SyncResult } from './scope.ts'

interface Quota {
  readonly entity: QuotaEntity
  readonly name: string
  readonly value: number
}

const keyOf = ({ entity, name }: Quota): string => `${quotaEntityKey(entity)} ${name}`
/** Stored in the ledger. It includes the value, so that a quota that an operator changes stops being the link's. */
const itemOf = (quota: Quota): string => `${keyOf(quota)}=${quota.value}`

function textOf({ entity, name, value }: Quota): string {
  const who = Object.entries(entity).map(([type, one]) => `${type} ${one ?? '(default)'}`)
  return `quota ${name}=${value} of ${who.join(' and ')}`
}

const problemOf = ({ entity, name, value }: Quota): string | undefined =>
  quotaEntityProblem(
    Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
  ) ?? quotaValueProblem(entity, name, value)

async function readQuotas(cluster: Cluster, which: string): Promise<Map<string, Quota>> {
  const listed = await needing(`DescribeConfigs on ${which}`, listQuotas(cluster))
  const quotas = listed.flatMap(({ entity, values }) =>
    Object.entries(values).map(([name, value]) => {
      const quota = { entity, name, value }
      const { ip } = entity
      return typeof ip === 'string' && problemOf(quota) === undefined
        ? { ...quota, entity: { ip: quotaAddress(ip) } }
        : quota
    }),
  )
  return new Map(quotas.map((quota) => [keyOf(quota), quota]))
}

/** Throws LinkError and the client's errors. */
export async function syncQuotas(
  scope: LinkScope,
  { promoted, dryRun }: SyncOptions,
): Promise<SyncResult> {
  const { destination } = scope
  const source = await readQuotas(scope.source, 'the source cluster')
  const present = await readQuotas(destination, 'this cluster')
  const ledger = await Ledger.read(scope, 'quota')
  const notes: string[] = []
  const changed: Quota[] = []
  for (const [key, quota] of source) {
    const here = present.get(key)
    if (here?.value === quota.value) continue
    let reason = problemOf(quota)
    if (here !== undefined && !ledger.has(itemOf(here)))
      reason ??= `it was set to ${here.value} here`
    if (promoted.length > 0) reason ??= 'quotas are not followed after a promotion'
    if (reason === undefined) changed.push(quota)
    else notes.push(`${textOf(quota)} is not copied: ${reason}`)
  }
  if (!dryRun && promoted.length === 0) {
    const set = ({ entity, name }: Quota, value: number | null): Promise<void> =>
      needing('AlterConfigs on this cluster', alterQuotas(destination, entity, { [name]: value }))
    await ledger.add(changed.map(itemOf))
    for (const quota of changed) await set(quota, quota.value)
    for (const [key, quota] of present) {
      if (!source.has(key) && ledger.has(itemOf(quota))) await set(quota, null)
    }
    await ledger.keepOnly(Array.from(source.values(), itemOf))
  }
  return { count: source.size - notes.length, notes }
}
