// The broker configs of transactions.

import { intConfig } from '../definition.ts'

export const transactionConfigs = {
  'transaction.max.timeout.ms': intConfig({
    default: 900_000,
    min: 1,
    importance: 'high',
    documentation: 'The largest `transaction.timeout.ms` that a producer may ask for.',
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': intConfig({
    default: 10_000,
    min: 1,
    importance: 'low',
    documentation: 'How often the coordinator aborts the transactions that have timed out.',
  }),
  'transactional.id.expiration.ms': intConfig({
    default: 604_800_000,
    min: 1,
    importance: 'high',
    documentation:
      'How long the coordinator keeps an unused transactional id. An id with an open transaction does not expire.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': intConfig({
    default: 3_600_000,
    min: 1,
    importance: 'low',
    documentation: 'How often the coordinator removes the transactional ids that have expired.',
  }),
  'chronik.transaction.orphan.check.ms': intConfig({
    default: 60_000,
    min: 1,
    importance: 'low',
    documentation:
      "How long a transaction stays open in a partition before the partition's leader asks the coordinators about " +
      'it, and how often it asks again. A transaction that no coordinator holds is aborted.',
  }),
  'chronik.transactional.id.expiration.min.ms': intConfig({
    default: 86_400_000,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      'How long the coordinator keeps an unused transactional id once the ids fill 90% of their limit. Set it to ' +
      'transactional.id.expiration.ms to have new ids refused instead.',
  }),
  'chronik.transactional.ids.max': intConfig({
    default: 1_000_000,
    min: 1,
    dynamic: 'cluster-wide',
    documentation:
      'The maximum number of transactional ids in the replicas of __transaction_state on this node, which keeps ' +
      'them in memory. An id counts once for every 256 characters, rounded up. A small chronik.memory.bytes lowers ' +
      'the default.',
  }),
  'chronik.transaction.partitions.max': intConfig({
    default: 10_000,
    min: 1,
    max: 50_000,
    dynamic: 'cluster-wide',
    documentation: 'The maximum number of partitions in one transaction.',
  }),
}
