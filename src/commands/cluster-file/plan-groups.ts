// Plans the changes for the `groups` section of a cluster file. It changes only configs, never members or offsets.

import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { alterConfigsInBulk } from '#clients/client/admin/bulk-changes.ts'
import { configsOfResources, listConfiguredGroups } from '#clients/client/admin/configs.ts'
import { DeadLetterRisks } from '#clients/client/admin/dead-letter-risks.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { configDifferenceLines, configDifferences, locatedRefusal, overridesIn } from './config-values.ts'
import type { DefaultsPlan } from './plan-cluster.ts'
import { type PlanContext, unlessClusterDenies } from './plan-context.ts'
import { type ApplyStep, refusalMessages } from './plan.ts'
import type { DeclaredGroup } from './spec.ts'
import type { TopicReferences } from './topic-references.ts'

const UNDECLARED: DeclaredGroup = { at: '--prune groups', config: new Map() }

export async function planGroupConfigs(
  context: PlanContext,
  references: TopicReferences,
  defaults: DefaultsPlan,
): Promise<ApplyStep> {
  const { cluster, spec, prune, plan } = context
  // A pruned topic may be the dead-letter topic of any group.
  const listed =
    prune.has('groups') || prune.has('topics') ? await unlessClusterDenies(listConfiguredGroups(cluster)) : []
  if (listed === undefined && prune.has('groups')) {
    plan.problems.push(
      '--prune groups: listing group configs needs describeConfigs on the cluster, and Chronik or Kafka 4.1',
    )
  }
  const names = [...new Set([...spec.groups.keys(), ...(listed ?? [])])]
  const altered: { name: string; changes: ReadonlyMap<string, string | null> }[] = []
  const risks = new DeadLetterRisks(cluster)
  for (const [name, entries] of await configsOfResources(cluster, 'group', names)) {
    const { at, config } = spec.groups.get(name) ?? UNDECLARED
    const isPruned = prune.covers('groups', name)
    if (entries instanceof KafkaError) {
      if (spec.groups.has(name) || isPruned) plan.problems.push(`${at}: ${entries.message}`)
      continue
    }
    const overrides = overridesIn(entries)
    const changes = configDifferences(groupConfigs, overrides, config, () => isPruned)
    references.addGroup(name, new Map([...overrides, ...changes]))
    if (changes.size === 0) continue
    altered.push({ name, changes })
    plan.add('update', 'group', name, configDifferenceLines(entries, changes))
    // Turning dead letters off can lose failed records, so it needs the user's consent (`--allow`).
    for (const risk of await risks.of({ groupId: name, overrides, changes }))
      plan.needs('shorter-retention', `group ${name}: ${risk}`)
  }
  for (const [name, { message }] of await alterConfigsInBulk(cluster, 'group', altered, { validateOnly: true })) {
    const { at, config } = spec.groups.get(name) ?? UNDECLARED
    // A refusal is excused if it is only due to a cluster default that the plan changes first.
    if (!defaults.excuses(message, config)) plan.problems.push(locatedRefusal(groupConfigs, config, at, message))
  }
  return async () => refusalMessages(await alterConfigsInBulk(cluster, 'group', altered, { validateOnly: false }))
}
