// The handlers of share consumers that fetch and acknowledge records (KIP-932), with the ACL operations that each needs.

import type { Services } from '../services.ts'

export function shareFetchApis(_services: Services) {
  return {}
}
