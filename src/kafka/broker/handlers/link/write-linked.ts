// WriteLinked, Chronik's API with which a cluster link appends another cluster's batches at their original offsets. It
// responds when they are committed. `catchUp` waits until this node's metadata is current.

import { failedLinkedWrite, type LinkedWriteResult } from '#kafka/partition/linked-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { findPartition } from '../find-partition.ts'
import { withTimeout } from '../with-timeout.ts'

type Request = RequestOf<typeof writeLinkedApi>
type Response = ResponseInputOf<typeof writeLinkedApi>

const WAIT_MS_MAX = 10_000

export function writeLinkedHandler(services: Services, catchUp: () => Promise<boolean>): ApiHandler<Request, Response> {
  async function writeOne(context: RequestContext, write: Request['writes'][number]): Promise<LinkedWriteResult> {
    const name = { topic: '', topicId: write.topicId, index: write.partition }
    const partition = findPartition(services, context, AclOperation.write, name)
    if (typeof partition === 'number') return failedLinkedWrite(partition)
    // Tell the write once the request has timed out, because the request's buffer may then no longer be used.
    let isAnswered = false
    const written = partition.linked.write(write, catchUp, () => isAnswered)
    const result = await withTimeout(services.deadlines, WAIT_MS_MAX, written, () => {
      isAnswered = true
      return failedLinkedWrite(ErrorCode.REQUEST_TIMED_OUT)
    })
    if (result.errorCode === ErrorCode.NONE && write.records !== null) {
      services.traffic.countProduced(partition, write.records, context)
    }
    return result
  }
  return {
    notes: 'Needs Write on each topic. A write can be repeated.',
    failed: ({ writes }, error) => ({ results: writes.map(() => failedLinkedWrite(error)) }),
    handle: async (context, { writes }) => ({
      results: await Promise.all(writes.map((write) => writeOne(context, write))),
    }),
  }
}
