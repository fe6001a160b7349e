// The handlers that list schedule topics and their pending schedules.

import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { SCHEDULE_LIST_MAX, SCHEDULE_PAUSED_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { describeSchedulesApi, listScheduleTopicsApi } from '#foundation/protocol/messages/schedules.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ScheduleListing } from '#kafka/schedule/scheduled-partition.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import { coalesceCalls } from '../controller-waits.ts'
import { findPartition } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'

type HandlerOf<Api extends typeof describeSchedulesApi | typeof listScheduleTopicsApi> = ApiHandler<
  RequestOf<Api>,
  ResponseInputOf<Api>
>

const NOTHING: ScheduleListing = {
  state: '',
  pending: 0,
  overdue: 0,
  retrying: 0,
  oldestDueMs: -1,
  // The first offset of the oldest open transaction, if there is one.
  heldBackFrom: -1,
  heldBackOffsets: 0,
  problem: null,
  hasMore: false,
  schedules: [],
}

export function scheduleApis(services: Services): readonly ServedApi[] {
  const { describe, read, write } = AclOperation
  return [
    defineServedApi(listScheduleTopicsApi, 'keep-repeats', listScheduleTopicsHandler(services), {
      each: { topic: [describe] },
    }),
    defineServedApi(describeSchedulesApi, 'keep-repeats', describeSchedulesHandler(services), {
      each: { topic: [describe, read, write] },
    }),
  ]
}

function listScheduleTopicsHandler({ controller, authorizer }: Services): HandlerOf<typeof listScheduleTopicsApi> {
  const catchUp = coalesceCalls(async () => (await controller.catchUp()).errorCode === ErrorCode.NONE)
  const failed = (errorCode: ErrorCode) => ({ errorCode, topics: [] })
  return {
    notes: 'A linearizable read of the schedule topics that the client may describe.',
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic: name }) {
      if (!(await catchUp())) return failed(ErrorCode.REQUEST_TIMED_OUT)
      const asking = name === null ? withoutDenialLogging(authorizer) : authorizer
      const mayDescribe = (topic: string): boolean =>
        asking.allows(context, AclOperation.describe, AclResource.topic, topic)
      if (name !== null && !mayDescribe(name)) return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      const named = name === null ? undefined : controller.image.topics.get(name)
      if (name !== null && named === undefined) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      const topics = (named === undefined ? [...controller.image.topics.values()] : [named])
        .filter((topic) => scheduleTargetOf(topic.configs) !== '' && mayDescribe(topic.name))
        .map((topic) => ({
          topic: topic.name,
          target: scheduleTargetOf(topic.configs),
          partitions: topic.partitions.length,
          isPaused: controller.topicConfigs(topic)[SCHEDULE_PAUSED_CONFIG],
        }))
      return { errorCode: ErrorCode.NONE, topics }
    },
  }
}

function neededAclOf({ limit, includeSchedulerForm }: RequestOf<typeof describeSchedulesApi>): [AclOperation, string] {
  if (limit > 0) return [AclOperation.read, 'Read']
  // A job scheduler's form only tells how a version of the queue library stored it, and holds no job data.
  return includeSchedulerForm ? [AclOperation.write, 'Write'] : [AclOperation.describe, 'Describe']
}

function describeSchedulesHandler(services: Services): HandlerOf<typeof describeSchedulesApi> {
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null) => ({ ...NOTHING, errorCode, errorMessage })
  return {
    notes:
      "A linearizable read of one partition's pending schedules, from its leader. The counts alone need only " +
      'Describe. Whether a job scheduler has the form of version 0.5.0 needs only Write.',
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, request) {
      const { topic, partition: index, limit } = request
      if (limit < 0 || limit > SCHEDULE_LIST_MAX) {
        return failed(ErrorCode.INVALID_REQUEST, `the limit must be from 0 to ${SCHEDULE_LIST_MAX}`)
      }
      const [operation, acl] = neededAclOf(request)
      const partition = findPartition(services, context, operation, { topic, topicId: ZERO_UUID, index })
      if (partition === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        return failed(partition, `this needs the ${acl} ACL on it`)
      if (typeof partition === 'number') return failed(partition)
      const schedules = services.scheduler.get(partition)
      if (schedules === undefined) return failed(ErrorCode.INVALID_REQUEST, 'it is not a schedule topic')
      if (!partition.isLeader) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      // The id is a view of the request's frame, which is reused once this handler waits.
      const id = request.id && new Uint8Array(request.id)
      const unconfirmed = await partition.confirmLeadership()
      if (unconfirmed !== ErrorCode.NONE) return failed(unconfirmed)
      const listing = await schedules.list({ ...request, id })
      if (listing === undefined) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the schedules are still being loaded')
      return { ...listing, errorCode: ErrorCode.NONE, errorMessage: null }
    },
  }
}
