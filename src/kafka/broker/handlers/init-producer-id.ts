// InitProducerId: a producer id and epoch, for an idempotent or a transactional producer (KIP-98, KIP-360).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { fencedErrorForVersion, mayUseTransactionalId } from './transactions/transaction-access.ts'

type Request = RequestOf<typeof initProducerId>
type Response = ResponseInputOf<typeof initProducerId>
type Needed = Pick<Services, 'producerIds' | 'producerIdThrottle' | 'authorizer' | 'transactions'>

const FENCED_SINCE = 4

export class InitProducerIdHandler implements ApiHandler<Request, Response> {
  readonly notes = [
    'An idempotent producer always gets a new producer id with epoch 0, even if it sends its previous id ' +
      '(KIP-360).',
    'While the memory for producer state is nearly full, a client that creates many idempotent producers is delayed, or gets ' +
      'COORDINATOR_LOAD_IN_PROGRESS and retries.',
    'With a transactional id, the request aborts an open transaction and waits up to 2 s for that before it fails ' +
      'with CONCURRENT_TRANSACTIONS.',
    'Two-phase commit (KIP-939) is not supported. It needs version 6, which Kafka 4.4 marks as unstable.',
    '`chronik restore` uses a Chronik-specific tagged field (10000) to tell the cluster which producer ids are ' +
      'already in use.',
  ]
  readonly #services: Needed

  constructor(services: Needed) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const refusal = this.#refusalOf(context, request.transactionalId)
    if (refusal !== undefined) return this.failed(request, refusal)
    const { transactionalId, producerId, producerEpoch } = request
    if ((producerId === -1) !== (producerEpoch === -1)) {
      return this.failed(request, ErrorCode.INVALID_REQUEST)
    }
    if (transactionalId !== null) return this.#initTransactions(context, request, transactionalId)
    const { usedBelow } = request
    if (usedBelow > 0) {
      const { authorizer, producerIds } = this.#services
      const isAllowed = allowsOnCluster(authorizer, context, AclOperation.alter)
      if (!isAllowed) return this.failed(request, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
      const error = await producerIds.skipIdsBelow(usedBelow)
      if (error !== ErrorCode.NONE) return this.failed(request, error)
    }
    // A producer that sends its previous id is recovering from an error, and is not new.
    if (producerId === -1 && !(await this.#services.producerIdThrottle.admit(context))) {
      return this.failed(request, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    }
    const next = await this.#services.producerIds.next()
    if (next.kind === 'failed') return this.failed(request, next.error)
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, producerId: next.producerId, producerEpoch: 0 }
  }

  async #initTransactions(context: RequestContext, request: Request, id: string): Promise<Response> {
    const { producerId, producerEpoch, transactionTimeoutMs: timeoutMs } = request
    const expected = producerId === -1 ? undefined : { producerId, producerEpoch }
    const { errorCode, producer } = await this.#services.transactions.init(id, { timeoutMs, expected })
    if (producer !== undefined) return { throttleTimeMs: 0, errorCode, ...producer }
    return this.failed(request, fencedErrorForVersion(errorCode, context.version, FENCED_SINCE))
  }

  /** Returns the authorization error, if any. Write on any topic is enough for an idempotent producer. */
  #refusalOf(context: RequestContext, transactionalId: string | null): ErrorCode | undefined {
    const { authorizer } = this.#services
    const { write, idempotentWrite } = AclOperation
    if (transactionalId !== null) {
      return mayUseTransactionalId(authorizer, context, transactionalId)
        ? undefined
        : ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    }
    return allowsOnCluster(withoutDenialLogging(authorizer), context, idempotentWrite) ||
      authorizer.allowsAny(context, write, AclResource.topic)
      ? undefined
      : ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  }

  failed(_request: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, errorCode: error, producerId: -1, producerEpoch: -1 }
  }
}
