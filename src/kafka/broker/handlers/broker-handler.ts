// The base class of the API handlers that use the broker's services.

import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ApiHandler, ApiNotes } from '../dispatcher.ts'
import type { SyncOrAsyncHandlerOutcome, RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

export abstract class BrokerHandler<Request, Response> implements ApiHandler<Request, Response> {
  /** Documentation of the API for client authors, mainly on differences from Kafka. */
  abstract readonly notes: ApiNotes
  protected readonly services: Services

  constructor(services: Services) {
    this.services = services
  }

  abstract handle(context: RequestContext, request: Request): SyncOrAsyncHandlerOutcome<Response>
  abstract failed(request: Request, error: ErrorCode, context: RequestContext): Response
}
