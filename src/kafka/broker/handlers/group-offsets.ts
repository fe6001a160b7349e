// OffsetCommit, OffsetFetch and OffsetDelete: checks Describe or Read on each topic, and passes only the authorized
// topics to the group coordinator.

import {
  type GroupApi,
  type GroupRequestContext,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  UNSTABLE_SINCE,
} from '#kafka/groups/group-api.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { shouldAuditErrorCode, auditRequestItems } from './audit-changes.ts'
import { NonMemberCommitTracker } from './non-member-commits.ts'

export type GroupServices = Pick<Services, 'authorizer' | 'controller' | 'groups' | 'share' | 'env'>

type FetchedGroup = NonNullable<OffsetFetchResponse['groups']>[number]
type GroupAsked = OffsetFetchRequest['groups'][number]

/** From this version on, OffsetFetch takes several groups. */
const SEVERAL_GROUPS_SINCE = 8
const TOPIC_IDS_SINCE = 10

export class GroupOffsetHandlers {
  readonly #services: GroupServices
  readonly #outsideCommits: NonMemberCommitTracker

  constructor(services: GroupServices) {
    this.#services = services
    this.#outsideCommits = new NonMemberCommitTracker(services.env.clock)
  }

  readonly commit = async (
    request: OffsetCommitRequest,
    context: RequestContext,
    asCoordinator: GroupRequestContext,
  ): Promise<OffsetCommitResponse> => {
    const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const { read } = AclOperation
    const known = request.topics.every((topic) => this.#nameOf(context, topic) !== undefined)
    // Topics whose ids this node does not know yet are authorized by the coordinator, once the metadata has arrived.
    const mayCommit = (name: string): boolean =>
      this.#services.authorizer.allows(context, read, AclResource.topic, name)
    const isOfRestore = this.#isFromRestore(context, request)
    const as = { ...asCoordinator, isOfRestore, ...(known ? {} : { mayCommit }) }
    const topics = await handleAuthorizedItems(request.topics, {
      refusalOf: ({ name, topicId, partitions }) =>
        this.#mayUse(context, read, { name, topicId })
          ? undefined
          : { name, topicId, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) },
      act: async (allowed) => {
        const answer = await this.#groups.offsetCommit({ ...request, topics: allowed }, as)
        return answer.topics
      },
    })
    if (request.generationIdOrMemberEpoch < 0) this.#auditReset(context, request, topics)
    return { topics }
  }

  /**
   * Audits a non-member's commit as an offset reset, unless it is `routine`: one of a series that only advances, as
   * from a consumer with manually assigned partitions. `last` marks the last audited commit before the routine ones.
   */
  #auditReset(
    context: RequestContext,
    { groupId, topics }: OffsetCommitRequest,
    answers: OffsetCommitResponse['topics'],
  ): void {
    const keyOf = (
      { name = '', topicId = ZERO_UUID }: Pick<OffsetCommitResponse['topics'][number], 'name' | 'topicId'>,
      index: number,
    ): string => `${this.#nameOf(context, { name, topicId })}-${index}`
    const errors = new Map(
      answers.flatMap((topic) =>
        topic.partitions.map((partition) => [keyOf(topic, partition.partitionIndex), partition.errorCode] as const),
      ),
    )
    const committed = new Map<string, number>()
    const asked = topics.flatMap((topic) =>
      topic.partitions.map(({ partitionIndex, committedOffset }) => {
        const key = keyOf(topic, partitionIndex)
        if (shouldAuditErrorCode(errors.get(key))) committed.set(key, committedOffset)
        return [`${key}=${committedOffset}`, errors.get(key)] as const
      }),
    )
    if (committed.size === 0) return
    const kind = this.#outsideCommits.note(context, groupId, committed)
    if (kind === 'routine') return
    const fields = { group: groupId, ...(kind === 'last' ? { lastLogged: true } : {}) }
    auditRequestItems(this.#services, context, 'offsetsReset', asked, fields)
  }

  readonly delete = async (
    request: OffsetDeleteRequest,
    context: RequestContext,
    asCoordinator: GroupRequestContext,
  ): Promise<OffsetDeleteResponse> => {
    let outcome: number = ErrorCode.NONE
    const refused = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const topics = await handleAuthorizedItems(request.topics, {
      refusalOf: ({ name, partitions }) =>
        this.#mayUse(context, AclOperation.read, { name, topicId: ZERO_UUID })
          ? undefined
          : { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: refused })) },
      act: async (allowed) => {
        const answer = await this.#groups.offsetDelete({ ...request, topics: allowed }, asCoordinator)
        outcome = answer.errorCode
        return answer.topics
      },
    })
    const answered = outcome === ErrorCode.NONE ? topics : request.topics
    const asked = answered.flatMap(({ name, partitions }) =>
      partitions.map(
        (partition: { readonly partitionIndex: number; readonly errorCode?: number }) =>
          [`${name}-${partition.partitionIndex}`, partition.errorCode ?? outcome] as const,
      ),
    )
    auditRequestItems(this.#services, context, 'offsetsDeleted', asked, { group: request.groupId })
    return { errorCode: outcome, topics: outcome === ErrorCode.NONE ? topics : [] }
  }

  readonly fetch = async (
    request: OffsetFetchRequest,
    context: RequestContext,
    asCoordinator: GroupRequestContext,
  ): Promise<OffsetFetchResponse> => {
    if (context.version >= SEVERAL_GROUPS_SINCE) {
      return { groups: await this.#fetchGroups(request, context, asCoordinator) }
    }
    const { groupId } = request
    const errorCode = ErrorCode.GROUP_AUTHORIZATION_FAILED
    if (!this.#mayDescribeGroup(context, groupId)) return offsetFetchErrorResponse(request, errorCode, context)
    const isRestoring = request.topics?.some((topic) => this.#isRestoring(context, topic))
    if (context.version < UNSTABLE_SINCE && isRestoring === true) {
      return offsetFetchErrorResponse(request, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, context)
    }
    const { asked, complete } = this.#visible(context, request.topics)
    const answer = await this.#groups.offsetFetch({ ...request, topics: asked }, asCoordinator)
    const failed = (answer.errorCode ?? ErrorCode.NONE) !== ErrorCode.NONE
    return failed ? answer : { ...answer, topics: complete(answer.topics ?? []) }
  }

  #fetchGroups(
    request: OffsetFetchRequest,
    context: RequestContext,
    asCoordinator: GroupRequestContext,
  ): Promise<readonly FetchedGroup[]> {
    const errorCode = ErrorCode.GROUP_AUTHORIZATION_FAILED
    return handleAuthorizedItems<GroupAsked, FetchedGroup>(request.groups, {
      refusalOf: ({ groupId }) =>
        this.#mayDescribeGroup(context, groupId) ? undefined : { groupId, topics: [], errorCode },
      act: async (allowed) => {
        const views = allowed.map(({ topics }) => this.#visible(context, topics))
        const groups = allowed.map((group, i) => ({ ...group, topics: views[i]!.asked }))
        const answer = await this.#groups.offsetFetch({ ...request, groups }, asCoordinator)
        return (answer.groups ?? []).map((group, i) =>
          (group.errorCode ?? ErrorCode.NONE) === ErrorCode.NONE
            ? { ...group, topics: views[i]!.complete(group.topics) }
            : group,
        )
      },
    })
  }

  /**
   * Returns the topics to request from the coordinator, and a function that turns its result into the full response by
   * adding the rejected topics. If `topics` is null (all topics), the function removes the unauthorized ones instead.
   */
  #visible<Topic extends TopicAsked>(context: RequestContext, topics: readonly Topic[] | null): Visible<Topic> {
    const errorOf = (topic: TopicName): ErrorCode | undefined => {
      if (!this.#mayUse(context, AclOperation.describe, topic)) {
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED
      }
      // While the topic is being restored, return a retriable error, or the consumer would start before its committed
      // offset is restored.
      const isTold = context.version >= UNSTABLE_SINCE && this.#isRestoring(context, topic)
      return isTold ? ErrorCode.UNSTABLE_OFFSET_COMMIT : undefined
    }
    if (topics === null) {
      const asked = withoutDenialLogging(this.#services.authorizer)
      const isTold = (name: string): boolean => asked.allows(context, AclOperation.describe, AclResource.topic, name)
      return { asked: null, complete: (told) => told.filter(({ name = '' }) => isTold(name)) }
    }
    const errors = topics.map(errorOf)
    const refusals = topics.flatMap((topic, i) => {
      const error = errors[i]
      return error === undefined ? [] : [refusedTopic(topic, error)]
    })
    if (refusals.length === 0) return { asked: topics, complete: (told) => told }
    return { asked: topics.filter((_, i) => errors[i] === undefined), complete: (told) => [...told, ...refusals] }
  }

  /** True if this commit comes from a restore, which may set offsets even if the group has members waiting for them. */
  #isFromRestore(
    context: RequestContext,
    { topics, memberId, generationIdOrMemberEpoch: generation }: OffsetCommitRequest,
  ): boolean {
    return (
      generation < 0 &&
      memberId === '' &&
      topics.length > 0 &&
      topics.every((topic) => this.#isRestoring(context, topic)) &&
      allowsOnCluster(withoutDenialLogging(this.#services.authorizer), context, AclOperation.alter)
    )
  }

  /** Whether `chronik restore` is still writing the topic and its committed offsets from a backup. */
  #isRestoring(context: RequestContext, topic: TopicName): boolean {
    const name = this.#nameOf(context, topic)
    const { topics } = this.#services.controller.image
    return name !== undefined && topics.get(name)?.configs.get('chronik.restoring') === 'true'
  }

  get #groups(): GroupApi {
    return this.#services.groups
  }

  #mayDescribeGroup(context: RequestContext, groupId: string): boolean {
    const { authorizer } = this.#services
    return authorizer.allows(context, AclOperation.describe, AclResource.group, groupId)
  }

  /**
   * Whether the client may use the topic. Returns true for an unknown topic id, so that the coordinator reports it as
   * unknown.
   */
  #mayUse(context: RequestContext, operation: AclOperation, topic: TopicName): boolean {
    const { authorizer } = this.#services
    const name = this.#nameOf(context, topic)
    return name === undefined || authorizer.allows(context, operation, AclResource.topic, name)
  }

  /** Returns undefined if this node does not know the topic id. */
  #nameOf({ version }: RequestContext, { name, topicId = ZERO_UUID }: TopicName): string | undefined {
    const byId = version >= TOPIC_IDS_SINCE && topicId !== ZERO_UUID
    return byId ? this.#services.controller.image.topicsById.get(topicId)?.name : name
  }
}

interface TopicName {
  readonly name: string
  /** Absent or zero if the topic is identified by name. */
  readonly topicId?: string
}

interface TopicAsked extends TopicName {
  readonly partitionIndexes: readonly number[]
}

interface Visible<Topic> {
  readonly asked: readonly Topic[] | null
  readonly complete: <Told extends { readonly name?: string | undefined }>(
    told: readonly Told[],
  ) => readonly (Told | RefusedTopic)[]
}

interface RefusedTopic extends Required<TopicName> {
  readonly partitions: readonly {
    readonly partitionIndex: number
    readonly committedOffset: number
    readonly metadata: string
    readonly errorCode: ErrorCode
  }[]
}

function refusedTopic({ name, topicId = ZERO_UUID, partitionIndexes }: TopicAsked, errorCode: ErrorCode): RefusedTopic {
  const partitions = partitionIndexes.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: -1,
    metadata: '',
    errorCode,
  }))
  return { name, topicId, partitions }
}

/** Version 1 has only per-partition error codes. */
const TOP_LEVEL_ERROR_SINCE = 2

export function offsetFetchErrorResponse(
  { groups, topics }: OffsetFetchRequest,
  errorCode: ErrorCode,
  { version }: RequestContext,
): OffsetFetchResponse {
  const beside = version < TOP_LEVEL_ERROR_SINCE ? (topics ?? []) : []
  return {
    throttleTimeMs: 0,
    topics: beside.map((topic) => refusedTopic(topic, errorCode)),
    errorCode,
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
  }
}
