// Test support: a partition over a double of its log, and batches as producers send them.

import { resolveTopicConfigs } from '#foundation/base/config/resolve.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { buildBatch, type BatchOptions } from '#foundation/records/build.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { Partition, type PartitionOptions } from '../partition.ts'
import type { ProducerEntry } from '../producers/producer-entry.ts'
import { ProducerMemory, type ProducerMemoryOptions } from '../producers/producer-memory.ts'

export const NOW_MS = 1_700_000_000_000

export function configWith(changes: Partial<TopicConfigs> = {}): TopicConfigs {
  return { ...resolveTopicConfigs({ staticBroker: new Map() }), ...changes }
}

export function createPartitionFixture<Log extends ReplicatedLog = ReplicatedLogDouble>(
  options: {
    readonly topic?: string
    readonly log?: Log
    readonly config?: Partial<TopicConfigs>
    readonly rebuilds?: Limiter
    /** Default: a share that no test fills. */
    readonly memory?: Partial<ProducerMemoryOptions>
    readonly older?: RemoteLog
    readonly table?: PartitionOptions['table']
    readonly link?: PartitionOptions['link']
    readonly activity?: PartitionOptions['activity']
  } = {},
) {
  const log = options.log ?? (new ReplicatedLogDouble() as ReplicatedLog as Log)
  const clock = new FakeClock({ nowMs: NOW_MS })
  const logger = new FakeLogger('warn')
  const memory = new ProducerMemory({ clock, bytesMax: 2 ** 27, idleMsMin: 3_600_000, ...options.memory })
  const partition = new Partition({
    topic: options.topic ?? 'topic',
    topicId: 'AAAAAAAAAAAAAAAAAAAAAQ',
    index: 0,
    log,
    config: configWith(options.config),
    traffic: { producedBytes: 0, producedRecords: 0, fetchedBytes: 0 },
    env: { clock, log: logger },
    rebuilds: options.rebuilds ?? new Limiter(1),
    producerMemory: memory,
    ...(options.older === undefined ? {} : { older: options.older }),
    ...(options.table === undefined ? {} : { table: options.table }),
    ...(options.link === undefined ? {} : { link: options.link }),
    ...(options.activity === undefined ? {} : { activity: options.activity }),
  })
  return { log, clock, logger, memory, partition }
}

/** A batch of `values`, one record each, at the test's time. */
export function batchOf(
  values: readonly string[],
  options: BatchOptions & { readonly timestampsMs?: readonly number[] } = {},
): Uint8Array {
  return buildBatch(
    values.map((value, i) => ({
      key: null,
      value: new TextEncoder().encode(value),
      timestampMs: options.timestampsMs?.[i] ?? NOW_MS,
    })),
    options,
  )
}

export function acksAllProduceRequest(records: Uint8Array | null) {
  return { records, acks: -1, inSyncReplicas: 1, zstdAllowed: true }
}

/** The entry as it is after packing. */
export const withoutCrcs = (entry: ProducerEntry): ProducerEntry => ({
  ...entry,
  batches: entry.batches.map(({ crc: _, ...batch }) => batch),
})
