// What AlterConfigs and IncrementalAlterConfigs share: authorization per resource, the audit log, and the response.
//
// On a queue, deletion protection also blocks group configs that would let retention delete unfinished jobs.

import { ResourceType } from '#kafka/controller/commands.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterConfigs } from '#foundation/protocol/messages/alter-configs.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { alterConfigsAuthorizationError, topicConfigsDenial, untyingDenial } from './config-authorization.ts'
import { auditConfigChange } from './audit-changes.ts'
import { errorFieldsOf } from './share-groups/coordinator.ts'
import { checkExposedRecords } from './share-groups/exposed-records.ts'
import { checkLateStart } from './share-groups/protected-jobs.ts'
import { mayEnableRejection, uncheckableSchemaProblem } from './uncheckable-schemas.ts'

type Request = RequestOf<typeof alterConfigs>
type Response = ResponseInputOf<typeof alterConfigs>
type Resource = Request['resources'][number]
type Result = Response['responses'][number]

export async function changeConfigs<Changed extends Resource>(
  services: Services,
  context: RequestContext,
  {
    resources,
    validateOnly,
    replacesAll = false,
  }: { readonly resources: readonly Changed[]; readonly validateOnly: boolean; readonly replacesAll?: boolean },
  change: (allowed: readonly Changed[], options: { readonly validateOnly: boolean }) => Promise<readonly Result[]>,
): Promise<Response> {
  const results = await handleAuthorizedItems(resources, {
    refusalOf: (resource) => {
      const error = alterConfigsAuthorizationError(services.authorizer, context, resource)
      if (error !== undefined) return refused(resource, error)
      const { resourceType, resourceName, configs } = resource
      const isTopic = resourceType === ResourceType.topic
      // A user whom a topic's Deny ACL keeps from its dead-letter topic must not untie the two.
      const missing =
        (isTopic ? topicConfigsDenial(services, context, resourceName, configs) : undefined) ??
        untyingDenial(services, context, resource, { replacesAll })
      return missing === undefined
        ? undefined
        : { ...refused(resource, ErrorCode.TOPIC_AUTHORIZATION_FAILED), errorMessage: missing }
    },
    act: async (allowed) => {
      const refusals = await groupConfigRefusals(services, context, allowed, replacesAll)
      for (const resource of allowed) {
        const { resourceType, resourceName: name, configs } = resource
        if (resourceType !== ResourceType.topic || !mayEnableRejection(resource)) continue
        const problem = await uncheckableSchemaProblem(services, { name, configs }, { replacesAll })
        if (problem !== undefined)
          refusals.set(resource, { ...refused(resource, ErrorCode.INVALID_CONFIG), errorMessage: problem })
      }
      return handleAuthorizedItems(allowed, {
        refusalOf: (resource) => refusals.get(resource),
        act: (harmless) => change(harmless, { validateOnly }),
      })
    },
  })
  if (!validateOnly) auditConfigChange(services, context, resources, results)
  return { throttleTimeMs: 0, responses: results }
}

/** These checks ask the share coordinators which topics a group reads. */
async function groupConfigRefusals(
  services: Services,
  context: RequestContext,
  resources: readonly Resource[],
  replacesAll: boolean,
): Promise<Map<Resource, Result>> {
  const refusals = new Map<Resource, Result>()
  for (const resource of resources) {
    const { resourceType, resourceName, configs } = resource
    if (resourceType !== ResourceType.group) continue
    const refusal =
      (await checkExposedRecords(services, context, { type: 'group', name: resourceName, configs, replacesAll })) ??
      // A `share.auto.offset.reset` other than `earliest` can skip unfinished jobs.
      (await checkLateStart(services, resourceName, configs))
    if (refusal !== undefined) refusals.set(resource, { resourceType, resourceName, ...errorFieldsOf(refusal) })
  }
  return refusals
}

export function alterConfigsErrorResponse({ resources }: Request, error: ErrorCode): Response {
  return { throttleTimeMs: 0, responses: resources.map((resource) => refused(resource, error)) }
}

function refused({ resourceType, resourceName }: Resource, errorCode: ErrorCode): Result {
  return { errorCode, errorMessage: errorMessage(errorCode), resourceType, resourceName }
}
