// The messages of the consumer protocol (KIP-848) and of offsets in transactions.

export const CONSUMER_GROUP_APIS = {
  //
} as const
