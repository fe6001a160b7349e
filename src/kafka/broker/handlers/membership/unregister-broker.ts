// UnregisterBroker: removes a node that is down, as `chronik cluster remove` does, without waiting for its replicas to
// be replaced.

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { unregisterBroker } from '#foundation/protocol/messages/unregister-broker.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { auditRequestItems } from '../audit-changes.ts'

type Request = RequestOf<typeof unregisterBroker>
type Response = ResponseInputOf<typeof unregisterBroker>

export class UnregisterBrokerHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The node is marked as leaving, and is removed permanently once its replicas have been replaced; its id is never reused. A node ' +
    'that is running is rejected, because in Kafka it could register again: use `chronik cluster remove`.'

  async handle(context: RequestContext, { brokerId }: Request): Promise<Response> {
    const { controller, cluster } = this.services
    const nodeId = [...controller.image.members.keys()].find((id) => id === brokerId)
    if (nodeId === undefined) {
      return { errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED, errorMessage: `There is no node ${brokerId}.` }
    }
    const { listeners = [] } = controller.image.brokers.get(String(nodeId)) ?? {}
    if (listeners.some(({ name }) => cluster.nodes(name).some((node) => node.nodeId === nodeId))) {
      return {
        errorCode: ErrorCode.INVALID_REQUEST,
        errorMessage: `Node ${nodeId} is running. To remove it permanently, run "chronik cluster remove ${nodeId}".`,
      }
    }
    const result = await controller.onBehalfOf(context.caller).changeMember({ kind: 'leave', nodeId })
    auditRequestItems(this.services, context, 'nodesRemoved', [[String(nodeId), result.errorCode]])
    return { errorCode: result.errorCode, errorMessage: result.errorMessage }
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return { errorCode, errorMessage: errorMessage(errorCode) }
  }
}
