// ListTransactions: the transactional ids that this node coordinates, filtered (KIP-664, KIP-994, KIP-1152).

import { Turns } from '../../../env/turns.ts'
import { ErrorCode } from '../../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../../protocol/message.ts'
import type { listTransactions } from '../../../protocol/messages/list-transactions.ts'
import { quietly } from '../../../security/authorizer.ts'
import { AclOperation, AclResource } from '../../../security/rights.ts'
import { STORED_TRANSACTION_STATES } from '../../../transactions/transaction-metadata.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof listTransactions>
type Response = ResponseInputOf<typeof listTransactions>
type Listed = Response['transactionStates'][number]
type Needed = Pick<Services, 'authorizer' | 'transactions' | 'env'>

const STATES: ReadonlySet<string> = new Set([
  ...STORED_TRANSACTION_STATES,
  'PrepareEpochFence',
  'Dead',
])
const PATTERN_CHARACTERS_MAX = 1_000
/** In steps of `Turns`. */
const STEPS_PER_ID = 0.1
const STEPS_PER_MATCH = 2

export class ListTransactionsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'The id pattern has RE2 syntax, as in Kafka, and at most 1,000 characters. No transaction is ever in the state ' +
    'PrepareEpochFence or Dead.'
  readonly #services: Needed

  constructor(services: Needed) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { transactions, env } = this.#services
    const pattern = request.transactionalIdPattern ?? ''
    const matches = pattern === '' ? () => true : await compilePattern(pattern)
    if (matches === undefined) return this.failed(request, ErrorCode.INVALID_REGULAR_EXPRESSION)
    const rows = await transactions.list()
    if (typeof rows === 'number') return this.failed(request, rows)
    const authorizer = quietly(this.#services.authorizer)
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
      await turns.take(pattern === '' ? STEPS_PER_ID : STEPS_PER_MATCH)
      const { describe } = AclOperation
      if (!authorizer.allows(context, describe, AclResource.transactionalId, transactionalId))
        continue
      if (matches(transactionalId))
        listed.push({ transactionalId, producerId, transactionState: state })
    }
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      unknownStateFilters: [...states].filter((state) => !STATES.has(state)),
      transactionStates: listed,
    }
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return { throttleTimeMs: 0, errorCode, unknownStateFilters: [], transactionStates: [] }
  }
}

/** Undefined: the pattern is not valid. RE2 matches in linear time; a backtracking RegExp could stall the event loop. */
async function compilePattern(pattern: string): Promise<((id: string) => boolean) | undefined> {
  if (pattern.length > PATTERN_CHARACTERS_MAX) return undefined
  const { RE2JS, RE2JSException } = await import('re2js')
  try {
    const compiled = RE2JS.compile(pattern)
    return (id) => compiled.matches(id)
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}
