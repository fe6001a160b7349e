// The handlers of share consumers that fetch and acknowledge records (KIP-932), with the ACL operations that each
// needs.

import { APIS } from '#foundation/protocol/apis.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi } from '../dispatcher.ts'
import { ShareAcknowledgeHandler, ShareFetchHandler } from '../handlers/share-fetch.ts'
import type { Services } from '../services.ts'

export function shareFetchApis(services: Services) {
  const needs = { each: { group: [AclOperation.read], topic: [AclOperation.read] } }
  return {
    ShareFetch: defineServedApi(APIS.ShareFetch, 'keep-repeats', new ShareFetchHandler(services), needs),
    ShareAcknowledge: defineServedApi(
      APIS.ShareAcknowledge,
      'keep-repeats',
      new ShareAcknowledgeHandler(services),
      needs,
    ),
  }
}
