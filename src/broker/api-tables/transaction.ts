// The handlers of transactions, with the ACL operations that each needs.

import type { Services } from '../services.ts'

export function transactionApis(_services: Services) {
  return {}
}
