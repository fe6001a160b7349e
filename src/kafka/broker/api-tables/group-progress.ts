// The handler that tells the lag in time and the status of the groups that this node coordinates.

import type { PartitionProgress } from '#foundation/base/features/group-progress.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { describeGroupProgressApi } from '#foundation/protocol/messages/group-progress.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { LagMonitor } from '#kafka/lag/lag-monitor.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import type { Services } from '../services.ts'

type Api = typeof describeGroupProgressApi

const refused = (groupId: string, errorCode: ErrorCode) => ({ groupId, errorCode, partitions: [], history: [] })

export function groupProgressApi({ authorizer }: Services, monitor: LagMonitor): ServedApi {
  const { describe } = AclOperation
  const handler: ApiHandler<RequestOf<Api>, ResponseInputOf<Api>> = {
    notes: 'Measures the groups now. It leaves out the topics that the caller may not describe.',
    failed: ({ groupIds }, errorCode) => ({ groups: groupIds.map((groupId) => refused(groupId, errorCode)) }),
    async handle(context, { groupIds, includeHistory }) {
      const allowed = new Set(groupIds.filter((id) => authorizer.allows(context, describe, AclResource.group, id)))
      const isVisible = ({ topic }: { readonly topic: string }): boolean =>
        authorizer.allows(context, describe, AclResource.topic, topic)
      // A response covers a limited number of partitions, so it omits the groups from `next` on.
      const next = monitor.firstBeyondBatch(allowed)
      const page = next === undefined ? groupIds : groupIds.slice(0, groupIds.indexOf(next))
      const described = await monitor.describe(new Set(page.filter((id) => allowed.has(id))), includeHistory)
      const groups = page.map((groupId) => {
        if (!allowed.has(groupId)) return refused(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED)
        const progress = described.get(groupId)
        if (progress === undefined) return refused(groupId, ErrorCode.GROUP_ID_NOT_FOUND)
        const history = progress.history
          .filter(isVisible)
          .map(({ topic, lags }) => ({ topic, lags: lags.map((lag) => lag ?? -1) }))
        const partitions = progress.partitions.filter(isVisible).map(encodePartition)
        return { groupId, errorCode: ErrorCode.NONE, partitions, history }
      })
      return { groups }
    },
  }
  // With `drop-repeats`, the handler sees each group id once. `each` lists the ACLs that it checks per resource.
  return defineServedApi(describeGroupProgressApi, 'drop-repeats', handler, {
    each: { group: [describe], topic: [describe] },
  })
}

const encodePartition = (row: PartitionProgress) => ({
  ...row,
  lagSeconds: row.lagSeconds ?? -1,
  lastAdvancedMs: row.lastAdvancedMs ?? -1,
  oldestUnreadOffset: row.oldestUnreadOffset ?? -1,
  skipped: row.skipped && { ...row.skipped, fromOffset: row.skipped.fromOffset ?? -1 },
  cause: row.cause && { ...row.cause, memberId: row.cause.memberId ?? '', clientId: row.cause.clientId ?? '' },
})
