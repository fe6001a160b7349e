// ListTransactions: the transactional ids that this node coordinates, filtered (KIP-664, KIP-994, KIP-1152).

import { Turns } from '#foundation/env/turns.ts'
import { PatternMatcher } from '#kafka/groups/consumer/pattern-matcher.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { listTransactions } from '#foundation/protocol/messages/list-transactions.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { STORED_TRANSACTION_STATES } from '#kafka/transactions/transaction-metadata.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof listTransactions>
type Response = ResponseInputOf<typeof listTransactions>
type Listed = Response['transactionStates'][number]
type Needed = Pick<Services, 'authorizer' | 'transactions' | 'env'>

const STATES: ReadonlySet<string> = new Set([...STORED_TRANSACTION_STATES, 'PrepareEpochFence', 'Dead'])
/** The work charged to `Turns` for each id, which decides how often the listing yields to the event loop. */
const STEPS_PER_ID = 0.1

export class ListTransactionsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'The id pattern has RE2 syntax, as in Kafka, and at most 8,000 characters with its repetitions written out; ' +
    'fewer if an id has more than 249 characters. No transaction is ever in the state PrepareEpochFence or Dead.'
  readonly #services: Needed
  readonly #matcher: PatternMatcher

  constructor(services: Needed) {
    this.#services = services
    this.#matcher = new PatternMatcher(services.env)
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { transactions, env } = this.#services
    const rows = await transactions.list()
    if (typeof rows === 'number') return this.failed(request, rows)
    const authorizer = withoutDenialLogging(this.#services.authorizer)
    const states = new Set(request.stateFilters)
    const producerIds = new Set(request.producerIdFilters)
    const { durationFilter } = request
    const nowMs = env.clock.nowMs()
    const turns = new Turns(env.timers)
    const listed: Listed[] = []
    for (const { transactionalId, metadata } of rows) {
      const { state, producerId, startMs } = metadata
      if (states.size > 0 && !states.has(state)) continue
      if (producerIds.size > 0 && !producerIds.has(producerId)) continue
      if (durationFilter >= 0 && nowMs - startMs <= durationFilter) continue
      await turns.take(STEPS_PER_ID)
      const { describe } = AclOperation
      if (!authorizer.allows(context, describe, AclResource.transactionalId, transactionalId)) continue
      listed.push({ transactionalId, producerId, transactionState: state })
    }
    const matching = await this.#matching(listed, request.transactionalIdPattern ?? '')
    if (matching === undefined) return this.failed(request, ErrorCode.INVALID_REGULAR_EXPRESSION)
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      unknownStateFilters: [...states].filter((state) => !STATES.has(state)),
      transactionStates: matching,
    }
  }

  /** Filters by id pattern. Returns undefined if the pattern is invalid, or would stall the event loop. */
  async #matching(listed: Listed[], pattern: string): Promise<Listed[] | undefined> {
    if (pattern === '') return listed
    const ids = listed.map(({ transactionalId }) => transactionalId)
    const longest = ids.reduce((most, { length }) => Math.max(most, length), 0)
    if ((await this.#matcher.validate(pattern, longest)) !== undefined) return undefined
    const matched = new Set(
      await this.#matcher.matching(
        pattern,
        () => ids,
        () => true,
      ),
    )
    return listed.filter(({ transactionalId }) => matched.has(transactionalId))
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return { throttleTimeMs: 0, errorCode, unknownStateFilters: [], transactionStates: [] }
  }
}
