// ShareFetch and ShareAcknowledge: share consumers acquire records from a partition's leader and acknowledge them
// (KIP-932).

import { ALL_API_KEYS } from '#foundation/protocol/api-keys.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { shareAcknowledge } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { shareGroupIdProblem } from '#foundation/protocol/share-state-port.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ShareClientConnection } from '#kafka/share/fetch/share-fetch-operation.ts'
import {
  ACKNOWLEDGEMENT_DEFERRED,
  type SharePartitionResult,
  type ShareRequestResult,
} from '#kafka/share/fetch/share-requests.ts'
import { SHARE_SUCCESS, type ShareErrorStatus } from '#kafka/share/ports.ts'
import type { KnownLeader } from '../cluster-view.ts'
import { ResponseReservation } from '../connection/response-memory.ts'
import type { SyncOrAsyncHandlerOutcome, RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { PartitionShareSource } from '../share-source.ts'
import { BrokerHandler } from './broker-handler.ts'
import { LeaderHints } from './leader-hints.ts'
import { findPartition } from './find-partition.ts'

type FetchRequest = RequestOf<typeof shareFetch>
type FetchResponse = ResponseInputOf<typeof shareFetch> & {
  /** Releases the buffers that hold the records. */
  readonly release?: () => void
}
type AcknowledgeRequest = RequestOf<typeof shareAcknowledge>
type AcknowledgeResponse = ResponseInputOf<typeof shareAcknowledge>

interface Member {
  readonly groupId: string
  readonly memberId: string
}

/** Kafka's bound: the length of a UUID. */
const MEMBER_ID_LENGTH_MAX = 36
/** What Kafka sends for a partition that it does not redirect. */
const NO_REDIRECT: KnownLeader = { leaderId: 0, leaderEpoch: 0 }

export class ShareFetchHandler extends BrokerHandler<FetchRequest, FetchResponse> {
  readonly notes = [
    'Both acquire modes (KIP-1206) and renewals (KIP-1222) are supported.',
    '`share.partition.max.record.locks` counts only unfinished records, so one slow record does not stall its ' +
      'partition.',
    'A fetch stops waiting when another share request is queued behind it, and in the same cases as Fetch.',
    'Offsets without records are never acquired.',
    'If the acquired records are at most half of an uncompressed batch, the others are left out, as after compaction.',
    'With a tagged field, a fetch does not wait for its acknowledgements, and a later request asks for their outcome ' +
      '([decision 0112](../decisions/0112-the-queue-library.md)).',
    'A consumer that exceeds `consumer_byte_rate` acquires nothing until it may fetch again.',
    'A partition that the request names is in the response even if it has no records. See ' +
      '[queues](../guides/queues.md).',
  ]

  handle(context: RequestContext, request: FetchRequest): SyncOrAsyncHandlerOutcome<FetchResponse> {
    const member = identify(this.services, context, request)
    if ('errorCode' in member) return refusedResponse(member)
    const memory = new ResponseReservation(context.responses)
    const caller = callerOf(this.services, context, member, memory)
    const result = this.services.share.requests.fetch({ ...request, ...member }, caller)
    // With this tagged field, Chronik's own consumers keep their record locks across a planned leader change.
    const { keepsLocks } = request
    return result.then((settled) => this.#respond(context, member, settled, keepsLocks)).finally(() => memory.set(0))
  }

  onceSent({ release }: FetchResponse): (() => void) | undefined {
    return release
  }

  failed(_request: FetchRequest, errorCode: ErrorCode): FetchResponse {
    return refusedResponse({ errorCode, errorMessage: null })
  }

  #respond(context: RequestContext, member: Member, result: ShareRequestResult, keepsLocks: boolean): FetchResponse {
    if (result.errorCode !== ErrorCode.NONE) return refusedResponse(result)
    const leaders = new LeaderHints(this.services.cluster, context)
    const responses = byTopic(result, (partition) => {
      const { acknowledged, fetched } = partition
      const outcome = fetched?.outcome ?? SHARE_SUCCESS
      return {
        partitionIndex: partition.partition,
        ...outcome,
        acknowledgeErrorCode: acknowledged.errorCode,
        acknowledgeErrorMessage: acknowledged.errorMessage,
        isAcknowledgementDeferred: acknowledged === ACKNOWLEDGEMENT_DEFERRED,
        storesResults:
          keepsLocks &&
          this.services.partitions.getById(partition.topicId, partition.partition)?.config['chronik.queue.results'] ===
            true,
        currentLeader: redirect(leaders, partition, outcome),
        records: fetched?.batches?.chunks ?? [],
        // `attempts` is a tagged field for Chronik's own consumers: the delivery count from which a release is final.
        acquiredRecords: fetched?.acquired.map((span) => (keepsLocks ? span : { ...span, attempts: 0 })) ?? [],
      }
    })
    return {
      errorCode: ErrorCode.NONE,
      responses,
      nodeEndpoints: leaders.endpoints,
      acquisitionLockTimeoutMs: lockTimeoutMs(this.services, member),
      keepsLocks,
      release: () => result.partitions.forEach(({ fetched }) => fetched?.batches?.release()),
    }
  }
}

export class ShareAcknowledgeHandler extends BrokerHandler<AcknowledgeRequest, AcknowledgeResponse> {
  readonly notes =
    'An acknowledgement succeeds once it is fsynced on a majority of the replicas of `__share_group_state`. After ' +
    '`REQUEST_TIMED_OUT` it may still take effect. Any offset that the member has not locked is `INVALID_RECORD_STATE`. ' +
    "As in Kafka, offsets below the start offset are ignored, except for Chronik's own workers. " +
    'Locks survive a planned leader change, and a former leader forwards acknowledgements to the new one.'

  handle(context: RequestContext, request: AcknowledgeRequest): SyncOrAsyncHandlerOutcome<AcknowledgeResponse> {
    const member = identify(this.services, context, request)
    if ('errorCode' in member) return refusedResponse(member)
    const caller = callerOf(this.services, context, member)
    const result = this.services.share.requests.acknowledge({ ...request, ...member }, caller)
    return result.then((settled) => this.#respond(context, member, settled))
  }

  failed(_request: AcknowledgeRequest, errorCode: ErrorCode): AcknowledgeResponse {
    return refusedResponse({ errorCode, errorMessage: null })
  }

  #respond(context: RequestContext, member: Member, result: ShareRequestResult): AcknowledgeResponse {
    if (result.errorCode !== ErrorCode.NONE) return refusedResponse(result)
    const leaders = new LeaderHints(this.services.cluster, context)
    const responses = byTopic(result, (partition) => ({
      partitionIndex: partition.partition,
      ...partition.acknowledged,
      currentLeader: redirect(leaders, partition, partition.acknowledged),
    }))
    return {
      errorCode: ErrorCode.NONE,
      responses,
      nodeEndpoints: leaders.endpoints,
      acquisitionLockTimeoutMs: lockTimeoutMs(this.services, member),
    }
  }
}

/** Runs the request-level checks in Kafka's order, and returns the member or the first error. */
function identify(
  { authorizer }: Services,
  context: RequestContext,
  { groupId, memberId }: AcknowledgeRequest | FetchRequest,
): Member | ShareErrorStatus {
  if (groupId === null) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'The request has no group id.' }
  if (!authorizer.allows(context, AclOperation.read, AclResource.group, groupId)) {
    return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, errorMessage: null }
  }
  const problem = shareGroupIdProblem(groupId)
  if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem }
  if (memberId === null || memberId === '' || memberId.length > MEMBER_ID_LENGTH_MAX) {
    const errorMessage = `The member id must have 1 to ${MEMBER_ID_LENGTH_MAX} characters.`
    return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage }
  }
  return { groupId, memberId }
}

function callerOf(
  services: Services,
  context: RequestContext,
  { groupId }: Member,
  memory?: ResponseReservation,
): ShareClientConnection {
  const { accessRules, features } = services.controller.image
  return {
    principal: principalText(context.principal),
    access: ({ topicId, partition: index }) => {
      if (topicId === ZERO_UUID) return ErrorCode.UNKNOWN_TOPIC_ID
      // Recheck the group ACL, which may be revoked during a long poll. The error is TOPIC_AUTHORIZATION_FAILED,
      // because clients expect no group error for a partition; their next request fails as a whole.
      const isRevoked =
        (services.controller.image.accessRules !== accessRules || services.controller.image.features !== features) &&
        !services.authorizer.allows(context, AclOperation.read, AclResource.group, groupId)
      if (isRevoked) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
      const found = findPartition(services, context, AclOperation.read, { topic: '', topicId, index })
      if (typeof found === 'number') return found
      context.charge?.noteFetched(topicId)
      return new PartitionShareSource(found, services, context)
    },
    reserveResponse(bytes, isFirstBatch) {
      const fits = memory !== undefined && memory.allowance >= (isFirstBatch ? 1 : bytes)
      if (fits) memory.set(bytes)
      return fits
    },
    mayFetch: (bytes) => context.charge?.mayFetch(bytes) !== false,
    refundFetch: (bytes) => context.charge?.refundFetch(bytes),
    onConnectionClosed: context.onConnectionClosed,
    onFetching(fetch) {
      context.longPoll.current = {
        expedite: () => fetch.expedite(),
        onBlocking(apiKey) {
          // That request may close the session, and records that are acquired now would then lose a delivery attempt.
          if (apiKey === ALL_API_KEYS.ShareAcknowledge.key) fetch.interrupt()
          else if (apiKey === ALL_API_KEYS.ShareFetch.key) fetch.expedite()
        },
      }
    },
  }
}

function refusedResponse({ errorCode, errorMessage }: ShareErrorStatus) {
  return { errorCode, errorMessage, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] }
}

function byTopic<Data>({ partitions }: ShareRequestResult, dataOf: (result: SharePartitionResult) => Data) {
  const topics = Map.groupBy(partitions, ({ topicId }) => topicId)
  return Array.from(topics, ([topicId, ofTopic]) => ({ topicId, partitions: ofTopic.map(dataOf) }))
}

function redirect(
  leaders: LeaderHints,
  { topicId, partition }: SharePartitionResult,
  { errorCode }: ShareErrorStatus,
): KnownLeader {
  if (errorCode === ErrorCode.NONE) return NO_REDIRECT
  if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return { leaderId: -1, leaderEpoch: -1 }
  return leaders.findOther({ topic: '', topicId, index: partition })
}

function lockTimeoutMs({ controller }: Services, { groupId }: Member): number {
  return controller.groupConfigs(groupId)['share.record.lock.duration.ms']
}
