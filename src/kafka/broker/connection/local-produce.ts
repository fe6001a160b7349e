// Produce requests of this node's own HTTP callers, handed to the Produce handler as objects (decision 0232). It takes
// the place of a connection and the dispatcher, and has no rule of its own about what may be written.

import { assert } from '#foundation/base/assert.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { ScheduledClient } from '#foundation/env/scheduler/client-shares.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf, ResponseOf } from '#foundation/protocol/message.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { withExplainedDenials } from '../explained-denials.ts'
import { AcceptedRequest, type HandlerOutcome, type ProduceContext } from '../handler.ts'
import type { ProduceHandler } from '../handlers/produce.ts'
import type { RequestMetrics } from '../request-metrics.ts'
import type { Services } from '../services.ts'

type Request = RequestOf<typeof produce>
type HandlerResponse = ResponseInputOf<typeof produce>

export interface LocalProduceParts {
  readonly services: Pick<Services, 'env' | 'cluster' | 'deadlines'>
  readonly handler: ProduceHandler
  readonly metrics: RequestMetrics | undefined
  /** The listener whose addresses the leader hints have. */
  readonly listener: string
}

/**
 * A request with `acks=all`, outside a transaction. Its batches stay the caller's, and are not modified.
 * The caller may change one only after a response that proves that it was not appended.
 */
export interface LocalProduceRequest {
  readonly timeoutMs: number
  readonly topicData: readonly {
    readonly topicId: string
    readonly partitionData: readonly { readonly index: number; readonly records: Uint8Array }[]
  }[]
}

interface Call {
  readonly request: LocalProduceRequest
  readonly context: ProduceContext
  readonly bytes: number
  readonly arrivedMs: number
  /** Only the first response counts. */
  readonly respond: (response: HandlerResponse) => void
}

const NOT_STARTED = 'the node is too busy to start the request'
const STALE = "this node's metadata is stale"

/** The requests of one producer. They are appended in order, but each gets its response as soon as it has one. */
export class LocalProduceSession {
  readonly #parts: LocalProduceParts
  readonly #clientId: string
  readonly #scheduled = new ScheduledClient(() => this.#startCalls())
  readonly #queued = new Set<Call>()
  /** True while a request's batches have no place in the log yet (law R15.2 in docs/laws.md). */
  #awaitsAppend = false

  constructor(parts: LocalProduceParts, clientId: string) {
    this.#parts = parts
    this.#clientId = clientId
  }

  /** Resolves within `waitMsMax`, unless the broker closes. Never rejects. */
  produce(request: LocalProduceRequest, requester: Requester, waitMsMax: number): Promise<ResponseOf<typeof produce>> {
    const { services, listener } = this.#parts
    const { principal, clientHost, via = 'http' } = requester
    const version = produce.maxVersion
    // The HTTP API has charged the caller's quotas.
    const caller = { principal, clientHost, via, listener, clientId: this.#clientId, charge: undefined }
    const context: ProduceContext = { ...caller, version, lendsRecords: true }
    let bytes = 0
    for (const { partitionData } of request.topicData) for (const { records } of partitionData) bytes += records.length
    return new Promise((resolve) => {
      const respond = (response: HandlerResponse): void => {
        services.deadlines.cancel(deadline)
        resolve(decodedFormOf(response, context))
      }
      const call: Call = { request, context, bytes, arrivedMs: services.env.clock.monotonicMs(), respond }
      const deadline = services.deadlines.after(waitMsMax, () => {
        if (this.#queued.delete(call)) respond(failureOf(request, ErrorCode.NOT_LEADER_OR_FOLLOWER, NOT_STARTED))
        else respond(failureOf(request, ErrorCode.REQUEST_TIMED_OUT))
      })
      this.#queued.add(call)
      this.#startCalls()
    })
  }

  #startCalls(): void {
    const { scheduler } = this.#parts.services.env
    for (const call of this.#queued) {
      if (this.#awaitsAppend || !scheduler.begin(this.#scheduled)) return
      this.#queued.delete(call)
      try {
        this.#start(call)
      } finally {
        scheduler.end(this.#scheduled, call.bytes)
      }
    }
  }

  #start({ request, context, bytes, arrivedMs, respond }: Call): void {
    const { services, handler, metrics } = this.#parts
    const { env, cluster } = services
    // Law R8 in docs/laws.md: stale metadata must not authorize a request.
    if (cluster.isStale) return respond(failureOf(request, ErrorCode.NOT_LEADER_OR_FOLLOWER, STALE))
    const counted = metrics?.begin(produce.key, { bytes, arrivedMs })
    const complete = (outcome: HandlerOutcome<HandlerResponse>): void => {
      assert(typeof outcome === 'object', 'only a request with acks=0 gets no response')
      for (const { partitionResponses } of outcome.responses) {
        for (const { errorCode } of partitionResponses) if (errorCode !== ErrorCode.NONE) counted?.onError(errorCode)
      }
      counted?.answered()
      counted?.written(env.clock.monotonicMs(), 0)
      respond(outcome)
    }
    const fail = (error: unknown): void => {
      env.log.error('a request failed unexpectedly', { api: produce.name, error: stackOfError(error) })
      complete(failureOf(request, ErrorCode.UNKNOWN_SERVER_ERROR))
    }
    const onAccepted = (handled: HandlerOutcome<HandlerResponse> | AcceptedRequest<HandlerResponse>): void =>
      handled instanceof AcceptedRequest ? handled.onceCompleted(complete, fail) : complete(handled)
    try {
      const handled = handler.handle(context, handlerRequestOf(request))
      counted?.accepted()
      if (!(handled instanceof Promise)) return onAccepted(handled)
      this.#awaitsAppend = true
      void handled.then(onAccepted, fail).finally(() => {
        this.#awaitsAppend = false
        this.#startCalls()
      })
    } catch (error) {
      fail(error)
    }
  }
}

/** Each attempt gets its own view of a batch, because verdicts are kept by identity. */
function handlerRequestOf({ timeoutMs, topicData }: LocalProduceRequest): Request {
  return {
    transactionalId: null,
    acks: -1,
    timeoutMs,
    topicData: topicData.map(({ topicId, partitionData }) => ({
      name: '',
      topicId,
      partitionData: partitionData.map(({ index, records }) => ({ index, records: records.subarray(), restoreAt: -1 })),
    })),
  }
}

function failureOf(request: LocalProduceRequest, errorCode: ErrorCode, errorMessage?: string): HandlerResponse {
  return {
    responses: request.topicData.map(({ topicId, partitionData }) => ({
      name: '',
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, errorMessage, baseOffset: -1 })),
    })),
  }
}

/** The response as a client would decode it. It is a copy, because the logs keep the handler's until their commit. */
function decodedFormOf(response: HandlerResponse, { version, denials }: ProduceContext): ResponseOf<typeof produce> {
  const { responses, nodeEndpoints = [] } =
    denials === undefined ? response : withExplainedDenials(produce.response.node, response, { version, denials })
  return {
    responses: responses.map(({ topicId = '', partitionResponses }) => ({
      name: '',
      topicId,
      partitionResponses: partitionResponses.map((partition) => ({
        index: partition.index,
        errorCode: partition.errorCode,
        errorMessage: partition.errorMessage ?? null,
        baseOffset: partition.baseOffset,
        logAppendTimeMs: partition.logAppendTimeMs ?? -1,
        logStartOffset: partition.logStartOffset ?? -1,
        logEnd: -1,
        recordErrors: (partition.recordErrors ?? []).map((error) => ({
          batchIndex: error.batchIndex,
          batchIndexErrorMessage: error.batchIndexErrorMessage ?? null,
          duplicateOf: error.duplicateOf ?? -1,
        })),
        currentLeader: {
          leaderId: partition.currentLeader?.leaderId ?? -1,
          leaderEpoch: partition.currentLeader?.leaderEpoch ?? -1,
        },
      })),
    })),
    throttleTimeMs: 0,
    nodeEndpoints: nodeEndpoints.map((node) => ({ ...node, rack: node.rack ?? null })),
  }
}
