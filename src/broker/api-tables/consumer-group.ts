// The handlers of the consumer protocol (KIP-848) and of offsets in transactions, with the ACL operations that each needs.

import type { Services } from '../services.ts'

export function consumerGroupApis(_services: Services) {
  return {}
}
