// IncrementalAlterConfigs: sets, deletes, appends to and subtracts from single configs of topics, groups or brokers (KIP-339).

import type { ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { incrementalAlterConfigs } from '../../protocol/messages/incremental-alter-configs.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { changeConfigs, alterConfigsErrorResponse } from './change-configs.ts'

type Request = RequestOf<typeof incrementalAlterConfigs>
type Response = ResponseInputOf<typeof incrementalAlterConfigs>

export class IncrementalAlterConfigsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The operations SET, DELETE, APPEND and SUBTRACT, and `validateOnly`, are supported. ' +
    "Setting a group's `errors.deadletterqueue.topic.name` also needs Write on that topic. " +
    'Unlike in Kafka, that name must be a legal topic name with the dead-letter prefix, and `streams.*` configs are rejected.'

  handle(context: RequestContext, request: Request): Promise<Response> {
    const { controller } = this.services
    return changeConfigs(this.services, context, request, (allowed, options) =>
      controller.incrementalAlterConfigs(allowed, options),
    )
  }

  failed(request: Request, error: ErrorCode): Response {
    return alterConfigsErrorResponse(request, error)
  }
}
