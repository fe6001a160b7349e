// Restores the configs of groups. A config that the target cluster already sets for a group stays as it is.

import { deadLetterListOf } from '#foundation/base/config/topic/queue-configs.ts'
import { DEAD_LETTER_TOPICS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { GROUP_DEAD_LETTER_TOPIC_CONFIG } from '#clients/client/admin/dead-letter-routes.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { isRenamed, type TopicToRestore } from './chosen-topics.ts'
import { readBackedUpGroupOffsets } from './group-offsets.ts'
import { forEachPipelined } from './pipelined.ts'
import type { RestoreFailure } from './restore-failures.ts'
import type { RestorePlan } from './restore-plan.ts'

type OverridesByGroup = ReadonlyMap<string, ReadonlyMap<string, string>>

/**
 * A worker's default group has the name of its topic. Returns the configs for the default groups of the renamed topics,
 * with only the dead-letter route of that topic, which still has the old names.
 */
export function configsOfRenamedDefaultGroups(
  backedUp: OverridesByGroup,
  topics: readonly TopicToRestore[],
): OverridesByGroup {
  return new Map(
    topics.filter(isRenamed).flatMap(({ name, formerName }) => {
      if (!backedUp.has(formerName) || backedUp.has(name)) return []
      const configs = new Map(backedUp.get(formerName))
      const letters = deadLetterListOf(configs).get(formerName)
      configs.delete(DEAD_LETTER_TOPICS_CONFIG)
      if (letters !== undefined) configs.set(DEAD_LETTER_TOPICS_CONFIG, `${formerName}:${letters}`)
      return [[name, configs] as const]
    }),
  )
}

/**
 * A full restore sets the configs of all groups. One of single topics sets those of their groups that the cluster does
 * not have, and leaves the dead-letter routes to dead-letter-routes.ts. Throws ObjectStoreError, KafkaError,
 * RequestError.
 */
export async function chooseGroupConfigs(
  { cluster, topics: names }: { readonly cluster: Cluster; readonly topics: readonly string[] | undefined },
  { backup, metadata: { groupConfigs } }: Pick<RestorePlan, 'backup' | 'metadata'>,
  topics: readonly TopicToRestore[],
): Promise<OverridesByGroup> {
  const added = new Map(configsOfRenamedDefaultGroups(groupConfigs, topics))
  if (names !== undefined && groupConfigs.size > 0) {
    for await (const { group } of readBackedUpGroupOffsets(backup, topics))
      if (groupConfigs.has(group)) added.set(group, groupConfigs.get(group)!)
  }
  if (added.size > 0) for (const { groupId } of await listAllGroups(cluster)) added.delete(groupId)
  const newNames = new Map(topics.map(({ formerName, name }) => [formerName, name]))
  const chosen = new Map(names === undefined ? groupConfigs : [])
  for (const [group, backedUp] of added) {
    const configs = new Map(backedUp)
    const letters = newNames.get(configs.get(GROUP_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? '')
    for (const name of [DEAD_LETTER_TOPICS_CONFIG, GROUP_DEAD_LETTER_TOPIC_CONFIG]) configs.delete(name)
    if (letters !== undefined) configs.set(GROUP_DEAD_LETTER_TOPIC_CONFIG, letters)
    if (configs.size > 0) chosen.set(group, configs)
  }
  return chosen
}

/**
 * Idempotent. Returns the number of configs that it set. Those that are already set go to `leftOut`, and those that the
 * cluster refuses to `failures`. Throws KafkaError, RequestError.
 */
export async function restoreGroupConfigs(
  cluster: Cluster,
  groupConfigs: OverridesByGroup,
  { leftOut, failures }: { readonly leftOut: string[]; readonly failures: RestoreFailure[] },
): Promise<number> {
  let count = 0
  await forEachPipelined(groupConfigs, async ([group, configs]) => {
    const resource = { type: 'group', name: group } as const
    const described = await describeConfig(cluster, resource).catch(refusalIn)
    if (described instanceof KafkaError) return void failures.push({ what: `group ${group}`, error: described })
    const there = new Map(described.filter(({ isDefault }) => !isDefault).map(({ name, value }) => [name, value]))
    const missing: (readonly [string, string])[] = []
    for (const [name, value] of configs) {
      if (!there.has(name)) missing.push([name, value])
      // The entries of that list are added one by one.
      else if (there.get(name) !== value && name !== DEAD_LETTER_TOPICS_CONFIG) {
        leftOut.push(`config ${name} of group ${group}, which is already set`)
      }
    }
    const refusalOf = (some: typeof missing): Promise<KafkaError | undefined> =>
      alterConfig(cluster, resource, Object.fromEntries(some)).then(() => undefined, refusalIn)
    // Set all configs at once, because some are valid only together. If that is rejected, set them one by one.
    if (missing.length === 0 || (await refusalOf(missing)) === undefined) {
      count += missing.length
      return
    }
    for (const [name, value] of missing) {
      const error = await refusalOf([[name, value]])
      const what = `${name}=${value} of group ${group} (a value that you set with "chronik group alter" is kept)`
      if (error === undefined) count += 1
      else failures.push({ what, error })
    }
  })
  return count
}

function refusalIn(error: unknown): KafkaError {
  if (!(error instanceof KafkaError) || error.retriable) throw error
  return error
}
