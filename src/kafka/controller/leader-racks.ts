// Which replicas should lead a partition, and which values of `chronik.leader.racks` the controller accepts. That topic
// config lists the racks that should lead, the most preferred first. The preference only chooses the targets of
// leadership transfers. Elections ignore it, so it never delays a failover.

import type { NodeId } from '#foundation/base/brand.ts'
import { LEADER_RACKS_CONFIG, leaderRackConfigs } from '#foundation/base/config/topic/leader-rack-configs.ts'
import { parseConfig } from '#foundation/base/config/parse.ts'
import type { MetadataImage, TopicImage } from './metadata/metadata-image.ts'
import type { MetadataView } from './metadata/metadata-view.ts'

/**
 * The replicas that should lead instead of `leader`, best first: those in the topic's leader racks, and then the first
 * replica.
 */
export function betterLeadersOf(
  metadata: Pick<MetadataView, 'image' | 'topicConfigs'>,
  topic: TopicImage,
  { replicas, leader }: { readonly replicas: readonly NodeId[]; readonly leader: number },
): NodeId[] {
  const { image } = metadata
  const racks = metadata.topicConfigs(topic)['chronik.leader.racks']
  const inRacks = racks.flatMap((rack) => replicas.filter((node) => image.brokers.get(String(node))?.rack === rack))
  const preferred = [...new Set([...inRacks, ...replicas.slice(0, 1)])]
  const rank = preferred.findIndex((node) => node === leader)
  return rank < 0 ? preferred : preferred.slice(0, rank)
}

const racksOf = ({ brokers }: Pick<MetadataImage, 'brokers'>): Set<string> =>
  new Set([...brokers.values()].flatMap(({ rack }) => rack ?? []))

export const firstUnknownRack = (state: Pick<MetadataImage, 'brokers'>, racks: readonly string[]): string | undefined =>
  racks.find((rack) => !racksOf(state).has(rack))

/** Checks the configs that a request sets. Returns undefined if they are allowed. */
export function leaderRacksProblem(
  state: Pick<MetadataImage, 'brokers'>,
  changed: Iterable<readonly [string, string | null]>,
  { isForOneBroker = false } = {},
): string | undefined {
  const name = LEADER_RACKS_CONFIG
  const text = new Map(changed).get(name) ?? null
  if (text === null) return undefined
  if (isForOneBroker) return `${name} must be the same on all brokers: set it as the cluster's default, or on a topic`
  const racks = parseConfig(name, leaderRackConfigs[name], text)
  if (!racks.ok) return racks.message
  const unknown = firstUnknownRack(state, racks.value as readonly string[])
  if (unknown === undefined) return undefined
  const known = racksOf(state)
  const advice = known.size === 0 ? 'start the nodes with --rack' : `the racks are ${[...known].toSorted().join(', ')}`
  return `${name}: no node is in rack "${unknown}"; ${advice}`
}
