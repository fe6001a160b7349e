// Kafka's own features (KIP-584), which clients and tools look for. Their versions are fixed, and never stored.

export const KAFKA_FEATURES: readonly { readonly name: string; readonly version: number }[] = [
  { name: 'transaction.version', version: 2 },
  { name: 'group.version', version: 1 },
  { name: 'share.version', version: 2 },
  { name: 'streams.version', version: 1 },
]
