// Writes restored batches with Produce requests. Chronik's `restoreAt` field names the offset at which a write (a
// `cut`) must start, so retries can't duplicate records. If the log is already longer, the leader responds with
// DUPLICATE_SEQUENCE_NUMBER and its log end offset, from which the restore continues.

import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { byTopic, clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import type { BatchesToWrite } from './batch-write-builder.ts'
import type { PartitionRestore } from './partition-restore.ts'
import { RecordSender, type PartitionWrites } from './record-sender.ts'

const PARTITION_BYTES = 1024 * 1024
/** Later Produce versions name topics by id only. */
const VERSION_MAX = 12
/**
 * How long a partition may be leaderless before it fails. Longer than an election or a restart, but bounded because a
 * waiting partition holds memory and delays later topics.
 */
const LEADERLESS_MS_MAX = 5 * 60_000

interface RestoreHost {
  readonly cluster: Cluster
  /** Called when another `bytes` of the buffered data are in the log. */
  release(partition: PartitionRestore, bytes: number): void
  /** Called when the partition's log is complete. */
  full(partition: PartitionRestore): void
  /** Called when a write failed with a retriable error. */
  delayed(error: KafkaError): void
  /** Called with an error that no retry can fix. If `partition` is given, only it is affected. */
  failed(error: unknown, partition?: PartitionRestore): void
}

type Result = ResponseOf<typeof produce>['responses'][number]['partitionResponses'][number]

export class RestoreSender {
  readonly #host: RestoreHost
  readonly #sender: RecordSender<PartitionRestore, Result>
  /** Since when each partition's writes have been failing, on the monotonic clock. */
  readonly #failingSinceMs = new Map<PartitionRestore, number>()
  readonly #leaderlessSinceMs = new Map<PartitionRestore, number>()

  constructor(host: RestoreHost) {
    this.#host = host
    this.#sender = new RecordSender<PartitionRestore, Result>({
      cluster: host.cluster,
      partitionBytes: PARTITION_BYTES,
      request: (connection, sent) => this.#request(connection, sent),
      settle: (partition, cut, result) => this.#settle(partition, cut, result),
      missing: (partition) => {
        if (!this.#hasTimedOut(partition)) return
        const code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        host.failed(
          new KafkaError(code, `restore ${partition.topic}`, 'the topic was deleted during the restore'),
          partition,
        )
      },
      leaderless: (partition) => {
        const context = `restore ${partition.topic}-${partition.partition}`
        const error = new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, context)
        const nowMs = host.cluster.env.clock.monotonicMs()
        const sinceMs = this.#leaderlessSinceMs.getOrInsertComputed(partition, () => nowMs)
        if (nowMs - sinceMs > LEADERLESS_MS_MAX) host.failed(error, partition)
        else host.delayed(error)
      },
      failed: (error, partition) => host.failed(error, partition),
    })
  }

  /** Call when the partition has more to send, or its log has reached `next`. */
  wake(partition: PartitionRestore, next = partition.next): void {
    this.#host.release(partition, partition.reached(next))
    if (partition.isFull) this.#host.full(partition)
    else this.#sender.wake(partition)
  }

  close(): void {
    this.#sender.close()
  }

  async #request(
    connection: BrokerConnection,
    sent: PartitionWrites<PartitionRestore>,
  ): Promise<(Result | undefined)[]> {
    const places = sent.map(([{ topic, partition }, cut]) => ({ topic, partition, cut }))
    const topicData = byTopic(places).map(([name, list]) => ({
      name,
      partitionData: list.map(({ partition, cut }) => ({ index: partition, records: cut.parts, restoreAt: cut.from })),
    }))
    const request = { acks: -1, timeoutMs: this.#host.cluster.requestTimeoutMs, topicData }
    const { responses } = await connection.request(produce, () => request, { versionMax: VERSION_MAX })
    const results = new Map(
      responses.flatMap(({ name: topic, partitionResponses }) =>
        partitionResponses.map(
          (partitionResponse) =>
            [clientPartitionKey({ topic, partition: partitionResponse.index }), partitionResponse] as const,
        ),
      ),
    )
    return places.map((place) => results.get(clientPartitionKey(place)))
  }

  #settle(partition: PartitionRestore, cut: BatchesToWrite, result: Result | undefined): boolean {
    const code = result?.errorCode ?? ErrorCode.REQUEST_TIMED_OUT
    const isAppended = code === ErrorCode.NONE
    if (result !== undefined) this.#leaderlessSinceMs.delete(partition)
    if (result !== undefined && (isAppended || code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER)) {
      this.#failingSinceMs.delete(partition)
      this.wake(partition, isAppended ? cut.to : Math.max(result.logEnd, partition.next))
      return true
    }
    const error = new KafkaError(code, `restore ${partition.topic}-${partition.partition}`, result?.errorMessage)
    // Retry these errors until the timeout: OFFSET_OUT_OF_RANGE may come from a deposed leader with a shorter log.
    const mayPass = code === ErrorCode.OFFSET_OUT_OF_RANGE || code === ErrorCode.CORRUPT_MESSAGE
    // Other waits, such as for disk space, do not count towards that timeout.
    if (!mayPass) this.#failingSinceMs.delete(partition)
    if (mayPass ? this.#hasTimedOut(partition) : !error.retriable) this.#host.failed(error, partition)
    else this.#host.delayed(error)
    return false
  }

  /** Records a failure. Returns true once the partition has been failing for longer than the request timeout. */
  #hasTimedOut(partition: PartitionRestore): boolean {
    const { env, requestTimeoutMs } = this.#host.cluster
    const nowMs = env.clock.monotonicMs()
    const sinceMs = this.#failingSinceMs.getOrInsertComputed(partition, () => nowMs)
    return nowMs - sinceMs > requestTimeoutMs
  }
}
