// Fetches summaries of many groups from their coordinators, batching the requests per node.

import { partitionsWithoutCommit } from '#clients/client/admin/groups.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { type DescribedGroup, describeGroupsAtCoordinator } from '#clients/client/admin/group-descriptions.ts'
import { listGroupsAtCoordinator, coversAllCoordinatorPartitions } from '#clients/client/admin/group-list.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import { shareOffsetsAtCoordinator } from '#clients/client/share/admin-share-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { type GroupProgress, summarizeProgress } from '#foundation/base/features/group-progress.ts'
import { fetchProgressAtNode } from '#clients/client/admin/group-progress.ts'
import type { ApiContext } from './context.ts'
import { type LagLookup, fetchLags, sumIfAllKnown, fetchUncommittedPartitionTotals } from './lag.ts'
import { askNode, NODE_QUERY_MS_MAX } from './leaders.ts'
import type { OperationResponse, IsAuthorized } from './operation.ts'
import { GROUP_STATES, type groupOperations } from './operations/groups.ts'
import { mayDescribeGroup, mayDescribeTopic } from './visible.ts'

type GroupRow = OperationResponse<(typeof groupOperations)['groups']>['groups'][number]
type State = GroupRow['state']

/** This OffsetFetch version supports multiple groups. Later versions identify topics by id only. */
const OFFSETS_VERSION_MAX = 9

/** Small enough that one response does not block a node for long. */
const GROUPS_PER_REQUEST = 100
const OFFSETS_PER_REQUEST = 500
/** How many offsets count as one step of work when deciding whether to yield to the event loop. */
const OFFSETS_PER_STEP = 50
/** The number of share groups whose offsets are requested concurrently. */
const SHARE_GROUPS_AT_ONCE = 50

const NOT_FOUND = ErrorCode.GROUP_ID_NOT_FOUND

export interface GroupList {
  /** The node that coordinates each group. */
  readonly coordinators: ReadonlyMap<string, number>
  /** True if the coordinator of every offsets topic partition responded and none moved during the listing. */
  readonly complete: boolean
}

export async function listGroupsOf(context: ApiContext): Promise<GroupList> {
  const { nodes } = context.admin.view()
  const lists = await Promise.all(
    nodes.map(async ({ nodeId }) => {
      const list = await askNode(context, nodeId, (connection) => listGroupsAtCoordinator(connection, nodeId))
      return { nodeId, list }
    }),
  )
  const told = lists.flatMap(({ list }) => list ?? [])
  // Include this node's partition count of the offsets topic, because the responding nodes may not know of the topic
  // yet.
  const known = { groups: [], led: new Set<number>(), partitions: partitionsKnown(context) }
  return {
    coordinators: new Map(
      lists.flatMap(({ nodeId, list }) => (list?.groups ?? []).map(({ groupId }) => [groupId, nodeId] as const)),
    ),
    complete: coversAllCoordinatorPartitions([...told, known]),
  }
}

const partitionsKnown = ({ admin }: ApiContext): number => admin.partitionsOf(OFFSETS_TOPIC).length

/** With `topic`, returns only the groups that consume that topic, with their lag on it. */
export async function fetchGroupSummaries(
  context: ApiContext,
  groupIds: readonly string[],
  coordinators: ReadonlyMap<string, number>,
  { may, topic }: { readonly may: IsAuthorized; readonly topic?: string | undefined },
): Promise<{ readonly groups: readonly GroupRow[]; readonly complete: boolean }> {
  /** The value is undefined if the group has been deleted since it was listed. */
  const groups = new Map<string, DescribedGroup | undefined>()
  const committed = new Map<string, readonly Committed[]>()
  const byNode = Map.groupBy(groupIds, (id) => coordinators.get(id) ?? -1)
  await Promise.all(
    [...byNode].map(([nodeId, ids]) =>
      askNode(context, nodeId, async (connection) => {
        await describe(connection, ids, groups)
        const { share = [], consumer = [] } = Object.groupBy(
          ids.filter((id) => mayDescribeGroup(may, id)),
          (id) => (groups.get(id)?.type === 'share' ? 'share' : 'consumer'),
        )
        await collectCommittedOffsets(connection, consumer, committed)
        await collectShareOffsets(connection, share, committed)
      }),
    ),
  )
  const turns = new Turns(context.timers)
  const counts = (name: string): boolean => (topic === undefined ? mayDescribeTopic(may, name) : name === topic)
  await keepTopics(turns, committed, counts)
  // Copy the map, so that a late response cannot add offsets whose lag was not requested.
  const offsets = new Map(committed)
  const positions = [...offsets.values()].flatMap((list) => list.filter(({ shareLag }) => shareLag === undefined))
  const omitted = new Map<string, readonly TopicPartition[]>()
  for (const [id, list] of offsets) {
    const assigned = (groups.get(id)?.members ?? [])
      .flatMap(({ assignment }) => assignment)
      .filter((partition) => counts(partition.topic))
    const partitions = partitionsWithoutCommit(list, assigned, (name) => context.admin.partitionCount(name))
    omitted.set(id, partitions)
    await turns.take((list.length + partitions.length) / OFFSETS_PER_STEP)
  }
  const [lags, uncommitted, progress] = await Promise.all([
    fetchLags(context, positions),
    fetchUncommittedPartitionTotals(context, [...omitted.values()].flat()),
    fetchProgress(
      context,
      Map.groupBy(
        groupIds.filter(
          (id) =>
            mayDescribeGroup(may, id) && (topic === undefined || offsets.get(id)?.length || omitted.get(id)?.length),
        ),
        (id) => coordinators.get(id) ?? -1,
      ),
    ),
  ])
  const rows: GroupRow[] = []
  for (const id of groupIds) {
    const group = groups.get(id)
    if (group === undefined) continue
    const there = offsets.get(id)
    if (topic !== undefined && there?.length === 0 && !isAssignedTopic(group, topic)) continue
    // ListGroups reveals the id and the state. The other fields require permission for DescribeGroups.
    const isDescribable = mayDescribeGroup(may, id)
    rows.push({
      id,
      type: group.type,
      state: parseGroupState(group.state),
      protocol: isDescribable ? group.protocol : '',
      members: isDescribable ? group.members.length : null,
      coordinator: coordinators.get(id) ?? null,
      lag: there === undefined ? null : await lagOf(context, turns, there, lags),
      ...uncommitted(omitted.get(id) ?? []),
      ...summarizeProgress(progress.get(id)?.partitions.filter((row) => counts(row.topic)) ?? [], group.state),
    })
  }
  return { groups: rows, complete: groupIds.every((id) => groups.has(id)) }
}

async function fetchProgress(
  context: ApiContext,
  byNode: ReadonlyMap<number, readonly string[]>,
): Promise<Map<string, GroupProgress>> {
  const asked = Array.from(byNode, async ([nodeId, ids]) => {
    const node = context.kafka.addressOf(nodeId)
    return (
      node && fetchProgressAtNode(context.kafka.readOnly, node, ids, { lane: 'progress', timeoutMs: NODE_QUERY_MS_MAX })
    )
  })
  return new Map((await Promise.all(asked)).flatMap((found) => [...(found ?? [])]))
}

async function keepTopics(
  turns: Turns,
  committed: Map<string, readonly Committed[]>,
  keeps: (topic: string) => boolean,
): Promise<void> {
  for (const [id, list] of committed) {
    await turns.take(list.length / OFFSETS_PER_STEP)
    committed.set(
      id,
      list.filter((partition) => keeps(partition.topic)),
    )
  }
}

function isAssignedTopic({ members }: DescribedGroup, topic: string): boolean {
  return members.some(({ assignment }) => assignment.some((partition) => partition.topic === topic))
}

/** Whether the partition still exists. A group may have offsets for deleted topics. */
export function partitionExists({ admin }: ApiContext, { topic, partition }: TopicPartition): boolean {
  return partition < admin.partitionCount(topic)
}

async function lagOf(
  context: ApiContext,
  turns: Turns,
  partitions: readonly Committed[],
  lags: LagLookup,
): Promise<number | null> {
  await turns.take(partitions.length / OFFSETS_PER_STEP)
  const existing = partitions.filter((partition) => partitionExists(context, partition))
  return sumIfAllKnown(
    existing.map((partition) => (partition.shareLag === undefined ? lags.lagOf(partition) : partition.shareLag)),
  )
}

export function parseGroupState(text: string): State {
  return GROUP_STATES.find((state) => state === text) ?? 'Dead'
}

/** Adds the groups' descriptions to `found`, skipping groups that the node no longer coordinates. */
async function describe(
  connection: BrokerConnection,
  ids: readonly string[],
  found: Map<string, DescribedGroup | undefined>,
): Promise<void> {
  for (let at = 0; at < ids.length; at += GROUPS_PER_REQUEST) {
    const some = ids.slice(at, at + GROUPS_PER_REQUEST)
    for (const [groupId, group] of await describeGroupsAtCoordinator(connection, some)) {
      if (!(group instanceof KafkaError)) found.set(groupId, group)
      else if (group.code === NOT_FOUND) found.set(groupId, undefined)
    }
  }
}

interface Committed extends TopicPartition {
  readonly committed: number
  /** Only for a share group, whose coordinator reports the lag; null if it could not. */
  readonly shareLag?: number | null
}

/** Leaves out the groups for which the request fails, and the partitions that no member has fetched from. */
async function collectShareOffsets(
  connection: BrokerConnection,
  groupIds: readonly string[],
  found: Map<string, readonly Committed[]>,
): Promise<void> {
  const ask = async (groupId: string): Promise<void> => {
    try {
      const started = (await shareOffsetsAtCoordinator(connection, groupId)).flatMap(
        ({ topic, partition, startOffset: committed, lag: shareLag }) =>
          committed === null ? [] : [{ topic, partition, committed, shareLag }],
      )
      found.set(groupId, started)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
    }
  }
  for (let at = 0; at < groupIds.length; at += SHARE_GROUPS_AT_ONCE) {
    await Promise.all(groupIds.slice(at, at + SHARE_GROUPS_AT_ONCE).map(ask))
  }
}

/** The number of offsets per group is not known in advance, so each batch is sized from the average so far. */
async function collectCommittedOffsets(
  connection: BrokerConnection,
  groupIds: readonly string[],
  found: Map<string, readonly Committed[]>,
): Promise<void> {
  let partitions = 0
  for (let at = 0; at < groupIds.length;) {
    const perGroup = at === 0 ? OFFSETS_PER_REQUEST : Math.max(1, partitions / at)
    const count = Math.min(GROUPS_PER_REQUEST, Math.max(1, OFFSETS_PER_REQUEST / perGroup))
    const some = groupIds.slice(at, at + count)
    at += some.length
    const answer = await connection.request(
      offsetFetch,
      () => ({ groups: some.map((groupId) => ({ groupId, topics: null })) }),
      { versionMax: OFFSETS_VERSION_MAX },
    )
    for (const { groupId, errorCode, topics } of answer.groups) {
      if (errorCode !== ErrorCode.NONE) continue
      const committed = topics.flatMap(committedIn)
      partitions += committed.length
      found.set(groupId, committed)
    }
  }
}

type FetchedTopic = ResponseOf<typeof offsetFetch>['groups'][number]['topics'][number]

function committedIn({ name, partitions }: FetchedTopic): Committed[] {
  return partitions
    .filter(({ committedOffset }) => committedOffset >= 0)
    .map(({ partitionIndex, committedOffset }) => ({
      topic: name,
      partition: partitionIndex,
      committed: committedOffset,
    }))
}
