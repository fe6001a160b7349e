// Finds outdated access during a *fail-back* (decision 0105). Suppose that a first cluster link copied cluster A to B,
// and the copies were promoted. A fail-back is a link from B, now the source, back to A.
//
// A still has its old ACLs, quotas and users, including those that were since removed in B. They must not come back
// into effect. The first link's state topic in B lists the ACLs and quotas that it copied. If B lacks a listed one, it
// was removed there.

import { isLinkOrRestoreStateTopic, LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeLinksApi } from '#foundation/protocol/messages/link.ts'
import { aclSetItem, StoredSet } from '#side-processes/restore/stored-set.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { describeLinks } from '../link-state.ts'
import { aclConcernsTopics, isAclOnOneTopic, isAclOnTopics } from './acl-patterns.ts'
import { type LinkClusters, withAclHint } from './scope.ts'

export interface FailBack {
  /** The topics that the source once copied from the destination, and has promoted. */
  readonly promoted: readonly string[]
  /** True if no link from the destination to the source is left. */
  readonly isWhole: boolean
  readonly destinationClusterId: string
}

/** Returns undefined unless this link is a fail-back. Throws LinkError and the client's errors. */
export async function findFailBack({ source, destination }: LinkClusters): Promise<FailBack | undefined> {
  if ((await source.anyConnection()).versionOf(describeLinksApi) === undefined) return undefined
  const { clusterId } = await destination.refresh([])
  const links = (await describeLinks(source, { includePartitions: false })).filter(
    (link) => link.sourceClusterId === clusterId,
  )
  const promoted = links.filter((link) => !isLinked(link)).map(({ name }) => name)
  if (promoted.length === 0) return undefined
  return { promoted, isWhole: promoted.length === links.length, destinationClusterId: clusterId ?? '' }
}

export interface LeftoverAllows {
  /** The earlier link copied these to the source, which no longer has them. */
  readonly revoked: readonly AclBinding[]
  /** The source may have revoked these, or may never have had them. */
  readonly unexplained: readonly AclBinding[]
}

/**
 * Judges Allow ACLs that only the destination has. Both lists are empty unless this is a fail-back. Throws as
 * `findFailBack` does.
 */
export async function judgeLeftoverAllows(
  clusters: LinkClusters,
  allows: readonly AclBinding[],
): Promise<LeftoverAllows> {
  const failBack = allows.length === 0 ? undefined : await findFailBack(clusters)
  if (failBack === undefined) return { revoked: [], unexplained: [] }
  const { promoted, isWhole } = failBack
  // While the earlier link runs, its state topic also lists ACLs that it is about to create, and the destination's
  // other topics are in use.
  if (!isWhole)
    return { revoked: [], unexplained: allows.filter((acl) => isAclOnTopics(acl) && aclConcernsTopics(acl, promoted)) }
  const recorded = await readFirstLinkState(clusters, failBack, 'acl')
  // The destination may still serve topics that never moved. The source may have removed their ACLs merely as unused,
  // so that proves no revocation.
  const moved = new Set(promoted)
  const servesOthers = await hasOwnTopics(clusters.destination, moved)
  const isRevoked = (acl: AclBinding): boolean =>
    recorded?.has(aclSetItem(acl)) === true && (!servesOthers || (isAclOnOneTopic(acl) && moved.has(acl.resourceName)))
  return { revoked: allows.filter(isRevoked), unexplained: allows.filter((acl) => !isRevoked(acl)) }
}

/**
 * Returns the quotas that the first link copied from the destination, if the source has since replaced it wholly. A
 * fail-back follows the source's changes to them. Throws as `findFailBack` does.
 */
export async function readMovedQuotas(clusters: LinkClusters): Promise<StoredSet | undefined> {
  const failBack = await findFailBack(clusters)
  if (failBack?.isWhole !== true || (await hasOwnTopics(clusters.destination, new Set(failBack.promoted))))
    return undefined
  return readFirstLinkState(clusters, failBack, 'quota')
}

/**
 * In a fail-back, returns the SCRAM users that only the destination has. No link copies users, so no state topic can
 * explain them.
 */
export async function findLeftoverUsers(clusters: LinkClusters): Promise<string[]> {
  if ((await withAclHint('Describe on the source cluster', findFailBack(clusters))) === undefined) return []
  const inDestination = await withAclHint('Describe on this cluster', listUsers(clusters.destination))
  const inSource = await withAclHint('Describe on the source cluster', listUsers(clusters.source))
  const known = new Set(inSource.map(({ name }) => name))
  return inDestination.map(({ name }) => name).filter((name) => !known.has(name))
}

/** The state topic of the link in the first direction, or undefined if the link's user may not read it. */
function readFirstLinkState(
  { source }: LinkClusters,
  { destinationClusterId: sourceClusterId }: FailBack,
  kind: 'acl' | 'quota',
): Promise<StoredSet | undefined> {
  return StoredSet.read(source, { topic: LINK_STATE_TOPIC, kind, sourceClusterId }).catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'TOPIC_AUTHORIZATION_FAILED') return undefined
    throw error
  })
}

async function hasOwnTopics(cluster: Cluster, moved: ReadonlySet<string>): Promise<boolean> {
  const links = await describeLinks(cluster, { includePartitions: false })
  const copies = new Set(links.filter((link) => isLinked(link)).map(({ name }) => name))
  return (await listTopics(cluster)).some(
    ({ name, internal }) => !internal && !isLinkOrRestoreStateTopic(name) && !moved.has(name) && !copies.has(name),
  )
}
