// The handlers of `chronik link`. A link can write anything that a log can contain, so it needs a cluster-level ACL.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  alterLinksApi,
  commitLinkedOffsets,
  describeLinksApi,
  writeLinkedApi,
} from '#foundation/protocol/messages/link.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi, type ServedApi } from '../dispatcher.ts'
import { coalesceCalls } from '../controller-waits.ts'
import { alterLinksHandler } from '../handlers/link/alter-links.ts'
import { CommitLinkedOffsetsHandler } from '../handlers/link/commit-linked-offsets.ts'
import { describeLinksHandler } from '../handlers/link/describe-links.ts'
import { writeLinkedHandler } from '../handlers/link/write-linked.ts'
import type { Services } from '../services.ts'

export function linkApis(services: Services): readonly ServedApi[] {
  const alter = { request: AclOperation.alter }
  const catchUp = coalesceCalls(async () => (await services.controller.catchUp()).errorCode === ErrorCode.NONE)
  return [
    defineServedApi(describeLinksApi, 'keep-repeats', describeLinksHandler(services, catchUp), {
      request: AclOperation.describe,
    }),
    defineServedApi(alterLinksApi, 'keep-repeats', alterLinksHandler(services), alter),
    defineServedApi(writeLinkedApi, 'keep-repeats', writeLinkedHandler(services, catchUp), alter),
    defineServedApi(commitLinkedOffsets, 'keep-repeats', new CommitLinkedOffsetsHandler(services, catchUp), alter),
  ]
}
