// The results of Apache Kafka's own tests that verify/kafka-suite/README.md publishes. A whole run checks them.

export interface VerdictCounts {
  readonly passed: number
  readonly failed: number
  readonly inapplicable: number
}

/** The integration tests of Kafka Connect and Kafka Streams. */
export const frameworkSuiteCounts: Readonly<Record<'connect' | 'streams', VerdictCounts>> = {
  connect: { passed: 158, failed: 0, inapplicable: 0 },
  streams: { passed: 536, failed: 0, inapplicable: 1 },
}

export interface KafkaSuiteCounts {
  readonly '4.4.0': VerdictCounts
  /** Only the tests that 4.4.0 lacks. */
  readonly '4.0.2': VerdictCounts
  /** The producer, consumer, transaction and authorizer tests of both releases. */
  readonly clients: VerdictCounts
  /** How many of those fail because they need a feature that Chronik refuses. */
  readonly clientsRefused: number
}

export const kafkaSuiteCounts: KafkaSuiteCounts = {
  '4.4.0': { passed: 1175, failed: 265, inapplicable: 297 },
  '4.0.2': { passed: 370, failed: 34, inapplicable: 296 },
  clients: { passed: 819, failed: 32, inapplicable: 177 },
  clientsRefused: 18,
}
