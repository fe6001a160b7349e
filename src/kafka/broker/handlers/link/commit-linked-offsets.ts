// CommitLinkedOffsets, Chronik's API with which a cluster link stores group offsets from its source cluster. The group
// must have no members in this cluster. Each offset carries its topic's generation, which fences a link process once
// another has taken the topic over.

import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { alterShareOffsets } from '#kafka/groups/share/offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { commitLinkedOffsets } from '#foundation/protocol/messages/link.ts'
import { shareGroupIdProblem } from '#foundation/protocol/share-state-port.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { isAheadOfCopy } from '#kafka/share/state/copied-state.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { callShareGroupCoordinator } from '../share-groups/coordinator.ts'

type Request = RequestOf<typeof commitLinkedOffsets>
type Response = ResponseInputOf<typeof commitLinkedOffsets>
type Asked = Request['offsets'][number]

/** The OffsetCommit version used, which identifies topics by id. */
const COMMIT_VERSION = 10

export class CommitLinkedOffsetsHandler extends BrokerHandler<Request, Response> {
  readonly notes = 'Needs Read on the group and on each topic.'
  readonly #catchUp: () => Promise<boolean>

  constructor(services: Services, catchUp: () => Promise<boolean>) {
    super(services)
    this.#catchUp = catchUp
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { groupId, isShareGroup, offsets } = request
    if (!this.services.authorizer.allows(context, AclOperation.read, AclResource.group, groupId)) {
      return this.failed(request, ErrorCode.GROUP_AUTHORIZATION_FAILED)
    }
    if (isShareGroup && shareGroupIdProblem(groupId) !== undefined)
      return this.failed(request, ErrorCode.INVALID_GROUP_ID)
    // Catch up on metadata first, or a link process that has been fenced could overwrite the offsets of its
    // replacement.
    if (!(await this.#catchUp())) return this.failed(request, ErrorCode.REQUEST_TIMED_OUT)
    const errors = new Map<Asked, number>(offsets.map((offset) => [offset, this.#check(context, offset)]))
    const passed = (): Asked[] => offsets.filter((offset) => errors.get(offset) === ErrorCode.NONE)
    if (isShareGroup)
      for (const [offset, code] of await this.#checkProgress(groupId, passed())) errors.set(offset, code)
    const valid = passed()
    if (valid.length > 0) {
      const outcomes = await (isShareGroup
        ? this.#setStartOffsets(groupId, valid)
        : this.#commit(context, groupId, valid))
      for (const [i, offset] of valid.entries()) errors.set(offset, outcomes[i]!)
    }
    return { results: offsets.map((offset) => ({ errorCode: errors.get(offset)! })) }
  }

  failed({ offsets }: Request, errorCode: ErrorCode): Response {
    return { results: offsets.map(() => ({ errorCode })) }
  }

  #check(context: RequestContext, { topicId, partition, generation, offset }: Asked): ErrorCode {
    const { authorizer, controller } = this.services
    const topic = controller.image.topicsById.get(topicId)
    if (topic === undefined) return ErrorCode.FENCED_STATE_EPOCH
    if (!authorizer.allows(context, AclOperation.read, AclResource.topic, topic.name))
      return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const link = controller.image.links.get(topicId)
    if (link?.generation !== generation || link.phase !== LinkPhase.linked) return ErrorCode.FENCED_STATE_EPOCH
    return offset < 0 || topic.partitions[partition] === undefined ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE
  }

  /**
   * Rejects a share group's copied state if, at the same start offset, the group has finished more records in this
   * cluster.
   */
  async #checkProgress(groupId: string, offsets: readonly Asked[]): Promise<[Asked, ErrorCode][]> {
    // `shareState` is the source group's delivery state above its start offset.
    const withProgress = offsets.filter(({ shareState }) => shareState.endOffset > 0)
    if (withProgress.length === 0) return []
    const places = withProgress.map(({ topicId, partition }) => ({ topicId, partition }))
    const { errorCode, states } = await this.services.share.state.list(groupId, places)
    if (errorCode !== ErrorCode.NONE) return withProgress.map((partition) => [partition, errorCode])
    const stored = new Map(states.map((state) => [`${state.topicId}-${state.partition}`, state]))
    return withProgress.map((partition) => {
      const local = stored.get(`${partition.topicId}-${partition.partition}`)
      const isAhead = local !== undefined && isAheadOfCopy(local, partition.offset, partition.shareState)
      return [partition, isAhead ? ErrorCode.OFFSET_OUT_OF_RANGE : ErrorCode.NONE]
    })
  }

  async #commit({ clientHost }: RequestContext, groupId: string, offsets: readonly Asked[]): Promise<number[]> {
    const topics = offsets.map(({ topicId, partition, offset, metadata }) => ({
      name: '',
      topicId,
      partitions: [
        { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: metadata },
      ],
    }))
    const nonMember = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null }
    const response = await this.services.groups.offsetCommit(
      { ...nonMember, groupId, retentionTimeMs: -1, topics },
      { clientId: '', clientHost, apiVersion: COMMIT_VERSION, isOfLink: true },
    )
    return response.topics.map(({ partitions }) => partitions[0]!.errorCode)
  }

  async #setStartOffsets(groupId: string, offsets: readonly Asked[]): Promise<number[]> {
    const { topicsById } = this.services.controller.image
    const topics = Array.from(
      Map.groupBy(offsets, ({ topicId }) => topicId),
      ([topicId, some]) => ({
        topicId,
        topicName: topicsById.get(topicId)!.name,
        startOffsets: new Map(some.map(({ partition, offset }) => [partition, offset])),
        shareStates: new Map(some.map(({ partition, shareState }) => [partition, shareState])),
      }),
    )
    const outcome = await callShareGroupCoordinator(this.services, groupId, (host) =>
      alterShareOffsets(host, groupId, topics, { isOfRestore: false, isOfLink: true }),
    )
    return offsets.map(
      ({ topicId }) => (outcome instanceof GroupError ? outcome : outcome.get(topicId))?.errorCode ?? ErrorCode.NONE,
    )
  }
}
