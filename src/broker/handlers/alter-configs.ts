// AlterConfigs: replaces all configs that are set for topics, groups or brokers.

import type { ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { alterConfigs } from '../../protocol/messages/alter-configs.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { changeConfigs, unchangedConfigs } from './change-configs.ts'

type Request = RequestOf<typeof alterConfigs>
type Response = ResponseInputOf<typeof alterConfigs>

export class AlterConfigsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'AlterConfigs replaces all configs of a resource; use IncrementalAlterConfigs to change individual ones. ' +
    '`validateOnly` is supported. ' +
    "Setting a group's `errors.deadletterqueue.topic.name` also needs Write on that topic."
  readonly #services: Services

  constructor(services: Services) {
    this.#services = services
  }

  handle(context: RequestContext, request: Request): Promise<Response> {
    const { controller } = this.#services
    return changeConfigs(this.#services, context, request, (allowed, options) =>
      controller.alterConfigs(allowed, options),
    )
  }

  failed(request: Request, error: ErrorCode): Response {
    return unchangedConfigs(request, error)
  }
}
