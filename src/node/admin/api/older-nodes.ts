// A broker below `FeatureLevel.SAFE_DEFAULTS` does not learn whom a node's request is for, and allows everything. So
// until the cluster has that level, the HTTP API applies those of the broker's rules that no operation declares.

import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { isLinkOrRestoreStateTopic } from '#foundation/base/features/link-status.ts'
import { redriveTopicOf } from '#foundation/base/features/queue-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { transactionalIdOf } from '#clients/client/redrive/redrive.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { requirePermission } from './access.ts'
import type { ApiContext } from './context.ts'
import type { IsAuthorized } from './operation.ts'

const { read, write, alter } = AclOperation

const mayHaveOlderNodes = ({ controller }: ApiContext): boolean =>
  activeFeatureLevelOf(controller.image) < FeatureLevel.SAFE_DEFAULTS

/** For a caller that has Write on the topic. Throws ApiError. */
export function authorizeWriteForOlderNodes(context: ApiContext, may: IsAuthorized, topic: string): void {
  if (!mayHaveOlderNodes(context)) return
  const target = scheduleTargetOf(context.controller.image.topics.get(topic)?.configs ?? new Map())
  if (target !== '') requirePermission(may, write, AclResource.topic, target)
  if (isLinkOrRestoreStateTopic(topic)) requirePermission(may, alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
}

/** For a caller that has Read on the dead-letter topic. Throws ApiError. */
export function authorizeRedriveForOlderNodes(
  context: ApiContext,
  may: IsAuthorized,
  deadLetterTopic: string,
  execute: boolean,
): void {
  if (!mayHaveOlderNodes(context)) return
  const progressTopic = redriveTopicOf(deadLetterTopic)
  const exists = context.admin.partitionCount(progressTopic) > 0
  if (execute || exists) requirePermission(may, read, AclResource.topic, progressTopic)
  if (!execute) return
  requirePermission(may, write, AclResource.transactionalId, transactionalIdOf(deadLetterTopic))
  requirePermission(may, write, AclResource.topic, progressTopic)
  authorizeWriteForOlderNodes(context, may, progressTopic)
}
