// Producer options. Their names follow Kafka's configs, with units, and so do their defaults unless noted.

import type { Random } from '#foundation/env/env.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import type { produce } from '#foundation/protocol/messages/produce.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { narrowJitter, type BackoffPolicy } from '#foundation/env/retry.ts'
import type { ProduceError, ProducerIdentity } from './produce-batch.ts'
import type { ProducerBuffer } from './producer-buffer.ts'

export interface ProducerOptions {
  readonly acks: 'all' | 1 | 0
  /** enable.idempotence: retries never write duplicates. Requires `acks: 'all'`. */
  readonly idempotent: boolean
  readonly codec: Codec
  /** compression.gzip.level, compression.zstd.level */
  readonly level?: number
  /**
   * linger.ms: how long a batch that is not full waits for more records. With 0, it collects only those of one event
   * loop turn.
   */
  readonly lingerMs: number
  /** batch.size: a batch is full at this size before compression. A larger record gets its own batch. */
  readonly batchBytes: number
  /**
   * delivery.timeout.ms: a record that is not acknowledged within this time fails. Its outcome is `refused` if it is
   * certainly not in the log, and `unknown` if it may be.
   */
  readonly deliveryTimeoutMs: number
  /** request.timeout.ms: how long the broker may take for one request. */
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
  /** buffer.memory: the limit on unacknowledged bytes. Beyond it `send` rejects, so callers wait with `whenRoom`. */
  readonly bufferBytes: number
  /** max.request.size: the size limit of one request, which always carries at least one batch. */
  readonly requestBytes: number
  /** Whether metadata requests ask the brokers to create missing topics. */
  readonly autoCreateTopics: boolean
  /** If a batch is refused because of some of its records, the others are sent again. Not for transactions. */
  readonly isolatesRefusals: boolean
  /** For a producer inside a node, which knows each topic's partition count without a request. 0 if it has none. */
  readonly partitionCountOf?: (topic: string) => number
  /** For a producer inside a node: the requester of the buffered records. It may change only while there are none. */
  readonly onBehalfOf?: () => string
  /** For a producer inside a node: that node's broker, which gets its requests without a connection. */
  readonly localBroker?: LocalBroker
  /** A further limit, on the bytes that several producers buffer together. */
  readonly sharedBuffer?: ProducerBuffer
}

export interface LocalBroker {
  readonly nodeId: number
  /** Writes with `acks=all`, outside a transaction, in the order of the calls. Resolves within `waitMsMax`. */
  produce(
    request: { readonly timeoutMs: number; readonly topicData: readonly ProduceTopicData[] },
    waitMsMax: number,
  ): Promise<ResponseOf<typeof produce>>
}

export interface ProduceTopicData {
  readonly name: string
  readonly topicId: string
  readonly partitionData: { readonly index: number; readonly records: Uint8Array }[]
}

/**
 * The hooks through which a transactional producer controls the `Producer` that writes its records, and supplies its
 * producer id and epoch.
 */
export interface ProducerTransactionHooks {
  readonly transactionalId: string
  readonly produceVersionMax: number
  /**
   * Returns the producer id and epoch, or undefined if the partition is not ready for writes yet. Call the producer's
   * `resume` once it is.
   */
  identityFor(partition: TopicPartition): ProducerIdentity | undefined
  /** Called when a record has failed, before its promise is rejected and before `flush` resolves. */
  failed(error: ProduceError): void
}

export const PRODUCER_DEFAULTS: ProducerOptions = {
  acks: 'all',
  idempotent: true,
  codec: 'none',
  lingerMs: 5,
  batchBytes: 256 * 1024,
  deliveryTimeoutMs: 120_000,
  requestTimeoutMs: 30_000,
  retryBackoffMs: 100,
  retryBackoffMaxMs: 1000,
  bufferBytes: 32 * 1024 * 1024,
  requestBytes: 4 * 1024 * 1024,
  autoCreateTopics: true,
  isolatesRefusals: false,
}

export function retryBackoffOf(options: ProducerOptions, random: Random): BackoffPolicy {
  return { firstMs: options.retryBackoffMs, maxMs: options.retryBackoffMaxMs, jitter: narrowJitter(random) }
}
