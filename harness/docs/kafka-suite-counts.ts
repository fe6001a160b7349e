// The results of Apache Kafka's own tests that docs/reference/compatibility.md publishes. A whole run of verify/kafka-suite checks them.

export interface VerdictCounts {
  readonly passed: number
  readonly failed: number
  readonly inapplicable: number
}

/** `4.0.2` has only the tests that 4.4.0 lacks, and `clients` has the producer, consumer, transaction and authorizer tests of both. */
export type KafkaSuiteCounts = Readonly<Record<'4.4.0' | '4.0.2' | 'clients', VerdictCounts>>

export const kafkaSuiteCounts: KafkaSuiteCounts = {
  '4.4.0': { passed: 0, failed: 0, inapplicable: 0 },
  '4.0.2': { passed: 0, failed: 0, inapplicable: 0 },
  clients: { passed: 0, failed: 0, inapplicable: 0 },
}
