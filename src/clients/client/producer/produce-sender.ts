// Sends batches to their partitions' leaders, grouped by node with several requests in flight, and reports each batch's
// outcome.

import { messageOfError } from '#foundation/base/error-text.ts'
import { errorMessage, errorName, type ErrorName } from '#foundation/protocol/error-codes.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { Cluster, NodeInfo } from '../cluster.ts'
import { isTransient, RequestError } from '../client-error.ts'
import { watchLeaders } from '../leader-watch.ts'
import type { ProduceBatch } from './produce-batch.ts'
import { classifyProduceError, type ProduceErrorClass } from './produce-verdict.ts'
import type { ProducerOptions, ProducerTransactionHooks, ProduceTopicData } from './producer-options.ts'

/**
 * `sequence` means that the broker rejected the batch's sequence number. `uncertain` is true if the batch may have been
 * written all the same.
 */
export type SendOutcome =
  | { readonly kind: 'written'; readonly baseOffset: number; readonly logAppendTimeMs: number }
  | (ProduceErrorClass & { readonly kind: 'retry' } & {
      readonly message: string
      /** The response named another leader (KIP-951), so the batch needs no backoff. */
      readonly isRedirected?: boolean
    })
  | { readonly kind: 'sequence'; readonly message: string; readonly error: ErrorName }
  | {
      readonly kind: 'fail'
      readonly uncertain: boolean
      readonly message: string
      readonly error: ErrorName | undefined
      /** The records that the broker named as the cause, by their index in the batch (KIP-467). */
      readonly recordErrors?: ReadonlyMap<number, string>
      /** Those of them whose id is taken, with the index of their original or `DUPLICATE_OF_STORED`. */
      readonly duplicates?: ReadonlyMap<number, number>
    }

type Settle = (batch: ProduceBatch, outcome: SendOutcome) => void
type PartitionAnswer = ResponseOf<typeof produce>['responses'][number]['partitionResponses'][number]

interface AnsweredRequest {
  readonly node: NodeInfo
  readonly batches: readonly ProduceBatch[]
  /** The topic ids that the request had, by name. */
  readonly ids: ReadonlyMap<string, string>
  readonly answer: ResponseOf<typeof produce>
  readonly isChronik: boolean
}

/**
 * The first Produce version that uses topic ids (KIP-516), so that a node with stale metadata rejects writes to a
 * recreated topic.
 */
const TOPIC_IDS_SINCE = 13
/** Added to the client's timeout, so that the broker's timeout fires first and yields a definite response. */
const ANSWER_GRACE_MS = 2000
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024

export class ProduceSender {
  readonly #cluster: Cluster
  readonly #options: ProducerOptions
  readonly #transaction: ProducerTransactionHooks | undefined
  #inFlightBytes = 0

  constructor(cluster: Cluster, options: ProducerOptions, transaction?: ProducerTransactionHooks) {
    this.#transaction = transaction
    this.#cluster = cluster
    this.#options = options
  }

  hasRoom(batch: ProduceBatch): boolean {
    return this.#inFlightBytes === 0 || this.#inFlightBytes + batch.bytes <= IN_FLIGHT_BYTES_MAX
  }

  /** Counts the batch's bytes as in flight until it is settled. */
  reserve(batch: ProduceBatch): void {
    this.#inFlightBytes += batch.bytes
  }

  /** Sends batches that were passed to `reserve`. `settle` is called once for each, asynchronously. */
  send(batches: readonly ProduceBatch[], settle: Settle): void {
    const released: Settle = (batch, outcome) => {
      this.#inFlightBytes -= batch.bytes
      settle(batch, outcome)
    }
    for (const [node, group] of this.#byNode(batches)) {
      for (const request of this.#split(group)) {
        this.#sendOne(node, request, released)
      }
    }
  }

  /** Sends one request. Each batch is settled only once, so a late response from an abandoned node is ignored. */
  #sendOne(node: NodeInfo, batches: readonly ProduceBatch[], settle: Settle): void {
    const waiting = new Set(batches)
    const once: Settle = (batch, outcome) => {
      if (!waiting.delete(batch)) return
      if (waiting.size === 0) ended()
      settle(batch, outcome)
    }
    const moved = (batch: ProduceBatch): void => {
      const message = `node ${node.id} did not respond, and is no longer the leader`
      once(batch, { kind: 'retry', uncertain: true, refreshLeader: false, message })
    }
    // Fail over to a new leader only if idempotent, because a resend without sequence numbers could write duplicates.
    const ended = this.#options.idempotent
      ? watchLeaders(this.#cluster, node, { waiting: () => waiting, moved })
      : (): void => {}
    this.#request(node, batches, once).catch((error: unknown) => this.#failed(batches, error, once))
  }

  /** Groups batches by leader. The producer only passes batches whose leader is known. */
  #byNode(batches: readonly ProduceBatch[]): Map<NodeInfo, ProduceBatch[]> {
    const groups = new Map<NodeInfo, ProduceBatch[]>()
    for (const batch of batches) {
      const leader = this.#cluster.leaderOf(batch.topic, batch.partition)
      if (leader === undefined) throw new Error('a batch without a leader')
      const group = groups.get(leader.node)
      if (group === undefined) groups.set(leader.node, [batch])
      else group.push(batch)
    }
    return groups
  }

  /**
   * Splits batches, in order, into requests of bounded size with at most one batch per partition, as brokers require.
   */
  #split(batches: readonly ProduceBatch[]): ProduceBatch[][] {
    const requests: ProduceBatch[][] = []
    let current: ProduceBatch[] = []
    let bytes = 0
    for (const batch of batches) {
      const same = current.some((b) => b.topic === batch.topic && b.partition === batch.partition)
      const full = bytes + batch.bytes > this.#options.requestBytes
      if (current.length > 0 && (same || full)) {
        requests.push(current)
        current = []
        bytes = 0
      }
      current.push(batch)
      bytes += batch.bytes
    }
    if (current.length > 0) requests.push(current)
    return requests
  }

  async #request(node: NodeInfo, batches: readonly ProduceBatch[], settle: Settle): Promise<void> {
    // Take the ids first: while the connection opens, a name may pass to a topic for which the batches were not made.
    const ids = this.#topicIds(batches)
    const { localBroker, requestTimeoutMs } = this.#options
    if (localBroker?.nodeId === node.id) {
      const request = { timeoutMs: requestTimeoutMs, topicData: topicData(batches, ids) }
      const answer = await localBroker.produce(request, requestTimeoutMs + ANSWER_GRACE_MS)
      return this.#settleAll({ node, batches, ids, answer, isChronik: true }, settle)
    }
    // So may the producer to another requester, once the batches have been sent elsewhere.
    const onBehalfOf = this.#options.onBehalfOf?.()
    const connection = await this.#cluster.connectionTo(node)
    const body = (): Parameters<typeof produce.request.encode>[0] => ({
      transactionalId: this.#transaction?.transactionalId ?? null,
      acks: this.#options.acks === 'all' ? -1 : this.#options.acks,
      timeoutMs: this.#options.requestTimeoutMs,
      topicData: topicData(batches, ids),
    })
    const limits = {
      versionMax: Math.min(
        [...ids.values()].includes(ZERO_UUID) ? TOPIC_IDS_SINCE - 1 : TOPIC_IDS_SINCE,
        this.#transaction?.produceVersionMax ?? Infinity,
      ),
      timeoutMs: this.#options.requestTimeoutMs + ANSWER_GRACE_MS,
      onBehalfOf,
    }
    if (this.#options.acks === 0) {
      await connection.send(produce, body, limits)
      for (const batch of batches) settle(batch, { kind: 'written', baseOffset: -1, logAppendTimeMs: -1 })
      return
    }
    const answer = await connection.request(produce, body, limits)
    this.#settleAll({ node, batches, ids, answer, isChronik: connection.isChronik }, settle)
  }

  #settleAll({ node, batches, ids, answer, isChronik }: AnsweredRequest, settle: Settle): void {
    const names = new Map([...ids].map(([name, id]) => [id, name]))
    const answers = new Map<string, PartitionAnswer>()
    for (const topic of answer.responses) {
      const name = topic.topicId === ZERO_UUID ? topic.name : (names.get(topic.topicId) ?? '')
      this.#learnLeaders(name, topic.partitionResponses, answer.nodeEndpoints)
      for (const partition of topic.partitionResponses) {
        answers.set(`${name} ${partition.index}`, partition)
      }
    }
    for (const batch of batches) {
      const answered = answers.get(`${batch.topic} ${batch.partition}`)
      const outcome = outcomeOf(batch, answered, isChronik)
      const leaderId = this.#cluster.leaderOf(batch.topic, batch.partition)?.node.id ?? node.id
      const isRedirected = leaderId !== node.id && leaderId === answered?.currentLeader.leaderId
      settle(batch, outcome.kind === 'retry' ? { ...outcome, isRedirected } : outcome)
    }
  }

  /** Maps topic names to ids, with the zero id where it is unknown. */
  #topicIds(batches: readonly ProduceBatch[]): ReadonlyMap<string, string> {
    return new Map(batches.map(({ topic }) => [topic, this.#cluster.topic(topic)?.topicId ?? ZERO_UUID]))
  }

  #failed(batches: readonly ProduceBatch[], error: unknown, settle: Settle): void {
    const uncertain = error instanceof RequestError && error.mayBeDone
    const message = messageOfError(error)
    for (const batch of batches) {
      settle(
        batch,
        isTransient(error)
          ? { kind: 'retry', uncertain, refreshLeader: true, message }
          : { kind: 'fail', uncertain, message, error: undefined },
      )
    }
  }

  #learnLeaders(
    topic: string,
    partitions: readonly PartitionAnswer[],
    nodes: ResponseOf<typeof produce>['nodeEndpoints'],
  ): void {
    for (const { index, currentLeader } of partitions) {
      const endpoint = nodes.find((node) => node.nodeId === currentLeader.leaderId)
      if (endpoint === undefined) continue
      const { nodeId, host, port, rack } = endpoint
      const node = { id: nodeId, host, port, rack }
      this.#cluster.learnLeader(topic, index, { node, epoch: currentLeader.leaderEpoch })
    }
  }
}

function topicData(batches: readonly ProduceBatch[], ids: ReadonlyMap<string, string>): ProduceTopicData[] {
  const topics = new Map<string, { index: number; records: Uint8Array }[]>()
  for (const batch of batches) {
    const partition = { index: batch.partition, records: batch.sealedBytes }
    const list = topics.get(batch.topic)
    if (list === undefined) topics.set(batch.topic, [partition])
    else list.push(partition)
  }
  return [...topics].map(([name, partitionData]) => ({ name, topicId: ids.get(name) ?? ZERO_UUID, partitionData }))
}

function outcomeOf(batch: ProduceBatch, answer: PartitionAnswer | undefined, isChronik: boolean): SendOutcome {
  const where = `${batch.topic}-${batch.partition}`
  if (answer === undefined) {
    const message = `${where}: missing from the response`
    return { kind: 'retry', uncertain: true, refreshLeader: true, message }
  }
  const verdict = classifyProduceError(answer.errorCode, isChronik)
  const error = errorName(answer.errorCode)
  const message = `${where}: ${error}: ${answer.errorMessage ?? errorMessage(answer.errorCode)}`
  switch (verdict.kind) {
    case 'written': {
      const { baseOffset, logAppendTimeMs } = answer
      return { kind: 'written', baseOffset: answer.errorCode === 0 ? baseOffset : -1, logAppendTimeMs }
    }
    case 'retry':
      return { ...verdict, message }
    case 'sequence':
      return { kind: 'sequence', message, error }
    case 'fail': {
      const named = answer.recordErrors.map(
        ({ batchIndex, batchIndexErrorMessage: own }) =>
          [batchIndex, own === null ? message : `${where}: ${error}: ${own}`] as const,
      )
      const duplicates = new Map(
        answer.recordErrors.flatMap(({ batchIndex, duplicateOf }) =>
          duplicateOf === -1 ? [] : [[batchIndex, duplicateOf] as const],
        ),
      )
      return { kind: 'fail', uncertain: verdict.uncertain, message, error, recordErrors: new Map(named), duplicates }
    }
  }
}
