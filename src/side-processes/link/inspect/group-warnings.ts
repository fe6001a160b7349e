// The warnings of `chronik link check` about groups. A cluster link copies a group's offsets, but not its configs, and
// it copies the state of a Kafka Streams application only if the application's internal topics are selected.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import { configsOfResources, listConfiguredGroups } from '#clients/client/admin/configs.ts'
import { fetchClusterFeatureLevel } from '#clients/client/admin/feature-level.ts'
import type { ListedGroup } from '#clients/client/admin/group-list.ts'
import { findGroup } from '#clients/client/admin/groups.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { LinkScope } from '../metadata/scope.ts'
import { mapConcurrently } from './map-concurrently.ts'

/** From a Chronik source, a link copies a share group's dead-letter topics with its offsets. */
const DEAD_LETTER_CONFIGS = ['errors.deadletterqueue.topic.name', 'chronik.share.dead.letter.topics']

/** Names each streams group (KIP-1071), and what it needs in the destination. Throws the client's errors. */
export async function streamsGroupWarnings(scope: LinkScope, groups: readonly ListedGroup[]): Promise<string[]> {
  const groupIds = groups.filter(({ type }) => type === 'streams').map(({ groupId }) => groupId)
  if (groupIds.length === 0) return []
  const warnings = await mapConcurrently(
    groupIds,
    async (groupId) => `streams group ${groupId}: ${await internalTopicsAdvice(scope, groupId)}`,
  )
  if ((await fetchClusterFeatureLevel(scope.destination)) >= FeatureLevel.STREAMS_GROUPS) return warnings
  return [
    ...warnings,
    `streams groups can't start here below feature level ${FeatureLevel.STREAMS_GROUPS}: ` +
      'upgrade the nodes, and run "chronik cluster upgrade"',
  ]
}

async function internalTopicsAdvice({ source, includesTopic }: LinkScope, groupId: string): Promise<string> {
  const advice = 'promote its input, changelog and repartition topics together'
  try {
    const unselected = (await findGroup(source, groupId))?.internalTopics?.filter((name) => !includesTopic(name)) ?? []
    if (unselected.length === 0) return advice
    return `it would lose its state, because these internal topics are not selected: ${unselected.join(', ')}`
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return `${advice}; the source does not say which they are (${error.error})`
  }
}

/**
 * Names the group configs that the source sets, unless the destination has the same values. `isSelected` also applies
 * to group ids that only have configs. Throws the client's errors.
 */
export async function groupConfigWarnings(
  { source, destination }: LinkScope,
  groups: readonly ListedGroup[],
  isSelected: (groupId: string) => boolean,
): Promise<string[]> {
  const configured = await listConfiguredGroups(source).catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'CLUSTER_AUTHORIZATION_FAILED') return undefined
    throw error
  })
  // Without that list, ask about each group that uses configs.
  const groupIds = configured ?? groups.filter(({ type }) => type !== 'classic').map(({ groupId }) => groupId)
  const inSource = await configsOfResources(source, 'group', groupIds.filter(isSelected).toSorted())
  const inDestination = await configsOfResources(destination, 'group', [...inSource.keys()])
  const copied = (await source.anyConnection()).isChronik ? DEAD_LETTER_CONFIGS : []
  const warnings: string[] = []
  const unreadable: string[] = []
  for (const [groupId, entries] of inSource) {
    if (entries instanceof KafkaError) {
      unreadable.push(groupId)
      continue
    }
    const present = inDestination.get(groupId)
    const values = new Map(Array.isArray(present) ? present.map(({ name, value }) => [name, value]) : [])
    const missing = entries
      .filter(({ name, value, isDefault }) => !isDefault && !copied.includes(name) && values.get(name) !== value)
      .map(({ name, value }) => `${name}=${value}`)
    if (missing.length === 0) continue
    warnings.push(`group ${groupId}: not copied: ${missing.join(', ')} (use "chronik group alter" here)`)
  }
  if (unreadable.length > 0) {
    warnings.push(`group configs are not copied, and the source does not describe those of ${unreadable.join(', ')}`)
  }
  return warnings
}
