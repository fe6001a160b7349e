// The classic group APIs, as thin wrappers around the group coordinator (JoinGroup 0-9, SyncGroup 0-5, Heartbeat 0-4,
// LeaveGroup 0-5, OffsetCommit 2-10, OffsetFetch 1-10, OffsetDelete 0, ListGroups 0-5, DescribeGroups 0-6, DeleteGroups
// 0-2).
//
// As in Kafka, a connection's next request starts only after one of these has completed.

import type {
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
  GroupApi,
  GroupRequestContext,
  ListGroupsRequest,
  ListGroupsResponse,
} from '#kafka/groups/group-api.ts'
import { offsetCommitErrorResponse } from '#kafka/groups/offset-commit.ts'
import { ShareGroup } from '#kafka/groups/share/share-group.ts'
import { topicsWithState } from '#kafka/groups/share/state-partitions.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { authorizedOperations } from '#foundation/security/acls/authorized-operations.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { auditRequestItems } from './audit-changes.ts'
import { offsetFetchErrorResponse, GroupOffsetHandlers, type GroupServices } from './group-offsets.ts'
import { errorFieldsOf } from './share-groups/coordinator.ts'
import { checkOffsetDeletion } from './share-groups/protected-jobs.ts'

type Call<Request, Response> = (
  request: Request,
  context: RequestContext,
  asCoordinator: GroupRequestContext,
) => Promise<Response>

type HandlerOf<Name extends keyof GroupApi> = GroupApi[Name] extends (
  request: infer Request,
  context: GroupRequestContext,
) => Promise<infer Response>
  ? ApiHandler<Request, Response>
  : never

type Failed<Request, Response> = (request: Request, errorCode: ErrorCode, context: RequestContext) => Response

export function groupRequestContext(context: RequestContext): GroupRequestContext {
  const { clientId, clientHost, version, principal, responses } = context
  return {
    clientId: clientId ?? '',
    clientHost: `/${clientHost}`,
    apiVersion: version,
    user: principal.name,
    connection: responses,
  }
}

function handler<Request, Response>(
  call: Call<Request, Response>,
  failed: Failed<Request, Response>,
): ApiHandler<Request, Response> {
  return {
    handle: (context, request) => call(request, context, groupRequestContext(context)),
    failed,
    notes: [
      'The classic group protocol is fully supported.',
      'Unlike in Kafka, a committed leader epoch that may come from another cluster and would mislead a consumer is ' +
        'stored as -1 ([why](kafka-differences.md)), and a static member that ' +
        'returns with other topics starts a rebalance.',
      'An OffsetFetch of all partitions with `requireStable` also reports, as unstable, those whose first offset is ' +
        'in an open transaction.',
      'An empty member id in OffsetFetch counts as no member.',
    ],
  }
}

const COMMIT_NOTES =
  'Offsets and retention times are limited to ±(2^53 - 1). The coordinator logs a warning when it limits an offset.'

async function listGroups(
  services: GroupServices,
  request: ListGroupsRequest,
  context: RequestContext,
  asCoordinator: GroupRequestContext,
): Promise<ListGroupsResponse> {
  const { authorizer, groups } = services
  const listed = await groups.listGroups(request, asCoordinator)
  const answer =
    request.readersOf === '' ? listed : { ...listed, hiddenReaders: hiddenReadersOf(services, request, context) }
  const { describe } = AclOperation
  // Describe on the cluster allows listing all groups.
  if (allowsOnCluster(withoutDenialLogging(authorizer), context, describe)) return answer
  const known = answer.groups.filter(({ groupId }) =>
    withoutDenialLogging(authorizer).allows(context, describe, AclResource.group, groupId),
  )
  return { ...answer, groups: known }
}

/**
 * Tells whoever may read or delete a topic's records whether groups that it may not describe read them, but not which.
 * The exception needs an ACL on that group, or it could confirm a guessed name.
 */
function hiddenReadersOf(
  { authorizer, groups, controller }: GroupServices,
  { readersOf: topic, exceptGroup }: ListGroupsRequest,
  context: RequestContext,
): number {
  const quiet = withoutDenialLogging(authorizer)
  const { read, delete: deletion, describe, describeConfigs } = AclOperation
  if (![read, deletion].some((operation) => quiet.allows(context, operation, AclResource.topic, topic))) return -1
  const id = controller.image.topics.get(topic)?.id
  for (const { group, offsets } of groups.coordinatedGroups()) {
    const { groupId } = group
    const reads =
      group instanceof ShareGroup
        ? topicsWithState(group.statePartitions).some(({ topicId }) => topicId === id)
        : [...offsets.topicsOf(groupId)].includes(topic)
    if (!reads || quiet.allows(context, describe, AclResource.group, groupId)) continue
    if (groupId !== exceptGroup || !quiet.allows(context, describeConfigs, AclResource.group, groupId)) return 1
  }
  return 0
}

async function describeGroups(
  { authorizer, groups }: GroupServices,
  request: DescribeGroupsRequest,
  context: RequestContext,
  asCoordinator: GroupRequestContext,
): Promise<DescribeGroupsResponse> {
  const { group: resource } = AclResource
  const described = await handleAuthorizedItems(request.groups, {
    refusalOf: (groupId) =>
      authorizer.allows(context, AclOperation.describe, resource, groupId)
        ? undefined
        : undescribed(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED),
    act: async (allowed) => {
      const answer = await groups.describeGroups({ ...request, groups: allowed }, asCoordinator)
      return answer.groups
    },
  })
  if (!request.includeAuthorizedOperations) return { groups: described }
  return {
    groups: described.map((group) =>
      group.errorCode === 0
        ? { ...group, authorizedOperations: authorizedOperations(authorizer, context, resource, group.groupId) }
        : group,
    ),
  }
}

async function deleteGroups(
  services: GroupServices,
  request: DeleteGroupsRequest,
  context: RequestContext,
  asCoordinator: GroupRequestContext,
): Promise<DeleteGroupsResponse> {
  const { authorizer, groups, env } = services
  const results = await handleAuthorizedItems<string, DeleteGroupsResponse['results'][number]>(request.groupsNames, {
    refusalOf: (groupId) =>
      authorizer.allows(context, AclOperation.delete, AclResource.group, groupId)
        ? undefined
        : { groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED },
    act: async (allowed) => {
      const deletions = [...new Set(allowed)].map(async (groupId) => {
        // Refuse if retention could then delete unfinished jobs of a queue topic that has deletion protection.
        const refusal = await checkOffsetDeletion(services, groupId)
        if (refusal !== undefined) return { groupId, ...errorFieldsOf(refusal) }
        return (await groups.deleteGroups({ groupsNames: [groupId] }, asCoordinator)).results[0]!
      })
      return Promise.all(deletions)
    },
  })
  const asked = results.map(({ groupId, errorCode }) => [groupId, errorCode] as const)
  auditRequestItems({ env }, context, 'groupsDeleted', asked)
  return { results }
}

function undescribed(groupId: string, errorCode: ErrorCode): DescribeGroupsResponse['groups'][number] {
  return { errorCode, groupId, groupState: '', protocolType: '', protocolData: '', members: [] }
}

export function groupApiHandlers(services: GroupServices): { readonly [Name in keyof GroupApi]: HandlerOf<Name> } {
  const { authorizer, groups } = services
  const offsets = new GroupOffsetHandlers(services)
  /** Builds a handler that first authorizes `operation` on the request's group. */
  const inGroup = <Request extends { readonly groupId: string }, Response>(
    operation: AclOperation,
    call: Call<Request, Response>,
    failed: Failed<Request, Response>,
  ): ApiHandler<Request, Response> =>
    handler((request, context, asCoordinator) => {
      if (authorizer.allows(context, operation, AclResource.group, request.groupId)) {
        return call(request, context, asCoordinator)
      }
      const refused = ErrorCode.GROUP_AUTHORIZATION_FAILED
      return Promise.resolve(failed(request, refused, context))
    }, failed)
  const { read } = AclOperation
  return {
    joinGroup: inGroup(
      read,
      (request, _, as) => groups.joinGroup(request, as),
      (_request, errorCode) => ({
        throttleTimeMs: 0,
        errorCode,
        generationId: -1,
        protocolType: null,
        protocolName: '',
        leader: '',
        skipAssignment: false,
        memberId: '',
        members: [],
      }),
    ),
    syncGroup: inGroup(
      read,
      (request, _, as) => groups.syncGroup(request, as),
      (_request, errorCode) => ({
        throttleTimeMs: 0,
        errorCode,
        protocolType: null,
        protocolName: null,
        assignment: new Uint8Array(0),
      }),
    ),
    heartbeat: inGroup(
      read,
      (request, _, as) => groups.heartbeat(request, as),
      (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
    ),
    leaveGroup: inGroup(
      read,
      (request, _, as) => groups.leaveGroup(request, as),
      (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, members: [] }),
    ),
    offsetCommit: { ...inGroup(read, offsets.commit, offsetCommitErrorResponse), notes: COMMIT_NOTES },
    offsetFetch: handler(offsets.fetch, offsetFetchErrorResponse),
    listGroups: handler(listGroups.bind(undefined, services), (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      groups: [],
    })),
    describeGroups: handler(describeGroups.bind(undefined, services), (request, errorCode) => ({
      throttleTimeMs: 0,
      groups: request.groups.map((groupId) => undescribed(groupId, errorCode)),
    })),
    deleteGroups: handler(deleteGroups.bind(undefined, services), (request, errorCode) => ({
      throttleTimeMs: 0,
      results: request.groupsNames.map((groupId) => ({ groupId, errorCode })),
    })),
    offsetDelete: inGroup(AclOperation.delete, offsets.delete, (_request, errorCode) => ({ errorCode, topics: [] })),
  }
}
