// UpdateFeatures: raises the cluster's feature level, `chronik.version` (KIP-584). Used by `kafka-features`.

import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { updateFeatures } from '#foundation/protocol/messages/update-features.ts'
import { UpgradeType } from '#kafka/controller/levels.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { auditRequestItems } from './audit-changes.ts'

type Request = RequestOf<typeof updateFeatures>
type Response = ResponseInputOf<typeof updateFeatures>

export class UpdateFeaturesHandler implements ApiHandler<Request, Response> {
  readonly notes =
    `UpdateFeatures raises the feature level, \`chronik.version\` (the latest is ${SUPPORTED_FEATURE_LEVELS.max}), provided that ` +
    'every node is connected and supports the new level. The feature level cannot be lowered, because earlier Chronik ' +
    "versions cannot read the data written at a higher level. Kafka's own features are fixed."
  readonly #services: Pick<Services, 'controller' | 'env'>

  constructor(services: Pick<Services, 'controller' | 'env'>) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { featureUpdates, validateOnly } = request
    const updates = featureUpdates.map(({ feature, maxVersionLevel, allowDowngrade, upgradeType }) => ({
      feature,
      maxVersionLevel,
      upgradeType: allowDowngrade ? UpgradeType.safeDowngrade : upgradeType,
    }))
    const { controller } = this.#services
    const { errorCode, errorMessage } = await controller
      .onBehalfOf(context.caller)
      .updateFeatures(updates, { validateOnly })
    if (!validateOnly) {
      const asked = updates.map((update) => [`${update.feature}=${update.maxVersionLevel}`, errorCode] as const)
      auditRequestItems(this.#services, context, 'featuresUpdated', asked)
    }
    return answer(request, errorCode, errorMessage)
  }

  failed(request: Request, error: ErrorCode): Response {
    return answer(request, error, null)
  }
}

/** The updates are atomic, so each has the same result. */
function answer({ featureUpdates }: Request, errorCode: ErrorCode, errorMessage: string | null): Response {
  const results = featureUpdates.map(({ feature }) => ({ feature, errorCode, errorMessage }))
  return { throttleTimeMs: 0, errorCode, errorMessage, results }
}
