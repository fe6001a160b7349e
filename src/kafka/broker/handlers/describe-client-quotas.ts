// DescribeClientQuotas: returns the quotas that match a filter, by Kafka's rules (`ClientQuotasImage.describe`).

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeClientQuotas } from '#foundation/protocol/messages/describe-client-quotas.ts'
import { isQuotaEntityType, type QuotaEntity } from '#foundation/security/client-quota.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

type Request = RequestOf<typeof describeClientQuotas>
type Response = ResponseInputOf<typeof describeClientQuotas>

export const QUOTA_API_DOC_NOTES = [
  'Each node enforces quotas independently, as in Kafka.',
  'A client that exceeds its quota is throttled to a steady rate, not in bursts and pauses.',
  'IP quotas take IP addresses; host names are not resolved.',
  'A client without a client id gets the default client id quota, whereas Kafka applies none.',
  'A batch that is larger than `consumer_byte_rate` would ever allow is delivered, and the client is throttled afterwards.',
  "`request_percentage` is a share of the node's single event loop.",
]

/** A filter component matches an exact name, the default entity, or any entity of its type. */
const Match = { exact: 0, default: 1, specified: 2 } as const

export class DescribeClientQuotasHandler implements ApiHandler<Request, Response> {
  readonly notes = QUOTA_API_DOC_NOTES
  readonly #services: Pick<Services, 'controller'>

  constructor(services: Pick<Services, 'controller'>) {
    this.#services = services
  }

  handle(_context: RequestContext, request: Request): Response {
    const problem = problemOf(request)
    if (problem !== undefined) return refused(...problem)
    const { clientQuotas } = this.#services.controller.image
    const found = [...clientQuotas.values()].filter(({ entity }) => matches(entity, request))
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      entries: found.map(({ entity, values }) => ({
        entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
        values: Array.from(values, ([key, value]) => ({ key, value })),
      })),
    }
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return refused(errorCode, errorMessage(errorCode))
  }
}

function refused(errorCode: ErrorCode, message: string | null): Response {
  return { throttleTimeMs: 0, errorCode, errorMessage: message, entries: null }
}

function problemOf({ components }: Request): [ErrorCode, string] | undefined {
  const { INVALID_REQUEST, UNSUPPORTED_VERSION } = ErrorCode
  const types = new Set<string>()
  for (const { entityType: type, matchType, match } of components) {
    if (type === '') return [INVALID_REQUEST, 'The entity type is empty.']
    if (types.has(type)) return [INVALID_REQUEST, `The filter names ${type} twice.`]
    types.add(type)
    if (!isQuotaEntityType(type)) return [UNSUPPORTED_VERSION, `"${type}" is not a quota entity type.`]
    if (matchType < Match.exact || matchType > Match.specified) {
      return [INVALID_REQUEST, `There is no match type ${matchType}.`]
    }
    if ((matchType === Match.exact) !== (match !== null)) {
      return [INVALID_REQUEST, 'An exact match requires a name, and the other match types must not have one.']
    }
  }
  return types.has('ip') && types.size > 1
    ? [
        INVALID_REQUEST,
        'Invalid entity filter component combination. An IP address cannot be combined with a user or a client id.',
      ]
    : undefined
}

function matches(entity: QuotaEntity, { components, strict }: Request): boolean {
  if (strict && Object.keys(entity).length !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const name = isQuotaEntityType(entityType) ? entity[entityType] : undefined
    return name !== undefined && (matchType === Match.specified || name === match)
  })
}
