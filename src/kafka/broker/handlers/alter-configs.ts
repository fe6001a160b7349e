// AlterConfigs: replaces all configs that are set for topics, groups or brokers.

import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterConfigs } from '#foundation/protocol/messages/alter-configs.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { changeConfigs, alterConfigsErrorResponse } from './change-configs.ts'

type Request = RequestOf<typeof alterConfigs>
type Response = ResponseInputOf<typeof alterConfigs>

export class AlterConfigsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'AlterConfigs replaces all configs of a resource; use IncrementalAlterConfigs to change individual ones. ' +
    '`validateOnly` is supported. ' +
    "Setting a group's `errors.deadletterqueue.topic.name` also needs Write on that topic."

  handle(context: RequestContext, request: Request): Promise<Response> {
    const { controller } = this.services
    return changeConfigs(this.services, context, { ...request, replacesAll: true }, (allowed, options) =>
      controller.onBehalfOf(context.caller).alterConfigs(allowed, options),
    )
  }

  failed(request: Request, error: ErrorCode): Response {
    return alterConfigsErrorResponse(request, error)
  }
}
