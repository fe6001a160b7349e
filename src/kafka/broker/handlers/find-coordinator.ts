// FindCoordinator: the node that leads the partition of an internal topic which holds a group or a transactional id.

import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode, errorMessage as messageOf } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { findCoordinator } from '#foundation/protocol/messages/find-coordinator.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { LoadWaits } from '../load-waits.ts'
import { BrokerHandler } from './broker-handler.ts'

type Request = RequestOf<typeof findCoordinator>
type Response = ResponseInputOf<typeof findCoordinator>
type Coordinator = NonNullable<Response['coordinators']>[number]

const GROUP = 0
const TRANSACTION = 1
const BATCHED_SINCE = 4

export class FindCoordinatorHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'FindCoordinator finds group and transaction coordinators, singly or in batches. The first request of each kind ' +
    'creates `__consumer_offsets` or `__transaction_state`. Share coordinators (key type 2), which only brokers look ' +
    'up, are not offered.'
  readonly #opening = new LoadWaits(this.services.deadlines)

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const keys = keysOf(context, request)
    if (request.keyType === GROUP)
      for (const key of keys.slice(0, 2)) this.services.partitions.activity?.onGroupLookup(context.responses, key)
    const found = keys.map((key) => this.#find(context, request.keyType, key))
    return answer(context, await Promise.all(found))
  }

  failed(request: Request, error: ErrorCode, context: RequestContext): Response {
    return answer(
      context,
      keysOf(context, request).map((key) => refused(key, error, null)),
    )
  }

  #refusalOf(context: RequestContext, keyType: number, key: string): ErrorCode | undefined {
    const { authorizer } = this.services
    const mayKnow = (resource: AclResource): boolean => authorizer.allows(context, AclOperation.describe, resource, key)
    if (keyType === GROUP && !mayKnow(AclResource.group)) {
      return ErrorCode.GROUP_AUTHORIZATION_FAILED
    }
    if (keyType === TRANSACTION && !mayKnow(AclResource.transactionalId)) {
      return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    }
    return undefined
  }

  async #find(context: RequestContext, keyType: number, key: string): Promise<Coordinator> {
    const refusal = this.#refusalOf(context, keyType, key)
    if (refusal !== undefined) return refused(key, refusal, messageOf(refusal))
    if (keyType !== GROUP && keyType !== TRANSACTION) {
      const message = `The coordinator type ${keyType} is not supported; use 0 (group) or 1 (transaction).`
      return refused(key, ErrorCode.INVALID_REQUEST, message)
    }
    const { groups, transactions, controller, cluster, partitions } = this.services
    const [coordinator, topicName] = keyType === GROUP ? [groups, OFFSETS_TOPIC] : [transactions, TRANSACTIONS_TOPIC]
    const { errorCode, errorMessage, partition } = await coordinator.findCoordinator(key)
    if (errorCode !== ErrorCode.NONE) return refused(key, errorCode, errorMessage)
    await this.#opening.wait(topicName, () => partitions.whenOpen([topicName]))
    const topic = controller.image.topics.get(topicName)
    const leader = topic === undefined ? -1 : cluster.presumedLeadership(topic, partition).leaderId
    const node = cluster.node(leader, context.listener)
    if (node === undefined) return refused(key, ErrorCode.COORDINATOR_NOT_AVAILABLE, null)
    const { nodeId, host, port } = node
    return { key, nodeId, host, port, errorCode: ErrorCode.NONE, errorMessage: null }
  }
}

function keysOf(context: RequestContext, request: Request): readonly string[] {
  return context.version >= BATCHED_SINCE ? request.coordinatorKeys : [request.key]
}

function answer(context: RequestContext, coordinators: readonly Coordinator[]): Response {
  const [first] = coordinators
  if (context.version >= BATCHED_SINCE || first === undefined) {
    return { throttleTimeMs: 0, coordinators }
  }
  const { nodeId, host, port, errorCode, errorMessage } = first
  return { throttleTimeMs: 0, nodeId, host, port, errorCode, errorMessage }
}

function refused(key: string, errorCode: ErrorCode, errorMessage: string | null): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage }
}
