// AlterClientQuotas: sets and removes quotas in the cluster metadata, so that they apply on every node.

import type { QuotaAlteration } from '#kafka/controller/alter-quotas.ts'
import { type ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterClientQuotas } from '#foundation/protocol/messages/alter-client-quotas.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { auditRequestItems } from './audit-changes.ts'
import { QUOTA_API_DOC_NOTES } from './describe-client-quotas.ts'

type Request = RequestOf<typeof alterClientQuotas>
type Response = ResponseInputOf<typeof alterClientQuotas>
type Entry = Request['entries'][number]

export class AlterClientQuotasHandler implements ApiHandler<Request, Response> {
  readonly notes = QUOTA_API_DOC_NOTES
  readonly #services: Pick<Services, 'controller' | 'env'>

  constructor(services: Pick<Services, 'controller' | 'env'>) {
    this.#services = services
  }

  async handle(context: RequestContext, { entries, validateOnly }: Request): Promise<Response> {
    const alterations = entries.map(alterationOf)
    const results = await this.#services.controller
      .onBehalfOf(context.caller)
      .alterClientQuotas(alterations, { validateOnly })
    if (!validateOnly) {
      const asked = entries.map((entry, i) => [textOf(entry), results[i]?.errorCode] as const)
      auditRequestItems(this.#services, context, 'quotasAltered', asked)
    }
    return { throttleTimeMs: 0, entries: entries.map(({ entity }, i) => ({ ...results[i]!, entity })) }
  }

  failed({ entries }: Request, errorCode: ErrorCode): Response {
    const error = { errorCode, errorMessage: errorMessage(errorCode) }
    return { throttleTimeMs: 0, entries: entries.map(({ entity }) => ({ ...error, entity })) }
  }
}

/**
 * Formats an entry for the audit log, such as `user alice, client-id *: producer_byte_rate=5000 request_percentage=`.
 */
function textOf({ entity, ops }: Entry): string {
  const whose = entity.map(({ entityType, entityName }) => `${entityType} ${entityName ?? '*'}`)
  const values = ops.map(({ key, value, remove }) => `${key}=${remove ? '' : value}`)
  return `${whose.join(', ')}: ${values.join(' ')}`
}

/** If an entity type occurs twice, the last one wins, as in Kafka. The controller rejects unsupported entity types. */
function alterationOf({ entity, ops }: Entry): QuotaAlteration {
  return {
    entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
    changes: ops.map(({ key: name, value, remove }) => ({ name, value, remove })),
  }
}
