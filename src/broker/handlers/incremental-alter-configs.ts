// IncrementalAlterConfigs: sets, deletes, appends to and subtracts from single configs of topics, groups or brokers (KIP-339).

import { type ErrorCode, errorMessage } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { incrementalAlterConfigs } from '../../protocol/messages/incremental-alter-configs.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { logConfigChange } from './log-change.ts'
import { forAllowed } from './allowed.ts'
import { alterConfigsRefusal } from './config-rights.ts'

type Request = RequestOf<typeof incrementalAlterConfigs>
type Response = ResponseInputOf<typeof incrementalAlterConfigs>

export class IncrementalAlterConfigsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'The operations SET, DELETE, APPEND and SUBTRACT, and `validateOnly`, are supported. ' +
    "Setting a group's `errors.deadletterqueue.topic.name` also needs Write on that topic. " +
    'Unlike in Kafka, that name must be a legal topic name with the dead-letter prefix, and `streams.*` configs are rejected.'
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
      act: (allowed) => controller.incrementalAlterConfigs(allowed, { validateOnly }),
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
