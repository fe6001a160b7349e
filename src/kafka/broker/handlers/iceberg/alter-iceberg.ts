// AlterIceberg, Chronik's own API for the writers. A writer renews its lease (a heartbeat), claims a table (becomes its
// only writer), commits, and reports the table's status. Operators' commands use it to drop a table, or for a takeover,
// in which a restored or failed-over topic continues its original's table. This handler checks the topic's ACLs, and
// the controller decides.

import { ICEBERG_UNCLAIMED } from '#foundation/base/features/iceberg-table.ts'
import { type CommandResult, commandError } from '#kafka/controller/commands.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { type alterIcebergApi, IcebergAction } from '#foundation/protocol/messages/iceberg.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { auditRequestItems } from '../audit-changes.ts'

type Request = RequestOf<typeof alterIcebergApi>
type Response = ResponseInputOf<typeof alterIcebergApi>

const MALFORMED = commandError('INVALID_REQUEST', 'The action is unknown, or lacks a field.')

export function alterIcebergHandler(
  services: Services,
  catchUp: () => Promise<boolean>,
): ApiHandler<Request, Response> {
  return {
    notes: "A claim or a commit needs Read on the table's topic, and a drop or a takeover needs Delete.",
    failed: (_request, errorCode) => ({ errorCode, errorMessage: null }),
    async handle(context, request) {
      const { controller } = services
      const onBehalf = controller.onBehalfOf(context.caller)
      const { action, writerId, leaseMs, warehouseLease, topicId } = request
      if (action === IcebergAction.renewLease) return onBehalf.renewIcebergLease({ writerId, leaseMs })
      // The cluster's lease on the warehouse keeps a clone of the cluster from changing the original's tables.
      if (action === IcebergAction.changeWarehouseLease) {
        return warehouseLease === null ? MALFORMED : onBehalf.changeWarehouseLease(warehouseLease)
      }
      // A topic that this node does not know yet must not pass as a deleted one, which has no ACLs to check.
      if (!controller.image.topicsById.has(topicId) && !(await catchUp())) {
        return commandError('NOT_CONTROLLER', 'This node cannot reach the controller.')
      }
      return checkAccess(services, context, request) ?? changeTable(services, context, request)
    },
  }
}

function checkAccess(
  { controller, authorizer }: Services,
  context: RequestContext,
  { action, topicId }: Request,
): CommandResult | undefined {
  // A writer that has lost its ACL must still be able to say so, and to hand the table on.
  if (action === IcebergAction.report || action === IcebergAction.release) return undefined
  const topic = controller.image.topicsById.get(topicId)
  const isDrop = action === IcebergAction.drop || action === IcebergAction.takeOver
  const operation = isDrop ? AclOperation.delete : AclOperation.read
  if (topic === undefined || authorizer.allows(context, operation, AclResource.topic, topic.name)) return undefined
  const needs = isDrop ? 'Dropping or taking over a table needs the Delete ACL' : 'A writer needs the Read ACL'
  return commandError('TOPIC_AUTHORIZATION_FAILED', `${needs} on the topic.`)
}

async function changeTable(services: Services, context: RequestContext, request: Request): Promise<CommandResult> {
  const { controller } = services
  const onBehalf = controller.onBehalfOf(context.caller)
  const { writerId, topicId, tableId, generation, catalog, replaces, metadata, offsets, report } = request
  // Each claim has a higher generation, which fences the table's earlier writers.
  const claim = { topicId, tableId, generation }
  switch (request.action) {
    case IcebergAction.claim:
      return onBehalf.claimIcebergTable({ writerId, topicId, generation, catalog })
    case IcebergAction.commit:
      return onBehalf.commitIcebergTable({ ...claim, replaces, metadata, offsets })
    case IcebergAction.report:
      return report === null ? MALFORMED : onBehalf.reportIcebergTable({ ...claim, report })
    case IcebergAction.release:
      return onBehalf.releaseIcebergTable(claim)
    case IcebergAction.drop: {
      const result = await onBehalf.dropIcebergTable({ topicId, tableId })
      auditRequestItems(services, context, 'icebergTablesDropped', [[tableId, result.errorCode]])
      return result
    }
    case IcebergAction.takeOver: {
      // `ICEBERG_UNCLAIMED` is the generation of a commit that is made without a claim.
      const adoption = {
        ...claim,
        generation: ICEBERG_UNCLAIMED,
        replaces,
        metadata,
        offsets,
        folder: request.adoptedFolder,
      }
      const result = await onBehalf.commitIcebergTable(adoption)
      auditRequestItems(services, context, 'icebergTablesTakenOver', [[tableId, result.errorCode]])
      return result
    }
    default:
      return MALFORMED
  }
}
