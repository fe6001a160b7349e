// Fetch: reads record batches below the high watermark or the last stable offset, waiting up to maxWaitMs for minBytes
// of them.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import { type fetch, WITHHELD_THROTTLE_MS } from '#foundation/protocol/messages/fetch.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { allowsOnCluster } from '#foundation/security/acls/authorizer.ts'
import { ResponseReservation } from '../connection/response-memory.ts'
import { fetchedRecordByteCount } from '../fetch/fetch-entry.ts'
import { FetchOperation } from '../fetch/fetch-operation.ts'
import type { FetchSource } from '../fetch/fetch-reader.ts'
import { type FetchResponse, FetchResponseBuilder } from '../fetch/fetch-response.ts'
import type { FetchConsumer } from '../fetch/fetch-scope.ts'
import type { FetchContext } from '../fetch/fetch-sessions.ts'
import { ReplicaSelector } from '../fetch/replica-selector.ts'
import { replaceWithheldResults } from '../fetch/withheld-records.ts'
import { type SyncOrAsyncHandlerOutcome, NO_REPLY, type HandlerOutcome, type RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { BrokerHandler } from './broker-handler.ts'
import { PartitionFinder } from './find-partition.ts'

type Request = RequestOf<typeof fetch>

const READ_COMMITTED = 1
const TOPIC_IDS_SINCE = 13
/**
 * The target size of a session's response, chosen to fit the read buffer pool. Sessionless fetches have no target,
 * because they do not rotate their partitions and the last ones would starve.
 */
const SESSION_TARGET_BYTES = 8 * 1024 * 1024

export class FetchHandler extends BrokerHandler<Request, FetchResponse> {
  readonly notes = [
    'Incremental fetch sessions (KIP-227), topic ids, epoch fencing and diverging epochs (KIP-320, KIP-595) and ' +
      'the current leader in error responses (KIP-951) are supported.',
    '`read_committed` consumers read up to the last stable offset. They wait while a leader loads its producer ' +
      'state, and that offset is reported as -1 meanwhile.',
    'A consumer that sets `client.rack` fetches from an in-sync replica in its rack (KIP-392); only the leader ' +
      'reports `OFFSET_OUT_OF_RANGE` or a diverging epoch. A follower that does not serve a consumer redirects it ' +
      'to the leader.',
    'As in Kafka 4, zstd batches are returned in every version, although only version 10 promises that a client decodes them.',
    'Kafka brokers cannot replicate from a Chronik node.',
    'The fetch sessions of a node hold at most 1,000,000 partitions, and fewer with a small memory budget; beyond that, ' +
      'consumers fetch without a session.',
    'A response is smaller than requested while the node is short of [memory](../operations/memory.md).',
    'If no readable record is ready in time, for lack of memory or because tiered storage is slow, the response has ' +
      'a throttle time and leaves those partitions out. A full response that must report an error or a redirect ' +
      'gives them `NOT_LEADER_OR_FOLLOWER` instead.',
    'A response in a session takes records from no further partition once it has both 8 MiB and ' +
      '`fetch.min.bytes`.',
    'A fetch stops waiting when a FindCoordinator request, or 16 KiB of requests, are queued behind it.',
  ]

  handle(context: RequestContext, request: Request): SyncOrAsyncHandlerOutcome<FetchResponse> {
    if (request.replicaId >= 0 || request.replicaState.replicaId >= 0) return this.#refuseReplica(context, request)
    const session = this.services.fetchSessions.begin(request, context.version)
    if (typeof session === 'number') return this.failed(request, session)
    return new FetchCall(this.services, context, request, session).start()
  }

  /**
   * Nodes replicate over RPCs. As in Kafka, a client that poses as a broker without ClusterAction is denied each
   * partition.
   */
  #refuseReplica(context: RequestContext, request: Request): FetchResponse {
    if (allowsOnCluster(this.services.authorizer, context, AclOperation.clusterAction)) {
      return this.failed(request, ErrorCode.INVALID_REQUEST)
    }
    const denied = {
      errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      highWatermark: -1,
      abortedTransactions: null,
      records: [],
    }
    const responses = request.topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partition }) => ({ partitionIndex: partition, ...denied })),
    }))
    return { ...emptyResponse(ErrorCode.NONE, 0), responses }
  }

  onceSent({ release }: FetchResponse): (() => void) | undefined {
    return release
  }

  bufferBytes({ bufferBytes }: FetchResponse): number | undefined {
    return bufferBytes
  }

  failed(_request: Request, error: ErrorCode): FetchResponse {
    return emptyResponse(error, 0)
  }
}

/** Connects one request's operation with its session, its connection and its quota. */
class FetchCall implements FetchSource {
  readonly selector: ReplicaSelector | undefined
  readonly memory: ResponseReservation
  readonly fetcher: NonNullable<FetchSource['fetcher']>
  readonly chooseFirst: FetchSource['chooseFirst']
  readonly #services: Services
  readonly #context: RequestContext
  readonly #consumer: FetchConsumer
  readonly #session: FetchContext
  readonly #operation: FetchOperation

  constructor(services: Services, context: RequestContext, request: Request, session: FetchContext) {
    const { config } = services
    const { principal, clientHost, listener } = context
    const readCommitted = request.isolationLevel === READ_COMMITTED
    const maxBytes = Math.max(0, Math.min(request.maxBytes, config['fetch.max.bytes']))
    const limits = {
      maxWaitMs: request.maxWaitMs,
      remoteWaitMs: config['remote.fetch.max.wait.ms'],
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      targetBytes: session.state === 'sessionless' ? Infinity : Math.max(SESSION_TARGET_BYTES, request.minBytes),
      readCommitted,
    }
    this.#services = services
    this.#context = context
    this.#consumer = { principal, clientHost, listener, rack: request.rackId, readCommitted }
    this.#session = session
    this.selector = ReplicaSelector.of(services, this.#consumer)
    this.memory = new ResponseReservation(context.responses)
    this.fetcher = { clientId: context.clientId ?? '', connection: context.responses }
    this.chooseFirst = session.state === 'sessionless' ? (count) => services.env.random.below(count) : undefined
    this.#operation = new FetchOperation({ services, set: session.set, limits, source: this })
  }

  /** Has all partitions read again if their scope has changed, such as the metadata or the consumer's principal. */
  revalidate(): void {
    const { fetchSessions, env } = this.#services
    const { scope, set } = this.#session
    if (scope.update(this.#consumer, fetchSessions.metadataVersion, env.clock)) set.invalidate()
  }

  finder(): PartitionFinder {
    const byId = this.#context.version >= TOPIC_IDS_SINCE
    return new PartitionFinder(this.#services, this.#context, AclOperation.read, { byId })
  }

  start(): SyncOrAsyncHandlerOutcome<FetchResponse> {
    try {
      const running = this.#operation.run()
      return running === undefined ? this.#respond() : this.#respondAfter(running)
    } catch (error) {
      this.#operation.abort()
      throw error
    }
  }

  async #respondAfter(running: Promise<void>): Promise<HandlerOutcome<FetchResponse>> {
    const operation = this.#operation
    const unsubscribe = this.#context.onConnectionClosed(() => operation.abort())
    this.#context.longPoll.current = operation
    try {
      await running
      if (operation.state === 'running') return this.#respond()
      if (operation.state === 'ended') return NO_REPLY
      return emptyResponse(ErrorCode.INVALID_FETCH_SESSION_EPOCH, this.#session.id)
    } finally {
      unsubscribe()
      operation.abort()
    }
  }

  #respond(): FetchResponse {
    const { fetchSessions } = this.#services
    const session = this.#session
    const { pending } = session.set
    const { readCommitted } = this.#consumer
    const recordBytes = pending.reduce((sum, { answer }) => sum + fetchedRecordByteCount(answer), 0)
    const { charge } = this.#context
    if (charge !== undefined) for (const { partition } of pending) if (partition) charge.noteFetched(partition.topicId)
    const isWithinQuota = charge?.mayFetch(recordBytes) !== false
    const isFull = session.state !== 'cached'
    // A partition with withheld records must not look empty, or some clients would skip its next offset.
    const withheld = recordBytes > 0 ? 'none' : replaceWithheldResults(pending, { isFull, readCommitted })
    const throttleTimeMs = withheld === 'none' ? 0 : WITHHELD_THROTTLE_MS
    if (!isWithinQuota || withheld === 'all') {
      this.#operation.abort()
      return { ...emptyResponse(ErrorCode.NONE, session.id), throttleTimeMs }
    }
    const response = new FetchResponseBuilder(this.#services, this.#context, readCommitted)
    for (const entry of pending) {
      const { answer } = entry
      if (answer !== undefined && (isFull || entry.mustBeSent(answer))) response.add(entry, answer)
    }
    if (session.state === 'new') fetchSessions.admit(session)
    this.#operation.commit()
    return response.build({ sessionId: session.id, throttleTimeMs })
  }
}

function emptyResponse(errorCode: ErrorCode, sessionId: number): FetchResponse {
  return { errorCode, sessionId, throttleTimeMs: 0, responses: [] }
}
