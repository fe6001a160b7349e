// The handlers of share group membership and administration (KIP-932), with the ACL operations that each needs.

import type { Services } from '../services.ts'

export function shareGroupApis(_services: Services) {
  return {}
}
