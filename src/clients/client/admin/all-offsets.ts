// Fetches the committed offsets of all consumer groups, and the start offsets of all share groups, from their
// coordinators.

import { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CopiedShareState } from '#foundation/protocol/share-state-port.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { ClientError, KafkaError, throwIfError } from '../client-error.ts'
import { type Cluster, type NodeInfo, UNRESPONSIVE_NODE_TIMEOUT_MS } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import {
  type CoordinatorGroupListing,
  listGroupsAtCoordinator,
  coversAllCoordinatorPartitions,
  type ListedGroup,
  type ReadersQuery,
} from './group-list.ts'

export interface GroupCommittedOffsets {
  readonly group: string
  /** For a share group, the offsets are start offsets. */
  readonly isShareGroup: boolean
  readonly topics: readonly {
    readonly name: string
    /** Where a share group's dead letters go, if anywhere. Only with `withDeadLetterTopics`, and only from Chronik. */
    readonly deadLetterTopic?: string
    readonly partitions: readonly {
      readonly partition: number
      readonly offset: number
      /** -1 if unknown. */
      readonly leaderEpoch: number
      readonly metadata: string | null
      readonly shareState?: CopiedShareState
    }[]
  }[]
}

interface OffsetsOptions {
  readonly requireStable?: boolean
  /** Also fetches what share groups have finished or retried above their start offsets. Only Chronik has that. */
  readonly withShareState?: boolean
  readonly withDeadLetterTopics?: boolean
  /** Accepts that ACLs hide groups from the caller, and reports each node where such groups read the topic, or may. */
  readonly hidden?: ReadersQuery & { readonly onFound: (readers: 'some' | 'unknown') => void }
  /**
   * Called with the id of each group whose offsets cannot be read, or with null if some coordinator could not list its
   * groups. The affected groups are omitted. Without this callback, both cases throw.
   */
  readonly onFailure?: (groupId: string | null, error: unknown, ofShareGroup?: boolean) => void
}

export const UNSTABLE_OFFSET = -1

/** The first OffsetFetch version that takes several groups in one request. */
const SEVERAL_SINCE = 8
/** The highest OffsetFetch version used, because later versions identify topics by id instead of by name. */
const VERSION_MAX = 9
const GROUPS_AT_ONCE = 100

/**
 * A node that is silent for this long is assumed to be down or partitioned, and other nodes will soon coordinate its
 * groups.
 */
const NODE_SILENT_MS_MAX = 5_000

/**
 * Returns the offsets of all groups, sorted by group id. Throws KafkaError or RequestError, which is transient while
 * groups move between nodes. With `requireStable`, an offset that an open transaction may change is `UNSTABLE_OFFSET`
 * (KIP-447).
 */
export async function fetchAllGroupOffsets(
  cluster: Cluster,
  options: OffsetsOptions = {},
): Promise<GroupCommittedOffsets[]> {
  const { nodes } = await cluster.refresh([])
  let failure: unknown
  const asked = nodes.map((node) =>
    unlessSilent(cluster, node, (connection) => committedAt(connection, node, options)).catch(
      (error: unknown) => void (failure = error),
    ),
  )
  const found = (await Promise.all(asked)).filter((result) => result !== undefined)
  const lists = found.map(({ list }) => list)
  // Without permission to describe the offsets topic, we cannot tell whether an unresponsive node coordinates groups,
  // so assume that it does.
  const isUnproven = found.length < nodes.length && lists.some(({ isHidden }) => isHidden)
  if (!coversAllCoordinatorPartitions(lists) || isUnproven || found.length === 0) {
    const missing = 'some groups have no coordinator'
    failure ??= new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, missing)
    if (options.onFailure === undefined) throw failure
    options.onFailure(null, failure)
  }
  const committed = found.flatMap((result) => result.committed)
  return committed.toSorted((a, b) => (a.group < b.group ? -1 : 1))
}

/**
 * Runs `ask`, or returns undefined if the node stops responding. There is no time limit while responses keep arriving.
 */
async function unlessSilent<T>(
  cluster: Cluster,
  node: NodeInfo,
  ask: (connection: BrokerConnection) => Promise<T>,
): Promise<T | undefined> {
  const { timers } = cluster.env
  const connection = await raceTimeout(timers, cluster.connectionTo(node), NODE_SILENT_MS_MAX)
  if (connection === undefined) return undefined
  const asked = ask(connection)
  for (;;) {
    const leftMs = NODE_SILENT_MS_MAX - connection.silentMs
    const found = await raceTimeout(timers, asked, Math.max(UNRESPONSIVE_NODE_TIMEOUT_MS / 10, leftMs))
    if (found !== undefined) return found
    // Keep waiting if another connection is receiving from the node, because on a slow network our response may be
    // behind a large fetch.
    if (connection.silentMs >= NODE_SILENT_MS_MAX && !cluster.isReceivingFrom(node)) return undefined
  }
}

async function committedAt(
  connection: BrokerConnection,
  node: NodeInfo,
  options: OffsetsOptions,
): Promise<{ readonly list: CoordinatorGroupListing; readonly committed: readonly GroupCommittedOffsets[] }> {
  const { hidden } = options
  if (hidden === undefined && !(await seesAllGroups(connection)))
    throw new ClientError('refused', 'some groups may be hidden: this user needs the Describe ACL on the cluster')
  const list = await listGroupsAtCoordinator(connection, node.id, hidden)
  const isUntold = hidden !== undefined && list.hiddenReaders === -1
  if (list.hiddenReaders === 1) hidden?.onFound('some')
  if (isUntold && !(await seesAllGroups(connection))) hidden.onFound('unknown')
  // Pipelined, so that the round trips do not add up.
  const asked: Promise<GroupCommittedOffsets[]>[] = []
  for (let i = 0; i < list.groups.length; i += GROUPS_AT_ONCE) {
    const some = list.groups.slice(i, i + GROUPS_AT_ONCE)
    const shared = some.filter(isShareGroup).map(({ groupId }) => groupId)
    const others = some.filter((group) => !isShareGroup(group)).map(({ groupId }) => groupId)
    if (shared.length > 0) asked.push(startOffsetsOf(connection, shared, options))
    if (others.length > 0) asked.push(committedBy(connection, others, options))
  }
  const committed = (await Promise.all(asked)).flat()
  // Describe on the cluster lists a group, but does not show its offsets.
  if (isUntold && committed.length < list.groups.length) hidden.onFound('unknown')
  return { list, committed }
}

const isShareGroup = ({ type }: ListedGroup): boolean => type === 'share'

/** Without Describe on the cluster, brokers silently omit the groups that the caller may not describe. */
async function seesAllGroups(connection: BrokerConnection): Promise<boolean> {
  const { clusterAuthorizedOperations: allowed } = await connection.request(describeCluster, () => ({
    includeClusterAuthorizedOperations: true,
  }))
  return (allowed & (1 << AclOperation.describe)) !== 0
}

/** Brokers before Kafka 3.0 take one group per request; those requests are pipelined. */
async function fetchOffsets(connection: BrokerConnection, groupIds: readonly string[], requireStable: boolean) {
  const wanted = groupIds.map((groupId) => ({ groupId, topics: null }))
  if ((connection.versionOf(offsetFetch) ?? 0) < SEVERAL_SINCE) {
    return Promise.all(
      wanted.map(async (group) => {
        const { topics, errorCode } = await connection.request(offsetFetch, () => ({ ...group, requireStable }))
        return { groupId: group.groupId, topics, errorCode }
      }),
    )
  }
  const options = { versionMax: VERSION_MAX }
  return [...(await connection.request(offsetFetch, () => ({ groups: wanted, requireStable }), options)).groups]
}

async function committedBy(
  connection: BrokerConnection,
  groupIds: readonly string[],
  options: OffsetsOptions,
): Promise<GroupCommittedOffsets[]> {
  const { requireStable = false } = options
  const isStrict = requireStable || options.onFailure !== undefined
  const groups = await fetchOffsets(connection, groupIds, requireStable)
  return readEach(groups, options, ({ groupId: group, topics, errorCode }) => {
    throwIfError(errorCode, `offsets of group ${group}`)
    for (const { name, partitions } of topics) {
      for (const position of partitions) {
        // Without `requireStable`, an offset is unstable only if it has yet to be moved back after its partition lost
        // records. Leaving it out would wrongly say that the group has no offset.
        if (isUnstable(position) ? !requireStable : isStrict && stillExists(position))
          throwIfError(position.errorCode, `offset of group ${group} in ${name}-${position.partitionIndex}`)
      }
    }
    return {
      group,
      isShareGroup: false,
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions
          .filter((partition) => partition.committedOffset >= 0 || (requireStable && isUnstable(partition)))
          .map((position) => ({
            partition: position.partitionIndex,
            offset: isUnstable(position) ? UNSTABLE_OFFSET : position.committedOffset,
            leaderEpoch: position.committedLeaderEpoch,
            metadata: position.metadata,
          })),
      })),
    }
  })
}

/** The connection is to the share groups' coordinator. */
export async function startOffsetsOf(
  connection: BrokerConnection,
  groupIds: readonly string[],
  options: OffsetsOptions,
): Promise<GroupCommittedOffsets[]> {
  const { groups } = await connection.request(describeShareGroupOffsets, () => ({
    groups: groupIds.map((groupId) => ({ groupId, topics: null })),
    withShareState: options.withShareState === true && connection.isChronik,
    // The failure history is a hash chain over the failed offsets, by which a reader notices a missing dead letter.
    withFailureHistory: options.withShareState === true && connection.isChronik,
  }))
  return readEach(groups, { ...options, ofShareGroup: true }, ({ groupId: group, topics, errorCode, errorMessage }) => {
    throwIfError(errorCode, `offsets of share group ${group}`, errorMessage)
    return {
      group,
      isShareGroup: true,
      topics: topics.map(({ topicName: name, partitions }) => ({
        name,
        ...(options.withDeadLetterTopics === true && partitions[0]?.deadLetterTopic
          ? { deadLetterTopic: partitions[0].deadLetterTopic }
          : {}),
        partitions: partitions.filter(stillExists).flatMap((position) => {
          const { partitionIndex: partition, startOffset: offset, leaderEpoch, shareState } = position
          const context = `offset of share group ${group} in ${name}-${partition}`
          throwIfError(position.errorCode, context, position.errorMessage)
          return offset < 0
            ? []
            : [{ partition, offset, leaderEpoch, metadata: null, ...(shareState.data.length > 0 && { shareState }) }]
        }),
      })),
    }
  })
}

/**
 * Applies `read` to each group that still exists. A KafkaError from `read` is passed to `onFailure` if that is set, and
 * thrown otherwise.
 */
function readEach<Group extends { readonly groupId: string; readonly errorCode: number }>(
  groups: readonly Group[],
  { onFailure, ofShareGroup }: OffsetsOptions & { readonly ofShareGroup?: boolean },
  read: (group: Group) => GroupCommittedOffsets,
): GroupCommittedOffsets[] {
  return groups.filter(stillExists).flatMap((group) => {
    try {
      return [read(group)]
    } catch (error) {
      if (onFailure === undefined || !(error instanceof KafkaError)) throw error
      onFailure(group.groupId, error, ofShareGroup)
      return []
    }
  })
}

const isUnstable = ({ errorCode }: { readonly errorCode: number }): boolean =>
  errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT

/** False if the group or topic was deleted between two requests. */
const stillExists = ({ errorCode }: { readonly errorCode: number }): boolean =>
  errorCode !== ErrorCode.GROUP_ID_NOT_FOUND &&
  errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION &&
  errorCode !== ErrorCode.UNKNOWN_TOPIC_ID
