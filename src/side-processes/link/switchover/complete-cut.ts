// The first step of a cluster link's failover (decision 0109). The link stages each cut before it appends the batches,
// so the last cut may be only partly appended.
//
// This step claims the topics, which fences the link. It then appends the rest of the cut, and commits the cut's group
// offsets. That only continues the copy, so it may be interrupted anywhere, and a link may resume afterwards.

import { messageOfError } from '#foundation/base/error-text.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { clientPartitionKey, groupByLeader } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { findProducers } from '#clients/client/transactions/admin-transactions.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { LinkAction, writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import { BatchWriteBuilder, DamagedPiece } from '#side-processes/restore/batch-write-builder.ts'
import { commitCopiedOffsets, MOVED_GROUP_REASONS, OFFSETS_PER_REQUEST } from '../copy/offset-copier.ts'
import type { StagedPartition } from '../cut/staging-topic.ts'
import { mapConcurrently } from '../inspect/map-concurrently.ts'
import { alterLinks, describeLinks } from '../link-state.ts'
import { isExpectedLinkError, type LinkedTopic, LinkError } from '../link-types.ts'
import { type LogEnds, queryLogEnds } from './log-ends.ts'
import { MarkerReader } from './read-markers.ts'
import { listStagingTopics, readLatestCuts, type TopicCut } from './staged-cuts.ts'

/** A running link takes the topics back after this time, unless the failover has begun to make them writable. */
const LEASE_MS = 120_000
/** A link that uses cuts stores one at least this often while it copies records. */
const CURRENT_MS = 60_000
const WRITE_BYTES = 4 * 1024 * 1024
const GROUPS_AT_ONCE = 100

export const SKIP_CUT_ADVICE = '--transactions latest fails over without the cut, and may tear transactions'

export interface CompletedCuts {
  /** The topics whose cut could not be completed, with the reason. They must stay linked. */
  readonly unfinished: Map<string, string>
  readonly groups: Set<string>
  readonly skippedGroups: Map<string, string>
}

interface Claimed extends TopicCut {
  /** With the failover's generation. */
  readonly link: LinkedTopic
}

/**
 * The link must still be copying the topics in `linked`: none may have begun to become writable. Throws LinkError,
 * KafkaError, RequestError.
 */
export async function completeStagedCuts(destination: Cluster, linked: readonly LinkedTopic[]): Promise<CompletedCuts> {
  const outcome: CompletedCuts = { unfinished: new Map(), groups: new Set(), skippedGroups: new Map() }
  const stagings = linked.length === 0 ? [] : await listStagingTopics(destination, linked)
  if (stagings.length === 0) return outcome
  const links = await claim(destination, linked, outcome.unfinished)
  // Read the cuts only after the leaders have fenced the link, because it stages a cut before it appends any of it.
  const { ends, failures } = await queryLogEnds(destination, links)
  const latest = await readLatestCuts(stagings)
  const claimed = links.flatMap((link): Claimed[] => {
    const found = latest.get(link.topicId)
    return found === undefined ? [] : [{ ...found, link }]
  })
  for (const { link } of claimed)
    if (failures.has(link.name)) outcome.unfinished.set(link.name, failures.get(link.name)!)
  for (const [cut, topics] of Map.groupBy(claimed, (claim) => claim.cut)) {
    const reachable = topics.filter(({ link }) => !failures.has(link.name))
    const passed = await findPassedPartitions(destination, reachable, ends)
    if (passed === undefined) continue
    const { staging } = topics[0]!
    // Store the choice, so that a repeated failover does not take a cut that the fenced link stages meanwhile.
    const generations = new Map(topics.map(({ link }) => [link.topicId, link.generation]))
    const chosen = cut.topics.map((topic) => ({ ...topic, generation: generations.get(topic.topicId) ?? -1 }))
    await staging.choose({ ...cut, topics: chosen, leftOut: [...new Set([...cut.leftOut, ...passed])] })
    await appendRest(destination, reachable, ends, outcome)
    await commitOffsets(destination, reachable, ends, outcome)
  }
  return outcome
}

/** Returns the topics that are now claimed, with their new state. */
async function claim(
  destination: Cluster,
  linked: readonly LinkedTopic[],
  unfinished: Map<string, string>,
): Promise<LinkedTopic[]> {
  const action = LinkAction.claim
  const refusals = await alterLinks(
    destination,
    linked.map(({ name, topicId, generation }) => ({ action, name, topicId, generation, leaseMs: LEASE_MS })),
  )
  const after = new Map((await describeLinks(destination)).map((link) => [link.topicId, link]))
  return linked.flatMap(({ name, topicId, generation }) => {
    const [link, refusal] = [after.get(topicId), refusals.get(name)]
    if (refusal === undefined && link?.generation === generation + 1) return link
    const isRace = refusal === undefined || refusal.code === ErrorCode.FENCED_STATE_EPOCH
    unfinished.set(name, isRace ? 'another link or failover took it over at the same time' : refusal.message)
    return []
  })
}

/**
 * Returns the names of the cut's partitions in which a link has copied commit markers beyond the cut, or may have.
 * Returns undefined if the whole cut is out of date.
 */
async function findPassedPartitions(
  destination: Cluster,
  topics: readonly Claimed[],
  ends: LogEnds,
): Promise<Set<string> | undefined> {
  const all = partitionsOf(topics)
  // If the cut is old, the leaders may have expired the producers that committed after it. So all of its partitions are
  // scanned, not only those with known transactional producers.
  const isOld = topics.some(({ link, cut }) => link.caughtUpAtMs - cut.takenAtMs > CURRENT_MS)
  const producers = await findProducers(
    destination,
    all.map(({ place }) => place),
  )
  const transactional = new Set(
    producers
      .filter((producer) => producer.coordinatorEpoch >= 0 || producer.openSince !== null)
      .map(clientPartitionKey),
  )
  const reader = new MarkerReader(destination)
  const isPassed = async ({ place, staged }: (typeof all)[number]): Promise<boolean> => {
    const key = clientPartitionKey(place)
    const end = ends.get(key)!
    // The destination has lost records since the cut was staged.
    if (end < staged.from) return true
    if (!isOld && !transactional.has(key)) return false
    try {
      for await (const { outcome } of reader.read(place, staged.to, end)) if (outcome === 'committed') return true
      return false
    } catch (error) {
      const isTrimmed = error instanceof KafkaError && error.error === 'OFFSET_OUT_OF_RANGE'
      if (!isTrimmed && !(error instanceof LinkError)) throw error
      return true
    }
  }
  const verdicts = await mapConcurrently(all, isPassed)
  const passed = all.filter((_, i) => verdicts[i])
  const hasOthers = all.some(({ place }, i) => !verdicts[i] && transactional.has(clientPartitionKey(place)))
  // Commits beyond an old cut, or in all of its transactional partitions, show that a link went on without staging
  // cuts, as an older version does. The destination is then ahead of the whole cut (decision 0109).
  const isOutOfDate = passed.length > 0 && (isOld || !hasOthers)
  if (isOutOfDate) return undefined
  return new Set(passed.map(({ name }) => name))
}

const partitionsOf = (topics: readonly Claimed[]) =>
  topics.flatMap(({ link, staged }) =>
    staged.partitions.map((partition) => ({
      link,
      staged: partition,
      name: `${link.name}-${partition.index}`,
      place: { topic: link.name, partition: partition.index },
    })),
  )

/** Appends the staged batches that the partitions still lack, and advances `ends`. */
async function appendRest(
  destination: Cluster,
  topics: readonly Claimed[],
  ends: LogEnds,
  { unfinished }: CompletedCuts,
): Promise<void> {
  const behind = partitionsOf(topics).filter(({ place, staged }) => {
    const end = ends.get(clientPartitionKey(place))!
    return end >= staged.from && end < staged.to
  })
  if (behind.length === 0) return
  const batches = await topics[0]!.staging.batchesOf(topics[0]!.cut)
  await mapConcurrently(behind, async ({ link, staged, place }) => {
    const key = clientPartitionKey(place)
    const range = { piece: { to: staged.to, object: 'the staged cut' }, bytes: batches.get(staged)!, at: 0 }
    try {
      while (ends.get(key)! < staged.to && !unfinished.has(link.name)) {
        const write = new BatchWriteBuilder(ends.get(key)!, WRITE_BYTES)
        write.add(range)
        ends.set(key, await append(destination, link, staged, write))
      }
    } catch (error) {
      if (!isExpectedLinkError(error) && !(error instanceof DamagedPiece)) throw error
      unfinished.set(link.name, `partition ${staged.index}: ${error.message}`)
    }
  })
}

/** Returns the log end. */
function append(
  destination: Cluster,
  { name: topic, topicId, generation }: LinkedTopic,
  { index: partition, logStart }: StagedPartition,
  { from: at, parts: records }: BatchWriteBuilder,
): Promise<number> {
  return retryKafkaRequest(destination, { timeoutMs: destination.requestTimeoutMs }, async () => {
    const [node] = (await groupByLeader(destination, [{ topic, partition }])).keys()
    const connection = await destination.connectionTo(node!)
    const writes = [{ topicId, generation, partition, at, logStart, records }]
    const result = (await connection.request(writeLinkedApi, () => ({ writes }))).results[0]!
    if (result.errorCode !== ErrorCode.NONE) await destination.refresh([topic])
    throwIfError(result.errorCode, 'write of the cut', result.errorMessage)
    return result.end
  })
}

async function commitOffsets(
  destination: Cluster,
  topics: readonly Claimed[],
  ends: LogEnds,
  { unfinished, groups, skippedGroups }: CompletedCuts,
): Promise<void> {
  const all = topics
    .filter(({ link }) => !unfinished.has(link.name))
    .flatMap(({ link: { name: topic, topicId, generation }, staged }) =>
      staged.offsets.map((committed) => {
        const offset = Math.min(
          committed.offset,
          ends.get(clientPartitionKey({ topic, partition: committed.partition }))!,
        )
        return { ...committed, topic, topicId, generation, offset }
      }),
    )
  const commit = async ([groupId, offsets]: [string, typeof all]): Promise<void> => {
    const coordinator = new Coordinator(destination, groupId)
    const fail = (topic: string, reason: string) => unfinished.set(topic, `offsets of group ${groupId}: ${reason}`)
    try {
      for (let from = 0; from < offsets.length; from += OFFSETS_PER_REQUEST) {
        const some = offsets.slice(from, from + OFFSETS_PER_REQUEST)
        const request = { groupId, isShareGroup: false, offsets: some }
        const codes = await commitCopiedOffsets(coordinator, request, { timeoutMs: destination.requestTimeoutMs })
        for (const [i, code] of codes.entries()) {
          if (code === ErrorCode.NONE) groups.add(groupId)
          else if (MOVED_GROUP_REASONS.has(code)) skippedGroups.set(groupId, MOVED_GROUP_REASONS.get(code)!)
          else fail(some[i]!.topic, errorMessage(code))
        }
      }
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      for (const { topic } of offsets) fail(topic, messageOfError(error))
    }
  }
  await mapConcurrently([...Map.groupBy(all, ({ group }) => group)], commit, GROUPS_AT_ONCE)
}
