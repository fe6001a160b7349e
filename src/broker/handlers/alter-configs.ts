// AlterConfigs: replaces all configs that are set for topics, groups or brokers.

import { type ErrorCode, errorMessage } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { alterConfigs } from '../../protocol/messages/alter-configs.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { logConfigChange } from './log-change.ts'
import { forAllowed } from './allowed.ts'
import { alterConfigsRefusal } from './config-rights.ts'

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

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { resources, validateOnly } = request
    const { authorizer, controller } = this.#services
    const results = await forAllowed(resources, {
      refusalOf: (resource) => {
        const error = alterConfigsRefusal(authorizer, context, resource)
        return error === undefined ? undefined : refused(resource, error)
      },
      act: (allowed) => controller.alterConfigs(allowed, { validateOnly }),
    })
    if (!validateOnly) logConfigChange(this.#services, context, resources, results)
    return { throttleTimeMs: 0, responses: results }
  }

  failed(request: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, responses: request.resources.map((resource) => refused(resource, error)) }
  }
}

function refused(
  { resourceType, resourceName }: Request['resources'][number],
  errorCode: ErrorCode,
): Response['responses'][number] {
  return { errorCode, errorMessage: errorMessage(errorCode), resourceType, resourceName }
}
