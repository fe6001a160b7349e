// The handler that reads the index of a queue's ids.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { describeJobIdsApi } from '#foundation/protocol/messages/job-ids.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import { findPartition } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'

const NOT_READ = "the index of the queue's ids is being built, or the log is still being read"

export function jobIdsApi(services: Services): ServedApi {
  const { deduplication } = services
  const { describe, read } = AclOperation
  const unchecked = { errorCode: ErrorCode.NONE, errorMessage: null, checksIds: false, offset: -1, expiredBelow: -1 }
  const failed = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
    ...unchecked,
    errorCode,
    errorMessage,
  })
  const handler: ApiHandler<RequestOf<typeof describeJobIdsApi>, ResponseInputOf<typeof describeJobIdsApi>> = {
    notes: 'A linearizable lookup of a job id, which needs Read, and how far the TTLs of ids have ended.',
    failed: (_request, errorCode) => failed(errorCode),
    async handle(context, { topic, partition: index, jobId, below }) {
      const place = { topic, topicId: ZERO_UUID, index }
      const partition = findPartition(services, context, jobId === null ? describe : read, place)
      if (typeof partition === 'number') return failed(partition)
      if (!partition.isLeader) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      if (!deduplication.checksIds(partition)) return { ...unchecked, expiredBelow: below }
      const offset = jobId === null ? -1 : await deduplication.offsetOfJob(partition, jobId)
      const expired = await deduplication.expiredBelow(partition, Math.max(0, below))
      if (offset === undefined || !expired.isFinal) return failed(ErrorCode.OFFSET_NOT_AVAILABLE, NOT_READ)
      return { ...unchecked, checksIds: true, offset, expiredBelow: expired.offset }
    },
  }
  return defineServedApi(describeJobIdsApi, 'keep-repeats', handler, { each: { topic: [describe, read] } })
}
