// IncrementalAlterConfigs: sets, deletes, appends to and subtracts from single configs of topics, groups or brokers
// (KIP-339).

import {
  asksForProtection,
  liftsProtection,
  PROTECTED_DEFAULTS_CONFIG,
  PROTECTION_CONFIG,
} from '#foundation/base/config/topic/deletion-protection.ts'
import { ConfigOperation, ResourceType } from '#kafka/controller/commands.ts'
import { PROTECTION_KEPT } from '#kafka/controller/topic-rules/protection.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { incrementalAlterConfigs } from '#foundation/protocol/messages/incremental-alter-configs.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { BrokerHandler } from './broker-handler.ts'
import { BROKER_LOGGER } from './broker-loggers.ts'
import { changeConfigs, alterConfigsErrorResponse } from './change-configs.ts'

type Request = RequestOf<typeof incrementalAlterConfigs>
type Resource = Request['resources'][number]
type Response = ResponseInputOf<typeof incrementalAlterConfigs>

export class IncrementalAlterConfigsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The operations SET, DELETE, APPEND and SUBTRACT, and `validateOnly`, are supported. ' +
    "Setting a group's `errors.deadletterqueue.topic.name` also needs Write on that topic. " +
    'Unlike in Kafka, that name must be a legal topic name with the dead-letter prefix. ' +
    'A DELETE of [deletion protection](../operations/deletion-protection.md#removing-the-protection) is refused. ' +
    "`BROKER_LOGGER` changes a node's [log level](../operations/production.md#logs) until it restarts."

  handle(context: RequestContext, request: Request): Promise<Response> {
    const { controller, loggers } = this.services
    return changeConfigs(this.services, context, request, async (allowed, options) => {
      const stored = allowed.filter(({ resourceType }) => resourceType !== BROKER_LOGGER)
      const local = allowed.filter(({ resourceType }) => resourceType === BROKER_LOGGER)
      const results = stored.length === 0 ? [] : await alterStoredConfigs(controller, context, stored, options)
      if (!options.validateOnly) warnOfKeptDefaults(this.services, context, stored, results)
      return [...results, ...loggers.alter(local, options)]
    })
  }

  failed(request: Request, error: ErrorCode): Response {
    return alterConfigsErrorResponse(request, error)
  }
}

type Change = Resource['configs'][number]

/** Null if the change deletes the override. */
const valueOf = ({ configOperation, value }: Change): string | null =>
  configOperation === ConfigOperation.delete ? null : value

const deletesProtection = (change: Change): boolean => change.name === PROTECTION_CONFIG && valueOf(change) === null

/** The controller ignores a deletion of the protection's recorded defaults, and the response can't say so. */
function warnOfKeptDefaults(
  { controller, env }: Services,
  { clientHost }: RequestContext,
  resources: readonly Resource[],
  results: Response['responses'],
): void {
  const altered = new Set(
    results
      .filter(({ resourceType, errorCode }) => resourceType === ResourceType.topic && errorCode === ErrorCode.NONE)
      .map(({ resourceName }) => resourceName),
  )
  const kept = resources.filter(({ resourceType, resourceName, configs }) => {
    if (resourceType !== ResourceType.topic || !altered.has(resourceName)) return false
    const changes = new Map(configs.map((change) => [change.name, valueOf(change)]))
    if (changes.get(PROTECTED_DEFAULTS_CONFIG) !== null || liftsProtection(changes)) return false
    return controller.image.topics.get(resourceName)?.configs.has(PROTECTED_DEFAULTS_CONFIG) === true
  })
  if (kept.length === 0) return
  const fields = { topic: kept[0]!.resourceName, topics: kept.length, clientHost }
  env.log.warn(
    `a deletion of ${PROTECTED_DEFAULTS_CONFIG} was ignored, because it lasts as long as the protection`,
    fields,
  )
}

/**
 * Chronik's programs delete the protection only if their user names it. Other clients may delete every config that
 * they do not know, so their deletion of the protection is refused (decision 0193).
 */
async function alterStoredConfigs(
  controller: Services['controller'],
  { software, caller }: RequestContext,
  resources: readonly Resource[],
  options: { readonly validateOnly: boolean },
) {
  const { image } = controller
  const isDoubtful = ({ resourceType, configs }: Resource): boolean =>
    software?.isChronik !== true && resourceType === ResourceType.topic && configs.some(deletesProtection)
  return handleAuthorizedItems(resources, {
    refusalOf: (resource) => {
      const topic = isDoubtful(resource) ? image.topics.get(resource.resourceName) : undefined
      return topic !== undefined && asksForProtection(topic.configs) ? protectionKept(resource) : undefined
    },
    act: async (allowed) => {
      // The controller refuses it too, in case this node's metadata lags.
      const sent = allowed.map((resource) => (isDoubtful(resource) ? { ...resource, keepsProtection: true } : resource))
      const results = await controller.onBehalfOf(caller).incrementalAlterConfigs(sent, options)
      return results.map((result) => (result.errorMessage === PROTECTION_KEPT ? protectionKept(result) : result))
    },
  })
}

function protectionKept({ resourceType, resourceName }: Omit<Resource, 'configs'>): Response['responses'][number] {
  return { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: PROTECTION_KEPT, resourceType, resourceName }
}
