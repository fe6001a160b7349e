// Plans the changes for the `quotas` section of a cluster file.

import { alterQuotas, listQuotas } from '#clients/client/admin/quotas.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { userNameProblem } from '#foundation/security/user-names.ts'
import { type PlanContext, requireClusterOperation, requireWithinBrokerLimit } from './plan-context.ts'
import type { ApplyStep } from './plan.ts'
import { quotaName } from './quota-entries.ts'

export async function planQuotas(context: PlanContext): Promise<ApplyStep[]> {
  const { cluster, spec, prune, plan } = context
  if (spec.quotas.size === 0 && !prune.has('quotas')) return []
  const existing = new Map((await listQuotas(cluster)).map((quota) => [quotaName(quota.entity), quota]))
  const steps: ApplyStep[] = []
  let count = existing.size
  for (const name of new Set([...existing.keys(), ...spec.quotas.keys()])) {
    const declared = spec.quotas.get(name)
    const { entity } = (existing.get(name) ?? declared)!
    const values = existing.get(name)?.values ?? {}
    // `--prune` selects an entity that has a user by the user's name, whatever its client id.
    const owner = [entity.user, entity['client-id'], entity.ip].find((part) => part !== undefined) ?? '*'
    const wanted = new Map<string, number | null>(Object.entries(values))
    if (prune.covers('quotas', owner)) for (const key of wanted.keys()) wanted.set(key, null)
    for (const [key, { value }] of declared?.config ?? []) wanted.set(key, value)
    const changes = [...wanted].filter(([key, value]) => value !== (values[key] ?? null))
    if (changes.length === 0) continue
    if (declared !== undefined && /\*|\$\{/.test(name))
      plan.warnings.add(`${declared.at}: ${name} matches only exactly that name`)
    const problem = existing.has(name) ? undefined : userNameProblem(entity.user ?? '')
    if (problem !== undefined) plan.problems.push(`${declared!.at}: ${problem}`)
    const isGone = [...wanted.values()].every((value) => value === null)
    const details = changes.map(([key, value]) => `${key}: ${values[key] ?? 'none'} -> ${value ?? 'none'}`)
    plan.add(isGone ? 'delete' : existing.has(name) ? 'update' : 'create', 'quota', name, details)
    count += Number(!existing.has(name)) - Number(isGone)
    steps.push(() => alterQuotas(cluster, entity, Object.fromEntries(changes)))
  }
  if (steps.length > 0) requireClusterOperation(context, AclOperation.alterConfigs, 'quotas')
  if (count > existing.size) requireWithinBrokerLimit(context, 'chronik.quotas.max', count)
  return steps
}
