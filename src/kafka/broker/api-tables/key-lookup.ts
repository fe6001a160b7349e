// The handler that returns the latest record of a key, from the key indexes of the partitions that this node leads.

import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { lookUpKeyApi } from '#foundation/protocol/messages/look-up-key.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { laterRecordOf } from '#foundation/records/latest-record.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { type FoundKeyRecord, KeyLookup } from '#kafka/key-index/key-lookup.ts'
import { RECORD_KEY_INDEX } from '#kafka/key-index/ports.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ResponseReservation } from '../connection/response-memory.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import { findPartition } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'

type Request = RequestOf<typeof lookUpKeyApi>
type Response = ResponseInputOf<typeof lookUpKeyApi>
type LatestRecord = FoundKeyRecord & { readonly partition: number }

const WAIT_MS = { min: 20, max: 30_000 }
/** One request looks into this many partitions at once. They share a round of heartbeats for their read barriers. */
const PARTITIONS_AT_ONCE = 256

const failed = (errorCode: ErrorCode, errorMessage: string | null = null): Response => ({
  errorCode,
  errorMessage,
  partitionCount: -1,
  partition: -1,
  batch: null,
})

export function keyLookupApi(services: Services): ServedApi {
  const handler: ApiHandler<Request, Response> = {
    notes: "A read of a key's latest committed record, which is linearizable within a partition.",
    failed: (_request, errorCode) => failed(errorCode),
    // The key is a view of the request's frame, which is reused once this handler waits.
    handle: (context, request) => lookUp(services, context, { ...request, key: new Uint8Array(request.key) }),
    bufferBytes: ({ batch }) => batch?.length,
  }
  return defineServedApi(lookUpKeyApi, 'keep-repeats', handler, { each: { topic: [AclOperation.read] } })
}

async function lookUp(services: Services, context: RequestContext, request: Request): Promise<Response> {
  const { topic, key, allowsStale } = request
  const partitions: Partition[] = []
  for (const index of new Set(request.partitions)) {
    const partition = findPartition(services, context, AclOperation.read, { topic, topicId: ZERO_UUID, index })
    if (typeof partition === 'number') return failed(partition)
    partitions.push(partition)
  }
  const [first] = partitions
  if (first === undefined) return failed(ErrorCode.INVALID_REQUEST, 'the request names no partition')
  // The client may have enabled the index a moment ago, through another node.
  if (!first.config[KEY_INDEX_CONFIG] && !(await services.metadataBarrier()))
    return failed(ErrorCode.LEADER_NOT_AVAILABLE)
  if (!first.config[KEY_INDEX_CONFIG])
    return failed(ErrorCode.INVALID_CONFIG, `the topic has no key index; set its config ${KEY_INDEX_CONFIG}=true`)
  const deadline = deadlineOf(services, context, request)
  let latest: LatestRecord | undefined
  let failure: Response | undefined
  const lookInto = async (partition: Partition): Promise<void> => {
    const index = services.keyIndexes.get(partition, RECORD_KEY_INDEX)
    const result = await (index && new KeyLookup(index, { key, allowsStale, deadline }).run())
    if (result === undefined) failure ??= failed(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    else if (result.kind === 'found') latest = laterRecordOf(latest, { ...result, partition: partition.index })
    else if (result.kind === 'failed')
      failure ??= failed(
        result.errorCode,
        result.message === undefined ? null : `partition ${partition.index}: ${result.message}`,
      )
  }
  for (let from = 0; from < partitions.length && failure === undefined; from += PARTITIONS_AT_ONCE)
    await Promise.all(partitions.slice(from, from + PARTITIONS_AT_ONCE).map(lookInto))
  return failure ?? respond(services, context, first, latest)
}

/** The time behind earlier requests of the connection counts, but leaves the index a moment to read the newest records. */
function deadlineOf({ env: { clock } }: Services, { arrivedMs }: RequestContext, { maxWaitMs }: Request): Deadline {
  const leftMs = Math.min(maxWaitMs, WAIT_MS.max) - (clock.monotonicMs() - arrivedMs)
  return new Deadline(clock, Math.max(leftMs, WAIT_MS.min))
}

/** The record counts towards the client's quota, the node's response memory and the topic's traffic, as in a fetch. */
function respond(
  services: Services,
  context: RequestContext,
  { topic, topicId }: Partition,
  latest?: LatestRecord,
): Response {
  // The ACL may have been removed while the lookup waited.
  if (!services.authorizer.allows(context, AclOperation.read, AclResource.topic, topic))
    return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const partitionCount = services.controller.image.topicsById.get(topicId)?.partitions.length
  if (partitionCount === undefined) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  if (latest === undefined) return { ...failed(ErrorCode.NONE), partitionCount }
  const { batch } = latest
  if (new ResponseReservation(context.responses).allowance === 0)
    return failed(ErrorCode.REQUEST_TIMED_OUT, "the node's memory for responses is full")
  if (context.charge?.mayFetch(batch.length) === false) return failed(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
  const partition = services.partitions.getById(topicId, latest.partition)
  if (partition !== undefined) {
    partition.traffic.fetchedBytes += batch.length
    services.traffic.countFetched(partition, batch.length, 1, context)
  }
  return { ...failed(ErrorCode.NONE), partitionCount, partition: latest.partition, batch }
}
