// DescribeLinks, Chronik's API that lists the topics that a cluster link copies or has copied into this cluster, with
// their progress and the links' problem reports. `catchUp` waits until this node's metadata is current.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeLinksApi } from '#foundation/protocol/messages/link.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { visibleLinkProblems } from '#foundation/security/acls/link-problems.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof describeLinksApi>
type Response = ResponseInputOf<typeof describeLinksApi>

export function describeLinksHandler(
  services: Services,
  catchUp: () => Promise<boolean>,
): ApiHandler<Request, Response> {
  const failed = (_request: Request, errorCode: ErrorCode): Response => ({ errorCode, topics: [] })
  return {
    notes: 'A linearizable read of the topics that the client may describe.',
    failed,
    async handle(context: RequestContext, request) {
      if (!(await catchUp())) return failed(request, ErrorCode.REQUEST_TIMED_OUT)
      const { links, linkReports, topicsById } = services.controller.image
      const authorizer = withoutDenialLogging(services.authorizer)
      const topics = [...links].flatMap(([topicId, link]) => {
        const { name, partitions: all } = topicsById.get(topicId)!
        if (!authorizer.allows(context, AclOperation.describe, AclResource.topic, name)) return []
        const partitions = request.includePartitions ? [...link.partitions.values()] : []
        return [{ ...link, name, topicId, partitionCount: all.length, partitions }]
      })
      const reports = Array.from(linkReports.values(), (report) => ({
        ...report,
        problems: visibleLinkProblems(report.problems, (operation, resource, name) =>
          authorizer.allows(context, operation, resource, name),
        ),
      }))
      return { errorCode: ErrorCode.NONE, topics, reports }
    },
  }
}
