// The HTTP handlers that list, describe and delete groups of every type, and reset their offsets.
//
// A group's progress is its coordinator's assessment of its lag. It gives each partition a status, such as stuck, and
// its cause. Requests for the progress use a separate client lane, because they may wait for other nodes.

import { rerunHarm } from '#clients/client/admin/deletion-harms.ts'
import { deleteGroup, findGroup } from '#clients/client/admin/groups.ts'
import { type OffsetResetTarget, planOffsetReset, type ResetLookup } from '#clients/client/admin/offset-reset.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { type GroupProgress, summarizeProgress, withVerdicts } from '#foundation/base/features/group-progress.ts'
import { type DescribedGroup, memberHostOf } from '#clients/client/admin/group-descriptions.ts'
import { fetchGroupProgress } from '#clients/client/admin/group-progress.ts'
import { ApiError } from '../../errors.ts'
import { authorizationError } from '../access.ts'
import { refuseHarms } from '../consent.ts'
import { partitionExists, listGroupsOf, parseGroupState, fetchGroupSummaries } from '../group-summaries.ts'
import { offsetRowsOf, shareGroupTotals } from '../group-offsets.ts'
import type { Handlers, ApiContext } from '../context.ts'
import { sumIfAllKnown, fetchUncommittedPartitionTotals } from '../lag.ts'
import {
  allPartitions,
  requirePartitionsExist,
  fetchPartitionOffsetBounds,
  noLeaderError,
  fetchOffsetsAtTime,
  retryUntilAllLeadersRespond,
  retryUntilComplete,
} from '../leaders.ts'
import type { OperationResponse, IsAuthorized, OperationInput } from '../operation.ts'
import type { groupOperations } from '../operations/groups.ts'
import { pageOfNames } from '../pages.ts'
import { parseRequestTimestamp } from '../times.ts'
import { mayDescribeGroup, mayDescribeTopic, maySeeTopology } from '../visible.ts'

type Operations = typeof groupOperations
type GroupDetail = OperationResponse<Operations['group']>
type Reset = OperationInput<Operations['resetOffsets']>['body']

export const groupHandlers: Handlers<Operations> = {
  groups: async ({ query }, context, may) => {
    const { topic } = query
    if (topic !== undefined && !may(AclOperation.describe, AclResource.topic, topic)) {
      throw authorizationError(AclOperation.describe, AclResource.topic, topic)
    }
    return retryUntilComplete(context, async () => {
      const list = await listGroupsOf(context)
      const { complete } = list
      if (topic !== undefined) return readersOf(context, describable(list.coordinators, may), { complete, may }, query)
      const coordinators = listableGroups(list.coordinators, may)
      // `Turns` lets the pass over all groups yield to the event loop.
      const { items, next, total } = await pageOfNames(new Turns(context.timers), coordinators.keys(), query)
      const rows = await fetchGroupSummaries(context, items, coordinators, { may })
      return { groups: rows.groups, next, total, complete: complete && rows.complete }
    })
  },

  group: ({ params: { id } }, context, may) => detailOf(context, id, may),

  deleteGroup: async ({ params: { id }, query }, { kafka }, may) => {
    if (query.consent !== true)
      refuseHarms(await rerunHarm(kafka.readOnly, id, (topic) => mayDescribeTopic(may, topic)))
    await deleteGroup(kafka.cluster, id)
  },

  resetOffsets: async ({ params: { id }, body }, context, may) => {
    if (!may(AclOperation.read, AclResource.topic, body.topic)) {
      throw authorizationError(AclOperation.read, AclResource.topic, body.topic)
    }
    const partitions = partitionsOf(body)
    requirePartitionsExist(context, body.topic, partitions ?? [])
    const request = { groupId: id, topics: [{ name: body.topic, partitions }], to: targetOf(body) }
    const reset = await planOffsetReset(context.kafka.cluster, request, nodeLookup(context))
    if (!body.dryRun && body.consent !== true) refuseHarms(reset.harm)
    if (!body.dryRun) await reset.commit(COMMITTED_AT_ONCE)
    return { offsets: reset.offsets.map(({ topic, partition, from, to }) => ({ topic, partition, from, to })) }
  },
}

/** Returns the groups that the caller may list: all of them if it has Describe on the cluster. */
function listableGroups(coordinators: ReadonlyMap<string, number>, may: IsAuthorized): ReadonlyMap<string, number> {
  const { describe } = AclOperation
  if (may(describe, AclResource.cluster, CLUSTER_RESOURCE_NAME)) return coordinators
  return describable(coordinators, may)
}

function describable(coordinators: ReadonlyMap<string, number>, may: IsAuthorized): ReadonlyMap<string, number> {
  return new Map([...coordinators].filter(([id]) => mayDescribeGroup(may, id)))
}

type List = OperationResponse<Operations['groups']>

/** Lists the groups that consume a topic. Every group must be queried before the result can be paginated. */
async function readersOf(
  context: ApiContext,
  coordinators: ReadonlyMap<string, number>,
  { complete, may }: { readonly complete: boolean; readonly may: IsAuthorized },
  query: OperationInput<Operations['groups']>['query'],
): Promise<List> {
  const { search, after, limit, topic } = query
  const turns = new Turns(context.timers)
  const all = { search, limit: coordinators.size + 1 }
  const { items } = await pageOfNames(turns, coordinators.keys(), all)
  const rows = await fetchGroupSummaries(context, items, coordinators, { may, topic })
  const rest = rows.groups.filter(({ id }) => after === undefined || id > after)
  const groups = rest.slice(0, limit)
  return {
    groups,
    next: rest.length > limit ? (groups.at(-1)?.id ?? null) : null,
    total: rows.groups.length,
    complete: complete && rows.complete,
  }
}

/** So that no request blocks the coordinator for long. */
const COMMITTED_AT_ONCE = 500

async function detailOf(context: ApiContext, id: string, may: IsAuthorized): Promise<GroupDetail> {
  const coordinator = new Coordinator(context.kafka.readOnly, id)
  const group = await findGroup(context.kafka.readOnly, id, coordinator)
  if (group === undefined) throw new ApiError('GROUP_ID_NOT_FOUND', `there is no group ${id}`)
  const visible = <T extends { readonly topic: string }>(list: readonly T[]): T[] =>
    list.filter(({ topic }) => mayDescribeTopic(may, topic))
  const [rows, progress] = await Promise.all([
    offsetRowsOf(context, group, coordinator),
    fetchGroupProgress(context.kafka.readOnly, id, { lane: 'progress', includeHistory: true }),
  ])
  // A group whose members crash before their first commit has neither offsets nor, most of the time, an assignment.
  const isInCrashLoop = rows.length === 0 && progress?.partitions.some(({ status }) => status === 'stuck') === true
  const unlisted = (isInCrashLoop ? progress.partitions : []).map(({ topic, partition }) => {
    return { topic, partition, committed: null, metadata: null, member: null, end: null, lag: null, queue: null }
  })
  const offsets = withVerdicts(visible([...rows, ...unlisted]), progress)
  const started = offsets.filter((offset) => offset.committed !== null && partitionExists(context, offset))
  const omitted = offsets.filter((offset) => offset.committed === null && partitionExists(context, offset))
  const uncommitted = await fetchUncommittedPartitionTotals(context, omitted)
  return {
    id,
    type: group.type,
    state: parseGroupState(group.state),
    protocol: group.protocol,
    members: group.members.length,
    coordinator: coordinator.nodeId ?? null,
    lag: sumIfAllKnown(started.map(({ lag }) => lag)),
    ...uncommitted(omitted),
    ...summarizeProgress(visible(progress?.partitions ?? []), group.state),
    lagHistory: totalHistoryOf(visible(progress?.history ?? [])),
    queue: group.type === 'share' ? shareGroupTotals(started) : null,
    ...notReadyReasonOf(group, may),
    memberList: group.members.map((member) => {
      const partitions = visible(member.assignment)
      const target = visible(member.targetAssignment ?? partitions)
      return {
        id: member.memberId,
        instanceId: member.groupInstanceId,
        clientId: member.clientId,
        host: memberHostOf(member),
        partitions,
        targetPartitions: isSameSet(partitions, target) ? null : target,
        ...(member.standbyAssignment && { standbyPartitions: visible(member.standbyAssignment) }),
      }
    }),
    offsets,
  }
}

/** The reason may name any topic of the topology, so the caller must be allowed to describe them all. */
function notReadyReasonOf(group: DescribedGroup, may: IsAuthorized): Pick<GroupDetail, 'notReadyReason'> {
  const { notReadyReason } = group
  if (!notReadyReason) return {}
  const isVisible = maySeeTopology(may, group)
  return { notReadyReason: isVisible ? notReadyReason : "The reason needs the Describe ACL on all the group's topics." }
}

/** The histories end at the same time. A topic adds nothing before its own begins. */
function totalHistoryOf(topics: GroupProgress['history']): (number | null)[] {
  const length = topics.reduce((longest, { lags }) => Math.max(longest, lags.length), 0)
  return Array.from({ length }, (_, index) =>
    sumIfAllKnown(topics.map(({ lags }) => lags.at(index - length)).filter((lag) => lag !== undefined)),
  )
}

function isSameSet(a: readonly TopicPartition[], b: readonly TopicPartition[]): boolean {
  const keys = new Set(a.map(clientPartitionKey))
  return a.length === b.length && b.every((partition) => keys.has(clientPartitionKey(partition)))
}

/** Returns undefined for all partitions. Throws ApiError. */
function partitionsOf({ to, partitions }: Reset): readonly number[] | undefined {
  if (typeof to !== 'object' || !('offsets' in to)) return partitions
  const named = to.offsets.map(({ partition }) => partition)
  if (partitions === undefined && new Set(named).size === named.length) return named
  throw new ApiError('BAD_REQUEST', 'name each partition once in "to.offsets", and omit "partitions"')
}

function targetOf({ topic, to }: Reset): OffsetResetTarget {
  if (typeof to === 'string' || 'offset' in to) return to
  if ('time' in to) return { timestampMs: parseRequestTimestamp(to.time, 'to.time') }
  return { offsets: to.offsets.map((listed) => ({ ...listed, topic })) }
}

/** These lookups are for no single caller, and only describe (law R19.2). */
const nodeLookup = (context: ApiContext): ResetLookup => ({
  cluster: context.kafka.readOnly,
  partitionCount: async (topic) => allPartitions(context, topic).length,
  async logOffsets(partitions, timeMs) {
    const [bounds, times] = await retryUntilAllLeadersRespond(context, partitions.length, () =>
      Promise.all([
        fetchPartitionOffsetBounds(context, partitions),
        timeMs === undefined ? undefined : fetchOffsetsAtTime(context, partitions, timeMs),
      ]),
    )
    return partitions.map((at) => {
      const [log, atTime] = [bounds.get(clientPartitionKey(at)), times?.get(clientPartitionKey(at))]
      if (log === undefined || (times !== undefined && atTime === undefined)) throw noLeaderError(at)
      return { start: log.logStart, end: log.end, atTime }
    })
  },
})
