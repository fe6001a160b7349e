// The handlers that tell a single job's progress in a share group, and the one that cancels a job.

import { jobEventsTopicOf, QUEUE_RESULTS_CONFIG, takesJobEvents } from '#foundation/base/features/job-events.ts'
import { jobIdAt } from '#foundation/base/features/job-ids.ts'
import { NEEDS_JOBS_LEVEL, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { JOB_RUN_LENGTH_MAX } from '#foundation/base/features/unique-job-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { cancelJobApi, describeJobApi, findScheduledJobsApi } from '#foundation/protocol/messages/jobs.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import { auditRequestItems } from '../handlers/audit-changes.ts'
import { findPartition } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'
import { jobActionApis } from './job-actions.ts'

type HandlerOf<Api extends typeof cancelJobApi | typeof describeJobApi | typeof findScheduledJobsApi> = ApiHandler<
  RequestOf<Api>,
  ResponseInputOf<Api>
>
type Refusal = readonly [errorCode: ErrorCode, errorMessage?: string]

const UNKNOWN: Refusal = [ErrorCode.LEADER_NOT_AVAILABLE, "the job's leader or share coordinator did not respond"]

/** `each` declares the ACL operations that a handler checks on each resource that the request names. */
export function jobApis(services: Services): readonly ServedApi[] {
  const { describe, read } = AclOperation
  return [
    defineServedApi(findScheduledJobsApi, 'keep-repeats', findScheduledJobsHandler(services), {
      each: { topic: [read], group: [describe] },
    }),
    defineServedApi(describeJobApi, 'keep-repeats', describeJobHandler(services), {
      each: { topic: [describe], group: [describe] },
    }),
    defineServedApi(cancelJobApi, 'keep-repeats', cancelJobHandler(services), {
      each: { topic: [read], group: [read] },
    }),
    ...jobActionApis(services),
  ]
}

const mayDescribeGroup = ({ authorizer }: Services, requester: Requester, groupId: string): boolean =>
  authorizer.allows(requester, AclOperation.describe, AclResource.group, groupId)

function findScheduledJobsHandler(services: Services): HandlerOf<typeof findScheduledJobsApi> {
  const failed = (...[errorCode, errorMessage]: Refusal) => ({
    errorCode,
    errorMessage: errorMessage ?? null,
    jobs: [],
  })
  return {
    notes:
      'A linearizable read of the jobs that are pending under a key or hold an id, from the leader of their schedules.',
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic, partition: index, groupId, ...ids }) {
      if (!mayDescribeGroup(services, context, groupId)) return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      const partition = findPartition(services, context, AclOperation.read, { topic, topicId: ZERO_UUID, index })
      if (typeof partition === 'number') return failed(partition)
      const schedules = services.scheduler.get(partition)
      if (schedules === undefined) return failed(ErrorCode.INVALID_REQUEST, 'it is not a schedule topic')
      const target = partition.config[SCHEDULE_TARGET_CONFIG]
      if (!services.authorizer.allows(context, AclOperation.describe, AclResource.topic, target))
        return failed(
          ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          'finding the jobs of a schedule topic also needs the Describe ACL on its target',
        )
      if (!partition.isLeader) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      // The ids are views of the request's frame, which is reused once this handler waits.
      const [key, deduplicationId] = [new Uint8Array(ids.key), new Uint8Array(ids.deduplicationId)]
      const unconfirmed = await partition.confirmLeadership()
      if (unconfirmed !== ErrorCode.NONE) return failed(unconfirmed)
      const jobs = await schedules.findJobs({ key, deduplicationId, groupId })
      return jobs === undefined ? failed(...UNKNOWN) : { errorCode: ErrorCode.NONE, errorMessage: null, jobs }
    },
  }
}

function describeJobHandler(services: Services): HandlerOf<typeof describeJobApi> {
  const { authorizer, controller } = services
  const failed = (...[errorCode, errorMessage]: Refusal) => ({
    errorCode,
    errorMessage: errorMessage ?? null,
    progress: '',
  })
  return {
    notes: "A linearizable read of a share group's progress with one record, or with a run of offsets.",
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic: name, partition, groupId, offset, runLength }) {
      if (!mayDescribeGroup(services, context, groupId)) return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      if (!authorizer.allows(context, AclOperation.describe, AclResource.topic, name))
        return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      const topic = controller.image.topics.get(name)
      if (topic?.partitions[partition] === undefined) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      if (runLength < 0 || runLength > JOB_RUN_LENGTH_MAX || !Number.isSafeInteger(offset + runLength))
        return failed(ErrorCode.INVALID_REQUEST, `a run has at most ${JOB_RUN_LENGTH_MAX} offsets`)
      const id = new Uint8Array(0)
      const jobs = Array.from({ length: runLength || 1 }, (_, i) => ({ offset: offset + i, id, dueMs: -1 }))
      const asked = { topicId: topic.id, partition, groupId, orAnyGroup: false, jobs }
      const run = await services.share.jobProgress.ask(asked)
      if (run === undefined) return failed(...UNKNOWN)
      const progress = run[0] === 'publishing' ? 'finished' : run[0]!
      const response = { errorCode: ErrorCode.NONE, errorMessage: null, progress }
      if (runLength === 0) return response
      const storesResults = controller.topicConfigs(topic)[QUEUE_RESULTS_CONFIG]
      const hasEventsTopic = takesJobEvents(controller.image.topics.get(jobEventsTopicOf(name))?.configs)
      return { ...response, run, storesResults, hasEventsTopic }
    },
  }
}

function cancelJobHandler(services: Services): HandlerOf<typeof cancelJobApi> {
  const { authorizer, controller } = services
  const failed = (...[errorCode, errorMessage]: Refusal) => ({
    errorCode,
    errorMessage: errorMessage ?? null,
    outcome: '',
  })
  return {
    notes:
      "Durably archives one job for a share group. It needs a worker's ACLs, with which the job could also be accepted.",
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic, partition: index, groupId, offset, includesActive }) {
      if (!authorizer.allows(context, AclOperation.read, AclResource.group, groupId))
        return failed(ErrorCode.GROUP_AUTHORIZATION_FAILED)
      const partition = findPartition(services, context, AclOperation.read, { topic, topicId: ZERO_UUID, index })
      if (typeof partition === 'number') return failed(partition)
      if (!partition.isLeader) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      if (activeFeatureLevelOf(controller.image) < FeatureLevel.KEYS_AND_JOBS)
        return failed(ErrorCode.UNSUPPORTED_VERSION, `cancelling a job ${NEEDS_JOBS_LEVEL}`)
      if (!partition.config[QUEUE_CONFIG])
        return failed(ErrorCode.INVALID_REQUEST, `cancelling a job needs a topic with ${QUEUE_CONFIG}=true`)
      const id = { groupId, topicId: partition.topicId, partition: index }
      const outcome = await services.share.cancelJob({ ...id, offset, includesActive })
      const response =
        typeof outcome === 'string'
          ? { errorCode: ErrorCode.NONE, errorMessage: null, outcome }
          : { ...outcome, outcome: '' }
      if (outcome === 'cancelled' || typeof outcome !== 'string') {
        const job = [jobIdAt({ partition: index, offset }), response.errorCode] as const
        auditRequestItems(services, context, 'jobsCancelled', [job], { group: groupId, topic })
      }
      return response
    },
  }
}
