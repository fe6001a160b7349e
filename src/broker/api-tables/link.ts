// The handlers of `chronik link`. A link can write anything that a log can contain, so it needs a cluster-level ACL.

import { ErrorCode } from '../../protocol/error-codes.ts'
import { alterLinksApi, commitLinkedOffsets, describeLinksApi, writeLinked } from '../../protocol/messages/link.ts'
import { AclOperation } from '../../security/acl-operations.ts'
import { serveApi, type ServedApi } from '../dispatcher.ts'
import { coalesceCalls } from '../group-metadata.ts'
import { alterLinksHandler } from '../handlers/link/alter-links.ts'
import { CommitLinkedOffsetsHandler } from '../handlers/link/commit-linked-offsets.ts'
import { describeLinksHandler } from '../handlers/link/describe-links.ts'
import { writeLinkedHandler } from '../handlers/link/write-linked.ts'
import type { Services } from '../services.ts'

export function linkApis(services: Services): readonly ServedApi[] {
  const alter = { request: AclOperation.alter }
  const catchUp = coalesceCalls(async () => (await services.controller.catchUp()).errorCode === ErrorCode.NONE)
  return [
    serveApi(describeLinksApi, describeLinksHandler(services, catchUp), { request: AclOperation.describe }),
    serveApi(alterLinksApi, alterLinksHandler(services), alter),
    serveApi(writeLinked, writeLinkedHandler(services, catchUp), alter),
    serveApi(commitLinkedOffsets, new CommitLinkedOffsetsHandler(services, catchUp), alter),
  ]
}
