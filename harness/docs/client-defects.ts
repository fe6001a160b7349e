// The defects of clients that docs/reference/compatibility.md lists. verify/clients/defects reproduces each on Apache Kafka and on
// Chronik. A test's client may avoid a loss or a stall only with these remedies.

interface ClientDefect {
  readonly client: string
  readonly what: string
  readonly remedy: string
}

export const clientDefects = {
  closeWithPrefetchedRecords: {
    client: 'librdkafka 2.16',
    what: "**Skips records.** `close()` can commit past prefetched records if a transaction's commit marker follows them.",
    remedy: 'Set `enable.auto.offset.store=false`, and store each offset after processing its record.',
  },
  falseTruncation: {
    client: 'librdkafka 2.16',
    what:
      '**Skips records.** If a Fetch response with the first records of a leader epoch arrives while the client validates its ' +
      'position, it can infer a truncation and discard its prefetched records. With Kafka, any leader change can cause that. ' +
      'Chronik [prevents it](../decisions/0213-epoch-ends-for-librdkafka.md), ' +
      'except in a backlog that spans an accepted loss or a rollback.',
    remedy:
      'Set `auto.offset.reset=error`, and replace the consumer when it reports that error. ' +
      'A new group then needs committed offsets to start from.',
  },
  failedOffsetFetch: {
    client: 'librdkafka 2.16',
    what: 'If the coordinator moves just after an assignment, the consumer reports `Failed to fetch committed offsets` and does not fetch.',
    remedy: 'Replace the consumer on that error.',
  },
  sendToSeveralPartitions: {
    client: 'kafkajs 2.2',
    what:
      '**Loses records.** The retry of a `send` omits the nodes that have already responded. If one of them has become the leader ' +
      "of another of its partitions, the `send` succeeds without writing that partition's records.",
    remedy: 'Give each `send` the records of only one partition.',
  },
  emptyProduce: {
    client: 'kafkajs 2.2',
    what:
      '**Loses records.** If a connection closes during a Metadata request, the client can confuse two nodes. Its later sends to one of ' +
      'them succeed with an empty result, and write nothing.',
    remedy: 'If `send` returns an empty array, call `disconnect` and `connect`, and send again.',
  },
  concurrentSends: {
    client: 'kafkajs 2.2',
    what:
      'After a lost response, an idempotent producer gives the same sequence number to a concurrent `send`. ' +
      'Kafka acknowledges it, and drops its records. Chronik does so only if both have equal records, and otherwise returns ' +
      '`OUT_OF_ORDER_SEQUENCE_NUMBER`.',
    remedy: 'Await each `send` before the next one to that partition. `maxInFlightRequests: 1` is not enough.',
  },
  sendAfterFailure: {
    client: 'kafkajs 2.2',
    what: 'An idempotent producer also reuses the sequence number of a `send` that has failed, but was written. The result is the same.',
    remedy: 'Replace the producer after a failed `send`.',
  },
  leaderlessPartition: {
    client: 'kafkajs 2.2',
    what: "While one partition has no leader, the client rejects the whole topic's metadata, so sends to healthy partitions fail too.",
    remedy: 'Use three replicas, so that every partition keeps a leader when a node is down.',
  },
  commitBeforeProcessing: {
    client: '@platformatic/kafka 2.20',
    what: '**Skips records** after a crash. By default, the consumer commits records when it has fetched them.',
    remedy: 'Set `autocommit: false`, and commit after processing.',
  },
  coordinatorLeavesMetadata: {
    client: '@platformatic/kafka 2.20',
    what:
      'The consumer does not look for a new coordinator once Metadata omits the old one. After a crash this is more likely with ' +
      'Chronik, which omits the node at once, than with Kafka, which waits for its session to expire.',
    remedy:
      'Replace the consumer on an error, and on `consumer:heartbeat:stalled` with a `heartbeatStallTimeout` below the session timeout.',
  },
  pollEndsDuringRebalance: {
    client: 'kafka-python 3.0',
    what:
      '**Stalls.** If `poll` times out during a rebalance that new topic metadata has caused, ' +
      'the consumer does not take its new partitions.',
    remedy: 'Give `poll` a timeout that is much longer than a rebalance, which makes this unlikely.',
  },
} satisfies Record<string, ClientDefect>

export type ClientDefectName = keyof typeof clientDefects
