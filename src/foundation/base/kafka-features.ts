// Kafka's own features (KIP-584), which clients and tools look for. They are derived from Chronik's single feature
// level and never stored, because older builds advertise every stored feature as supported, which would make a Java
// producer switch to a protocol that they lack.

import { FeatureLevel } from './format-level.ts'

export interface KafkaFeature {
  readonly name: string
  /** The feature's version from `level` on; it is 0 before. */
  readonly version: number
  readonly level: number
}

export const KAFKA_FEATURES: readonly KafkaFeature[] = [
  { name: 'transaction.version', version: 2, level: FeatureLevel.TRANSACTIONS },
  { name: 'group.version', version: 1, level: FeatureLevel.CONSUMER_GROUPS },
  { name: 'share.version', version: 2, level: FeatureLevel.SHARE_GROUPS },
  { name: 'streams.version', version: 1, level: FeatureLevel.STREAMS_GROUPS },
]

/** Returns the Kafka features that are enabled at a feature level. */
export function kafkaFeaturesAt(level: number): readonly KafkaFeature[] {
  return KAFKA_FEATURES.filter((feature) => feature.level <= level)
}
