// Finds the companion topics that a cluster link's topic selection leaves out. A link never adds them by itself,
// because its user may lack the ACLs for them, and another link may copy them.

import { type Companion, companionContents } from '#foundation/base/features/companion-topics.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { readCompanionTopics } from '#clients/client/admin/companions.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { isExpectedLinkError, type LinkedTopic } from '../link-types.ts'

export type LeftCompanion = Companion & { readonly selected: string }

/** The companions of the cluster's selected topics that are not selected. Throws KafkaError, RequestError. */
export async function findUnselectedCompanions(
  cluster: Cluster,
  includesTopic: (name: string) => boolean,
): Promise<LeftCompanion[]> {
  return (await readSelectionCompanions(cluster, includesTopic)).left
}

/**
 * Also returns the selected topics that have a dead-letter topic already. Both are empty if all topics are selected.
 */
export async function readSelectionCompanions(
  cluster: Cluster,
  includesTopic: (name: string) => boolean,
): Promise<{ left: LeftCompanion[]; withDeadLetters: ReadonlySet<string> }> {
  const all = (await listTopics(cluster)).filter(({ internal }) => !internal).map(({ name }) => name)
  const selected = all.filter(includesTopic)
  if (selected.length === all.length || selected.length === 0) return { left: [], withDeadLetters: new Set() }
  const companions = await readCompanionTopics(cluster, selected)
  const hasDeadLetters = (name: string): boolean =>
    companions.companionsOf(name).some(({ role }) => role === 'dead-letter')
  return { left: companions.leftOutOf(selected), withDeadLetters: new Set(selected.filter(hasDeadLetters)) }
}

export const unselectedCompanionText = (companion: Companion): string =>
  `${companion.topic}, which has ${companionContents(companion)}; add --topic ${companion.topic}`

/**
 * Returns a warning for each companion in `cluster` that does not become writable along with `chosen`. `links` are the
 * destination's linked topics. A failed request also becomes a warning, because it must not stop a failover.
 */
export async function leftCompanionWarnings(
  cluster: Cluster,
  chosen: readonly string[],
  links: readonly LinkedTopic[],
): Promise<string[]> {
  const [names, linkOf] = [new Set(chosen), new Map(links.map((link) => [link.name, link]))]
  try {
    return (await findUnselectedCompanions(cluster, (name) => names.has(name))).flatMap((companion) => {
      const link = linkOf.get(companion.topic)
      if (link === undefined) return `never linked: ${companion.topic}, which has ${companionContents(companion)}`
      return isLinked(link) ? `still linked and read-only: ${unselectedCompanionText(companion)}` : []
    })
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    return [`schedule and dead-letter topics may be left behind; they could not be listed: ${error.message}`]
  }
}
