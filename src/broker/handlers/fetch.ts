// Fetch: reads record batches below the high watermark or the last stable offset, waiting up to maxWaitMs for minBytes of them.

import { ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { fetch } from '../../protocol/messages/fetch.ts'
import { AclOperation } from '../../security/rights.ts'
import type { ApiHandler } from '../dispatcher.ts'
import { FetchOperation, type FetchFound } from '../fetch-operation.ts'
import type { FetchContext, FetchTarget, Told } from '../fetch-sessions.ts'
import { Accepted, type Handled, type RequestContext } from '../handler.ts'
import { ReplicaSelector } from '../replica-selector.ts'
import type { Services } from '../services.ts'
import { CurrentLeaders } from './current-leaders.ts'
import { findPartition } from './find-partition.ts'

type Request = RequestOf<typeof fetch>
type Response = ResponseInputOf<typeof fetch> & {
  /** Gives memory back that the records lie in. */
  readonly release?: () => void
}
type TopicData = Response['responses'][number]
type PartitionData = TopicData['partitions'][number]

/** Before v6 clients do not know KAFKA_STORAGE_ERROR. */
const STORAGE_ERROR_SINCE = 6
/** Before v10 clients don't know zstd (KIP-110). */
const ZSTD_SINCE = 10
const READ_COMMITTED = 1

export class FetchHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'Incremental fetch sessions (KIP-227), topic ids, epoch fencing and diverging epochs (KIP-320, ' +
    'KIP-595) and the current leader in error responses (KIP-951) are supported. `read_committed` ' +
    'consumers read up to the last stable offset, which is reported as -1 while a leader loads its producer state. ' +
    'A consumer that sets `client.rack` fetches from an in-sync replica in its rack (KIP-392); only ' +
    'the leader reports `OFFSET_OUT_OF_RANGE` or a diverging epoch. A follower that does not serve a consumer ' +
    'redirects it to the leader. Kafka brokers cannot replicate from a Chronik node.'
  readonly #services: Services

  constructor(services: Services) {
    this.#services = services
  }

  handle(context: RequestContext, request: Request): Handled<Response> {
    if (request.replicaId >= 0 || request.replicaState.replicaId >= 0) {
      return this.failed(request, ErrorCode.INVALID_REQUEST)
    }
    const session = this.#services.fetchSessions.begin(request, context.version)
    if (session.kind === 'error') return this.failed(request, session.error)
    const { config } = this.#services
    const maxBytes = Math.max(0, Math.min(request.maxBytes, config['fetch.max.bytes']))
    const operation = new FetchOperation({
      services: this.#services,
      targets: session.targets,
      limits: {
        maxWaitMs: request.maxWaitMs,
        lateWaitMs: config['remote.fetch.max.wait.ms'],
        minBytes: Math.min(request.minBytes, maxBytes),
        maxBytes,
        readCommitted: request.isolationLevel === READ_COMMITTED,
      },
      find: (target) => findPartition(this.#services, context, AclOperation.read, target),
      selector: ReplicaSelector.of(this.#services, {
        rack: request.rackId,
        listener: context.listener,
      }),
    })
    const found = operation.run()
    const respond = (settled: readonly FetchFound[]): Response =>
      this.#respond(context, request, session, settled)
    if (!(found instanceof Promise)) return respond(found)
    const forget = context.onConnectionClosed(() => operation.cancel())
    const answered = found.finally(forget).then(respond)
    return new Accepted((complete, fail) => void answered.then(complete, fail))
  }

  onceSent({ release }: Response): (() => void) | undefined {
    return release
  }

  failed(_request: Request, error: ErrorCode): Response {
    return { errorCode: error, sessionId: 0, throttleTimeMs: 0, responses: [] }
  }

  #respond(
    context: RequestContext,
    request: Request,
    session: Exclude<FetchContext, { readonly kind: 'error' }>,
    found: readonly FetchFound[],
  ): Response {
    const { fetchSessions } = this.#services
    if (session.kind === 'incremental' && !fetchSessions.isCurrent(session)) {
      const error = ErrorCode.INVALID_FETCH_SESSION_EPOCH
      return { ...this.failed(request, error), sessionId: session.session.id }
    }
    if (context.charge?.mayFetch(recordBytes(found)) === false) {
      // The session goes on as if nothing had been asked for.
      releasing(found).release?.()
      const sessionId = session.kind === 'incremental' ? session.session.id : 0
      return { ...this.failed(request, ErrorCode.NONE), sessionId }
    }
    const leaders = new CurrentLeaders(this.#services.cluster, context)
    const topics: { topic: string; topicId: string; partitions: PartitionData[] }[] = []
    session.targets.forEach((target, i) => {
      countFetched(found[i]!)
      const told = toldOf(found[i]!)
      if (session.kind === 'incremental' && !fetchSessions.mustTell(session, target, told)) return
      const { topic, topicId } = target
      const last = topics.at(-1)
      const data = this.#partitionData(context, request, target, found[i]!, leaders)
      if (last !== undefined && last.topic === topic && last.topicId === topicId) {
        last.partitions.push(data)
      } else {
        topics.push({ topic, topicId, partitions: [data] })
      }
    })
    let sessionId = session.kind === 'incremental' ? session.session.id : 0
    if (session.kind === 'full') sessionId = fetchSessions.create(session, (i) => toldOf(found[i]!))
    return {
      errorCode: ErrorCode.NONE,
      sessionId,
      throttleTimeMs: 0,
      responses: topics,
      nodeEndpoints: context.version >= 16 ? leaders.endpoints : [],
      ...releasing(found),
    }
  }

  #partitionData(
    context: RequestContext,
    request: Request,
    target: FetchTarget,
    { answer, partition }: FetchFound,
    leaders: CurrentLeaders,
  ): PartitionData {
    const { version } = context
    const isForeign = version < ZSTD_SINCE && partition?.config['compression.type'] === 'zstd'
    const oldClient =
      version < STORAGE_ERROR_SINCE && answer.error === ErrorCode.KAFKA_STORAGE_ERROR
    let errorCode = oldClient ? ErrorCode.NOT_LEADER_OR_FOLLOWER : answer.error
    if (isForeign && errorCode === ErrorCode.NONE)
      errorCode = ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    const data: PartitionData = {
      partitionIndex: target.index,
      errorCode,
      highWatermark: answer.highWatermark,
      lastStableOffset: answer.lastStableOffset,
      logStartOffset: answer.logStart,
      abortedTransactions:
        request.isolationLevel === READ_COMMITTED ? (answer.aborted ?? []) : null,
      records: isForeign ? [] : (answer.records?.chunks ?? []),
    }
    if (answer.diverging !== undefined && version >= 12) {
      return { ...data, divergingEpoch: answer.diverging }
    }
    if (answer.preferredReplica !== undefined && errorCode === ErrorCode.NONE) {
      return { ...data, preferredReadReplica: answer.preferredReplica }
    }
    if (version < 16) {
      if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER || !context.keepsComing()) return data
      // After leaders have changed back and forth, librdkafka may believe that it was told to read from this follower, which Kafka
      // would let it do. For five minutes, only another preferred replica takes it away.
      return { ...data, preferredReadReplica: leaders.findOther(target).leaderId }
    }
    if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
      return { ...data, currentLeader: leaders.findOther(target) }
    }
    // This node may lead, under another epoch.
    if (errorCode !== ErrorCode.FENCED_LEADER_EPOCH) return data
    return { ...data, currentLeader: leaders.find(target) }
  }
}

function releasing(found: readonly FetchFound[]): Pick<Response, 'release'> {
  const all = found.flatMap(({ answer }) => answer.records?.release ?? [])
  if (all.length === 0) return {}
  return {
    release: () => {
      for (const release of all) release()
    },
  }
}

function recordBytes(found: readonly FetchFound[]): number {
  return found.reduce((sum, { answer }) => sum + (answer.records?.bytes ?? 0), 0)
}

function countFetched({ partition, answer }: FetchFound): void {
  if (partition !== undefined) partition.traffic.fetchedBytes += answer.records?.bytes ?? 0
}

function toldOf({ answer }: FetchFound): Told {
  return {
    errorCode: answer.error,
    highWatermark: answer.highWatermark,
    lastStableOffset: answer.lastStableOffset,
    logStart: answer.logStart,
    recordBytes: answer.records?.bytes ?? 0,
    redirects: answer.diverging !== undefined || answer.preferredReplica !== undefined,
  }
}
