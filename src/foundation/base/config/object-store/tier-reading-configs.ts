// The configs that limit reads from tiered storage, with Kafka's names where Kafka has them (RemoteLogManagerConfig).

import { intConfig, longConfig } from '../definition.ts'

const MIB = 1024 * 1024

export const tieredReadConfigs = {
  'remote.fetch.max.wait.ms': intConfig({
    default: 500,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      'The maximum time that a fetch waits for tiered storage. One without any records also waits for its own ' +
      'maximum wait.',
  }),
  'remote.list.offsets.request.timeout.ms': longConfig({
    default: 30_000,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      'The timeout of a ListOffsets lookup by timestamp in tiered storage, unless the request has its own timeout.',
  }),
  'remote.log.reader.threads': intConfig({
    default: 10,
    min: 1,
    dynamic: 'cluster-wide',
    documentation: 'The maximum number of concurrent requests to the object store for tiered reads on this node.',
  }),
  'chronik.object.check.interval.ms': longConfig({
    default: 3_600_000,
    min: -1,
    refuse: (value) => (value === -1 || value >= 1000 ? undefined : 'give at least 1000, or -1 to turn the check off'),
    documentation:
      "How often the leader of a tiered partition checks that the object store has all of the partition's objects. " +
      'With -1, only `chronik tier check` does.',
  }),
  'chronik.object.cache.bytes': longConfig({
    default: 1024 * MIB,
    min: 0,
    documentation: 'The maximum size of the disk cache for tiered reads. The cache shrinks when disk space is low.',
  }),
  'chronik.object.cache.memory.bytes': longConfig({
    default: 64 * MIB,
    min: 16 * MIB,
    documentation:
      'The maximum size of the memory cache for tiered reads, including read-ahead. A small chronik.memory.bytes ' +
      'lowers the default.',
  }),
}
