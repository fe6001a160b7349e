// The handlers behind a queue's status: its started jobs and its settings. Also the one that retries or gives up a job.

import { shareSettingsOf } from '#foundation/base/config/topic/share-settings.ts'
import { JOB_ACTIONS, STARTED_JOBS_LISTED_MAX } from '#foundation/base/features/job-actions.ts'
import { jobIdAt } from '#foundation/base/features/job-ids.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { actOnJobApi, describeShareSettingsApi, listStartedJobsApi } from '#foundation/protocol/messages/jobs.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { SHARE_SUCCESS } from '#kafka/share/ports.ts'
import { NO_STARTED_JOBS } from '#kafka/share/started-jobs.ts'
import { deliveryRulesOf } from '#kafka/share/delivery/delivery-rules.ts'
import { withWorkerOptions } from '#kafka/share/fetch/worker-settings.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import { auditRequestItems } from '../handlers/audit-changes.ts'
import { findPartition } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'

type HandlerOf<Api extends typeof actOnJobApi | typeof listStartedJobsApi | typeof describeShareSettingsApi> =
  ApiHandler<RequestOf<Api>, ResponseInputOf<Api>>

const { describe, describeConfigs, read } = AclOperation

export function jobActionApis(services: Services): readonly ServedApi[] {
  return [
    defineServedApi(listStartedJobsApi, 'keep-repeats', listStartedJobsHandler(services), {
      each: { topic: [read], group: [describe] },
    }),
    defineServedApi(actOnJobApi, 'keep-repeats', actOnJobHandler(services), { each: { topic: [read], group: [read] } }),
    defineServedApi(describeShareSettingsApi, 'keep-repeats', describeShareSettingsHandler(services), {
      each: { topic: [describe, describeConfigs], group: [describe, describeConfigs] },
    }),
  ]
}

function listStartedJobsHandler(services: Services): HandlerOf<typeof listStartedJobsApi> {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
    ...NO_STARTED_JOBS,
    errorCode,
    errorMessage,
  })
  return {
    notes: "Lists a share group's locked, retrying and blocking jobs. Errors can quote a job's data, so it needs Read.",
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic, partition: index, groupId, limit }) {
      if (!services.authorizer.allows(context, describe, AclResource.group, groupId))
        return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      const partition = findPartition(services, context, read, { topic, topicId: ZERO_UUID, index })
      if (typeof partition === 'number') return failed(partition)
      if (limit < 0 || limit > STARTED_JOBS_LISTED_MAX)
        return failed(ErrorCode.INVALID_REQUEST, `a list has at most ${STARTED_JOBS_LISTED_MAX} jobs`)
      const id = { groupId, topicId: partition.topicId, partition: index }
      return { ...NO_STARTED_JOBS, ...SHARE_SUCCESS, ...(await services.share.startedJobs.list(id, limit)) }
    },
  }
}

function actOnJobHandler(services: Services): HandlerOf<typeof actOnJobApi> {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
    errorCode,
    errorMessage,
    outcome: '',
  })
  return {
    notes:
      "Durably ends a job's back-off, or fails it for good. It needs a worker's ACLs, with which the job could be rejected.",
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic, partition: index, groupId, offset, includesActive, ...request }) {
      if (!services.authorizer.allows(context, read, AclResource.group, groupId))
        return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      const partition = findPartition(services, context, read, { topic, topicId: ZERO_UUID, index })
      if (typeof partition === 'number') return failed(partition)
      const action = JOB_ACTIONS.find((known) => known === request.action)
      if (action === undefined) return failed(ErrorCode.INVALID_REQUEST, `the actions are ${JOB_ACTIONS.join(' and ')}`)
      if (activeFeatureLevelOf(services.controller.image) < FeatureLevel.JOB_ACTIONS)
        return failed(
          ErrorCode.UNSUPPORTED_VERSION,
          `it needs ${CHRONIK_FEATURE_NAME} ${FeatureLevel.JOB_ACTIONS}: run "chronik cluster upgrade"`,
        )
      const id = { groupId, topicId: partition.topicId, partition: index }
      const outcome = await services.share.startedJobs.act(id, { offset, action, includesActive })
      const response = typeof outcome === 'string' ? { ...SHARE_SUCCESS, outcome } : { ...outcome, outcome: '' }
      if (outcome === 'done' || typeof outcome !== 'string') {
        const job = [jobIdAt({ partition: index, offset }), response.errorCode] as const
        auditRequestItems(services, context, action === 'retry' ? 'jobsRetried' : 'jobsGivenUp', [job], {
          group: groupId,
          topic,
        })
      }
      return response
    },
  }
}

function describeShareSettingsHandler({
  authorizer,
  controller,
  share,
}: Services): HandlerOf<typeof describeShareSettingsApi> {
  const failed = (errorCode: ErrorCode) => ({
    errorCode,
    errorMessage: null,
    isQueue: false,
    isPaused: false,
    settings: [],
  })
  return {
    notes:
      "The settings by which a topic's leaders deliver to a share group, and where each comes from. " +
      'They include the options of the workers that fetch from this node.',
    failed: (_request, errorCode) => failed(errorCode),
    handle(context, { topic: name, groupId }) {
      if (!authorizer.allows(context, describe, AclResource.group, groupId))
        return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      if (!authorizer.allows(context, describe, AclResource.topic, name))
        return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      const { topics, groupConfigs } = controller.image
      const topic = topics.get(name)
      if (topic === undefined) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      const id = { groupId, topicId: topic.id }
      const configs = share.configsOf(id)
      const values: Readonly<Record<string, unknown>> = controller.topicConfigs(topic)
      const ofTopic = { name, overrides: topic.configs, valueOf: (config: string) => values[config] }
      const mayShow =
        authorizer.allows(context, describeConfigs, AclResource.topic, name) &&
        authorizer.allows(context, describeConfigs, AclResource.group, groupId)
      const configured = shareSettingsOf(configs, ofTopic, groupConfigs.get(groupId) ?? new Map())
      const workers = share.requests.sessions.fetching(id)
      return {
        ...SHARE_SUCCESS,
        isQueue: configs.queue !== undefined,
        isPaused: configs.queue?.isPaused === true,
        settings: mayShow ? withWorkerOptions(configured, { groupId, rules: deliveryRulesOf(configs) }, workers) : [],
      }
    },
  }
}
