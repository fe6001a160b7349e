// Handlers for cluster status and partition leadership, served from this node's own view. Draining a node moves all
// leaderships off it. Accepting a loss resumes a partition that has lost most of its replicas, with the records that
// are left.

import { endsInheritedAclReach } from '#kafka/controller/acl-reach.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import type { AdminResult } from '../../cluster-admin.ts'
import { type PageRequest, partitionPageOf, computeClusterStatus } from '../../cluster-status.ts'
import { stopWarnings } from '../../survival/stop-warnings.ts'
import { authorizationError } from '../access.ts'
import { type Handlers, refuseIfClosing } from '../context.ts'
import type { clusterOperations } from '../operations/cluster.ts'
import { mayDescribeTopic, visibleStatus } from '../visible.ts'

export const clusterHandlers: Handlers<typeof clusterOperations> = {
  cluster: async ({ query }, context, may) => {
    const { admin, timers } = context
    const shows = (name: string): boolean => mayDescribeTopic(may, name)
    const validates = admin.validatingTopics?.().some(shows) === true && { validatesPayloads: true as const }
    const status = { ...visibleStatus(await computeClusterStatus(admin, timers), may), ...validates }
    refuseIfClosing(context)
    if (!query.partitions) return status
    const { topic, limit } = query
    if (topic !== undefined && !shows(topic)) {
      throw authorizationError(AclOperation.describe, AclResource.topic, topic)
    }
    return {
      ...status,
      page: await partitionPageOf(admin, timers, { topic, limit, shows, after: afterOf(query.after) }),
    }
  },

  transferLeader: async ({ body: { topic, partition, to } }, { admin }) =>
    unwrapAdminResult(await admin.transferLeader({ topic, partition, ...(to === undefined ? {} : { to }) })),

  drain: async ({ body: { node, undo } }, context, may) => {
    if (undo) return unwrapAdminResult(await context.admin.undrain(node))
    const drained = unwrapAdminResult(await context.admin.drain(node))
    const warnings = await stopWarnings(context, node, (topic) => mayDescribeTopic(may, topic))
    return warnings.length === 0 ? drained : { ...drained, warnings }
  },

  upgrade: async ({ body: { dryRun } }, context) => {
    const { image, aclReach } = context.controller
    const done = unwrapAdminResult(await context.admin.upgrade({ dryRun }))
    if (aclReach !== 'strict' && endsInheritedAclReach(image, done.level) && image.accessRules.size > 0) {
      const warning =
        `at the new feature level, the reach of the ACLs is strict instead of ${aclReach}, ` +
        'so users may lose access (docs/operations/acls.md#the-reach-of-acls)'
      return { ...done, warnings: [warning] }
    }
    return done
  },

  // Returns all metadata for a backup, unless it is unchanged since the offset `after`.
  metadataCopy: ({ query: { after, secrets } }, { admin }, _may, { who }) => {
    // The caller is anonymous, although the node offers ways to log in.
    if (secrets && who.by === 'nothing' && who.ways.length > 0) {
      throw new ApiError('UNAUTHORIZED', 'secrets require authentication: log in, or send the token of http.token.file')
    }
    // `open` encodes the metadata without credentials, `secret` the credentials, and `revocations` the revoked users.
    const { clusterId, offset, open, secret, revocations, deletedTopics } = unwrapAdminResult(
      admin.metadataCopy({ secrets }),
    )
    if (offset === after) return { clusterId, offset, metadata: null }
    const revoked = revocations?.()
    return {
      clusterId,
      offset,
      metadata: base64Of(open()),
      deletedTopics: [...deletedTopics],
      ...(secret === undefined ? {} : { secrets: base64Of(secret()) }),
      ...(revoked && { revocations: base64Of(revoked) }),
    }
  },

  losses: async (_, { losses }, may) => {
    const all = requireControllerView(await losses.losses())
    // A caller that is authorized to accept data loss sees every affected partition, as it would with ElectLeaders.
    if (may(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)) return all
    return { ...all, partitions: all.partitions.filter(({ topic }) => mayDescribeTopic(may, topic)) }
  },
  acceptLoss: async ({ body }, { losses }) => requireControllerView(await losses.acceptLoss(body)),
}

const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')

function requireControllerView<T>(answer: T | undefined): T {
  if (answer !== undefined) return answer
  throw new ApiError('NO_LEADER', 'this node has not heard from the controller yet; try again')
}

function afterOf(text: string | undefined): PageRequest['after'] {
  if (text === undefined) return undefined
  const match = /^([^/]+)\/(\d{1,9})$/.exec(text)
  if (match === null) {
    throw new ApiError('BAD_REQUEST', '"after" must be topic/partition, as in "next" of the previous page')
  }
  return { topic: match[1] ?? '', partition: Number(match[2]) }
}

export function unwrapAdminResult<T>(result: AdminResult<T>): T {
  if (result.ok) return result.value
  const { code, message, nodeId } = result.error
  throw new ApiError(code, message, nodeId === undefined ? {} : { more: { node: nodeId } })
}
