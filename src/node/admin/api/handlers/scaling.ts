// Reassignments, balancing and node removal. Lists and messages name only the topics that the caller may describe;
// totals count all. With `machine`, a removal covers all nodes that run on the same machine.

import { misplacementTest, misplacementWarning } from '#foundation/base/rack-rule.ts'
import { hasTwoReplicas, twoReplicasWarnings } from '#foundation/base/two-replicas.ts'
import { nodesEligibleForReplicas } from '#kafka/controller/placement.ts'
import { votingNodes } from '#kafka/controller/reassignment/membership.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import { throwIfCommandFailed } from '../../scaling/results.ts'
import type { BalanceReport, TopicVisibilityOptions } from '../../scaling/scaling-admin.ts'
import { catchUpMetadata, type Handlers, withScanConcurrencyLimit } from '../context.ts'
import type { IsAuthorized } from '../operation.ts'
import type { scalingOperations } from '../operations/scaling.ts'
import { mayDescribeTopic } from '../visible.ts'
import { unwrapAdminResult } from './cluster.ts'

export const scalingHandlers: Handlers<typeof scalingOperations> = {
  reassignments: async ({ query: { topic, limit } }, { admin: { scaling } }, may) => {
    const { progress, moves } = await scaling.reassignments()
    const wanted = topic === undefined ? moves : moves.filter((move) => move.topic === topic)
    return listed({ progress, moves: wanted }, may, limit)
  },

  reassign: async ({ body }, context) => {
    const { controller } = context
    await catchUpMetadata(context)
    const replicas = votingNodes(controller.image, body)
    const [result] = await controller.alterReassignments([body])
    throwIfCommandFailed(result!)
    const drained = [...controller.image.draining].filter((id) => body.replicas.includes(id) && !replicas.includes(id))
    // Replicas are misplaced if the loss of one rack takes their majority, although the racks allow better.
    const isMisplaced = misplacementTest(nodesEligibleForReplicas(controller.image, () => true))
    const isInternal = controller.image.topics.get(body.topic)?.isInternal === true
    const warnings = [
      ...(isMisplaced(body.replicas) ? [`${body.topic}: ${misplacementWarning(isInternal)}`] : []),
      ...twoReplicasWarnings(hasTwoReplicas(body) ? [body.topic] : []),
      ...drained.map((id) => `node ${id} gets a replica although it is drained`),
    ]
    return { replicas, ...(warnings.length > 0 && { warnings }) }
  },

  cancelReassignments: async ({ body: { topic, partition } }, { admin: { scaling } }, may) => {
    if (topic === undefined && partition !== undefined) {
      throw new ApiError('BAD_REQUEST', '"partition" needs "topic"')
    }
    return unwrapAdminResult(await scaling.cancelReassignments({ topic, partition }, naming(may)))
  },

  balancePlan: async ({ query: { limit } }, context, may) => {
    const plan = await withScanConcurrencyLimit(context, () => context.admin.scaling.balance({ execute: false }))
    return { ...listed(unwrapAdminResult(plan), may, limit), ...denials(may) }
  },

  balance: async ({ body: { limit } }, context, may) => {
    const plan = await withScanConcurrencyLimit(context, () =>
      context.admin.scaling.balance({ execute: true, ...naming(may) }),
    )
    return listed(unwrapAdminResult(plan), may, limit)
  },

  removal: async ({ query: { node, machine, waitMs, limit } }, { admin: { scaling } }, may) => {
    const report = unwrapAdminResult(await scaling.removal(node, { machine, waitMs, ...naming(may) }))
    return { ...listed(report, may, limit), ...denials(may) }
  },

  removeNode: async ({ body: { node, machine, undo } }, { admin: { scaling } }, may) => {
    const options = { machine, ...naming(may) }
    return unwrapAdminResult(await (undo ? scaling.keepNode(node, options) : scaling.removeNode(node, options)))
  },
}

const naming = (may: IsAuthorized): TopicVisibilityOptions => ({ mayName: (topic) => mayDescribeTopic(may, topic) })

function denials(may: IsAuthorized): Pick<BalanceReport, 'deniedOperations'> {
  const lacks = (operation: AclOperation): boolean => !may(operation, AclResource.cluster, CLUSTER_RESOURCE_NAME)
  const deniedOperations = [
    ...(lacks(AclOperation.alter) ? (['Alter'] as const) : []),
    ...(lacks(AclOperation.alterConfigs) ? (['AlterConfigs'] as const) : []),
  ]
  return deniedOperations.length === 0 ? {} : { deniedOperations }
}

function listed<Answer extends { readonly moves: readonly { readonly topic: string }[] }>(
  answer: Answer,
  may: IsAuthorized,
  limit: number,
): Answer {
  const moves: Answer['moves'][number][] = []
  for (const move of answer.moves) {
    if (moves.length === limit) break
    if (mayDescribeTopic(may, move.topic)) moves.push(move)
  }
  return { ...answer, moves }
}
