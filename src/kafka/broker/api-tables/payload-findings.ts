// The handler that tells what this node's payload validation has found.

import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { latestFirst, REPORTED_TOPICS_MAX, withoutReason } from '#foundation/base/features/payload-findings.ts'
import { validatesValues } from '#foundation/base/features/payload-rules.ts'
import { coalesceCalls } from '../controller-waits.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { describePayloadFindingsApi } from '#foundation/protocol/messages/payload-findings.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import type { Services } from '../services.ts'
import { subjectWarningsOf } from './subject-warnings.ts'

const SUBJECTS_WAIT_MS_MAX = 5_000

type Api = typeof describePayloadFindingsApi

const failed = (errorCode: ErrorCode) => ({ errorCode, sinceMs: -1, topics: [], omittedTopics: 0, subjectWarnings: [] })

export function payloadFindingsApi(services: Services): ServedApi {
  const { env, authorizer, controller } = services
  const { findings } = services.registry
  const catchUp = coalesceCalls(() => controller.catchUp())
  const { describe, read, write, describeConfigs } = AclOperation
  const handler: ApiHandler<RequestOf<Api>, ResponseInputOf<Api>> = {
    notes: 'It leaves out the topics that the caller may not describe, and the reasons for those that it may not read.',
    failed: (_, errorCode) => failed(errorCode),
    async handle(context, request) {
      const may = (operation: AclOperation, topic: string): boolean =>
        withoutDenialLogging(authorizer).allows(context, operation, AclResource.topic, topic)
      const stepMs = Math.min(request.subjectsWaitMs, SUBJECTS_WAIT_MS_MAX) / 2
      // The caller may just have set a subject through another node.
      if (stepMs > 0) await raceTimeout(env.timers, catchUp(), stepMs)
      const isAsked = (topic: string): boolean => (request.topic ?? topic) === topic && may(describeConfigs, topic)
      // A report on the whole cluster leaves out the subjects that no validation uses.
      const subjectTopics = () =>
        [...controller.image.topics.values()]
          .filter(({ name, configs }) => configs.has(PLAIN_JSON_SUBJECT_CONFIG) && isAsked(name))
          .map((topic) => ({ name: topic.name, config: controller.topicConfigs(topic) }))
          .filter(({ config }) => request.topic !== null || validatesValues(config))
      const parts = { timers: env.timers, registry: services.registry }
      const subjectWarnings = stepMs > 0 ? await subjectWarningsOf(parts, subjectTopics(), stepMs) : []
      const asksSubjects = request.includeSubjects && request.topic !== null && may(write, request.topic)
      const subjects = asksSubjects ? await services.registry.subjectsOf(request.topic) : []
      if (subjects === undefined) return failed(ErrorCode.LEADER_NOT_AVAILABLE)
      const visible = findings.all().filter(({ topic }) => (request.topic ?? topic) === topic && may(describe, topic))
      const topics = visible
        .toSorted(latestFirst)
        .slice(0, REPORTED_TOPICS_MAX)
        .map((found) => (may(read, found.topic) ? found : withoutReason(found)))
      const { sinceMs } = findings
      return {
        errorCode: ErrorCode.NONE,
        sinceMs,
        topics,
        omittedTopics: visible.length - topics.length,
        subjectWarnings,
        subjects,
      }
    },
  }
  return defineServedApi(describePayloadFindingsApi, 'keep-repeats', handler, {
    each: { topic: [describe, read, write, describeConfigs] },
  })
}
