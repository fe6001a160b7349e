// Filters events, metrics and the status by the caller's ACLs. They name topics, groups and configs, which the Describe
// ACL on the cluster does not reveal in the Kafka protocol.

import type { SeriesFilter } from '#foundation/base/metrics/text-format.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import type { DescribedGroup } from '#clients/client/admin/group-descriptions.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import type { ClusterStatus } from '../cluster-status.ts'
import type { Event } from '../watch/cluster-monitor.ts'
import type { IsAuthorized } from './operation.ts'

const { alter, describe, describeConfigs } = AclOperation
const { cluster, group, topic, transactionalId } = AclResource

/** Only an ACL for all resources of a type matches this name. */
const ANY_NAME = '*'
/** Fields of node events that name no topic. */
const NODE_FIELDS: ReadonlySet<string> = new Set([
  'node',
  'cluster',
  'reason',
  'address',
  'lane',
  'listener',
  'days',
  'frozenMs',
])

export const mayDescribeTopic = (may: IsAuthorized, name: string): boolean => may(describe, topic, name)
export const mayDescribeGroup = (may: IsAuthorized, id: string): boolean => may(describe, group, id)
/** The topics of a streams group require the same ACLs as StreamsGroupDescribe. */
export const maySeeTopology = (
  may: IsAuthorized,
  {
    groupId,
    sourceTopics = [],
    internalTopics = [],
  }: Pick<DescribedGroup, 'groupId' | 'sourceTopics' | 'internalTopics'>,
): boolean =>
  mayDescribeGroup(may, groupId) && [...sourceTopics, ...internalTopics].every((name) => mayDescribeTopic(may, name))
export const mayDescribeTransaction = (may: IsAuthorized, id: string): boolean => may(describe, transactionalId, id)
/** The traffic and the quota usage of users require the same ACL as DescribeClientQuotas. */
export const maySeeUsageOfUsers = (may: IsAuthorized): boolean => may(describeConfigs, cluster, CLUSTER_RESOURCE_NAME)

/**
 * Returns a predicate for the events that the caller may see. It caches an ACL decision, so streams must not reuse it
 * for long.
 */
export function eventFilter(may: IsAuthorized, admin: Pick<ClusterAdmin, 'topics'>): (event: Event) => boolean {
  let seesAll: boolean | undefined
  return ({ kind, fields }) => {
    const { topic: name, group: id, action, principals } = fields
    if (typeof name === 'string' && !mayDescribeTopic(may, name)) return false
    if (typeof id === 'string' && !mayDescribeGroup(may, id)) return false
    // A logged transactional id may be truncated, so also require Describe on all transactional ids.
    const logged = fields['transactionalId']
    const ids = typeof logged === 'string' ? [ANY_NAME, logged] : []
    if (!ids.every((id) => mayDescribeTransaction(may, id))) return false
    // Audit records can name any user and resource, so they require Alter on the cluster.
    const isAudit = action !== undefined || principals !== undefined
    if (isAudit && !may(alter, cluster, CLUSTER_RESOURCE_NAME)) return false
    if (kind === 'config') {
      return typeof name === 'string'
        ? may(describeConfigs, topic, name)
        : may(describeConfigs, cluster, CLUSTER_RESOURCE_NAME)
    }
    if (kind === 'topic' && typeof name === 'string') return true
    if (kind === 'node' && Object.keys(fields).every((field) => NODE_FIELDS.has(field))) return true
    // Any other event is a log line, whose text may name any topic or group.
    return (seesAll ??= mayDescribeAll(may, admin))
  }
}

function mayDescribeAll(may: IsAuthorized, admin: Pick<ClusterAdmin, 'topics'>): boolean {
  if (!mayDescribeTopic(may, ANY_NAME) || !mayDescribeGroup(may, ANY_NAME)) return false
  // Check every topic as well, because a deny ACL on one topic overrides the wildcard ACL.
  for (const name of admin.topics()) if (!mayDescribeTopic(may, name)) return false
  return true
}

/**
 * Hides the names of the topics that the caller may not describe. They occur in a node's damaged ranges on disk and in
 * tiered storage (`bucket`), among the partitions that lost records to a rollback (`shortened`), and among those that
 * the loss of a rack would affect (`survival`).
 */
export function visibleStatus(status: ClusterStatus, may: IsAuthorized): ClusterStatus {
  const visible = <T extends { readonly topic: string | null }>(range: T): T =>
    range.topic === null || mayDescribeTopic(may, range.topic) ? range : { ...range, topic: null }
  const nodes = status.nodes.map((node) => ({
    ...node,
    ...(node.damage && { damage: { ...node.damage, ranges: node.damage.ranges.map(visible) } }),
    ...(node.bucket && { bucket: { ...node.bucket, damaged: node.bucket.damaged.map(visible) } }),
    ...(node.rollback?.shortened && {
      rollback: {
        ...node.rollback,
        shortened: { ...node.rollback.shortened, partitions: node.rollback.shortened.partitions.map(visible) },
      },
    }),
  }))
  const { survival } = status
  if (survival === undefined) return { ...status, nodes }
  const racks = survival.racks.map((rack) => ({
    ...rack,
    topics: rack.topics.filter((name) => mayDescribeTopic(may, name)),
  }))
  return { ...status, nodes, survival: { ...survival, racks } }
}

export function seriesFilter(may: IsAuthorized): SeriesFilter {
  return (label, value) => {
    if (label === 'topic') return mayDescribeTopic(may, value)
    if (label === 'group') return mayDescribeGroup(may, value)
    return label !== 'user' || maySeeUsageOfUsers(may)
  }
}
