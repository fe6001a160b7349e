// The handler that opens a tail. It checks the request, and ties the stream to the caller's ACLs and quotas.

import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { ANONYMOUS, principalText } from '#foundation/security/identity/principal.ts'
import { ApiError } from '../../errors.ts'
import type { TailView } from '../../tail/page.ts'
import type { TailStart } from '../../tail/position.ts'
import type { TailCaller } from '../../tail/tail.ts'
import { catchUpMetadata, type Handlers } from '../context.ts'
import { parseCursor } from '../cursor-stamp.ts'
import type { OperationInput } from '../operation.ts'
import { partitionOffsetsField } from '../operations/records.ts'
import type { tailOperations } from '../operations/tail.ts'
import { decoderFactoryOf } from '../record-decoding.ts'
import { RecordFilter } from '../record-filter.ts'
import { parseRequestTimestamp } from '../times.ts'

type Query = OperationInput<(typeof tailOperations)['tail']>['query']

const EVENT_ID = partitionOffsetsField()

export const tailHandlers: Handlers<typeof tailOperations> = {
  tail: async ({ params: { name: topic }, query, request }, context, may, visit, meter, requester) => {
    // The path takes bodies for POST, and a stream would hold one in memory.
    if (Number(request?.headers['content-length']) > 0 || request?.headers['transfer-encoding'] !== undefined) {
      throw new ApiError('BAD_REQUEST', 'this request takes no body')
    }
    const lastEventId = request?.headers['last-event-id'] || undefined
    const start = startOf(topic, query, lastEventId)
    const { partition: _partition, offset: _offset, time: _time, from: _from, ...shown } = query
    // Refuses a malformed filter before the stream begins.
    void new RecordFilter(shown)
    if (!context.controller.image.topics.has(topic)) await catchUpMetadata(context)
    if (!context.controller.image.topics.has(topic)) {
      // A reader that has begun waits for its topic to be created again.
      const headers = lastEventId === undefined ? {} : { 'retry-after': '2' }
      throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${topic}`, { headers })
    }
    const newDecoder = decoderFactoryOf(context, { topic, query, requester })
    const view: TailView = {
      topic,
      isolation: query.isolation,
      // What can be decoded depends on the caller's ACLs.
      key: JSON.stringify([topic, shown, newDecoder && [requester?.principal, requester?.clientHost]]),
      filters: shown,
      isBatched: query.batch === true,
      newDecoder,
    }
    const traffic = context.traffic.ofCaller(requester)
    const caller: TailCaller = {
      principal: principalText(requester?.principal ?? ANONYMOUS),
      isAuthorized: () => visit.holds && may(AclOperation.read, AclResource.topic, topic),
      charge({ read, bytes }, signal) {
        if (read.records > 0) traffic.fetched(topic, read)
        return meter.streamed(read.bytes, bytes.length, signal)
      },
    }
    return context.tails().open({ view, start, caller, request })
  },
}

function startOf(topic: string, { partition, offset, time, from }: Query, lastEventId: string | undefined): TailStart {
  const starts = Object.entries({ offset, time, from }).flatMap(([name, value]) => (value === undefined ? [] : name))
  if (starts.length > 1)
    throw new ApiError('BAD_REQUEST', `${starts.join(' and ')} exclude each other: give one of them`)
  if (from !== undefined && partition !== undefined) {
    throw new ApiError('BAD_REQUEST', '"from" already names the partitions: omit "partition"')
  }
  if (lastEventId !== undefined && !EVENT_ID.safeParse(lastEventId).success) {
    throw new ApiError(
      'BAD_REQUEST',
      'Last-Event-ID is malformed: send the id of an event unchanged, or omit the header',
    )
  }
  const cursor = lastEventId ?? from
  if (cursor !== undefined) return { cursor: parseCursor(topic, cursor) }
  return { partition, offset, timeMs: time === undefined ? undefined : parseRequestTimestamp(time, 'time') }
}
