// Topic handlers. Reads combine local metadata with data from partition leaders; changes go through the Kafka protocol.

import { addedPartitionsRisks } from '#clients/client/admin/added-partitions.ts'
import { topicConfigTextsIn } from '#foundation/base/config/resolve.ts'
import { cleanupPoliciesOf } from '#foundation/base/config/topic/topic-policy.ts'
import { type Companion, companionContents } from '#foundation/base/features/companion-topics.ts'
import { hasKeyIndex } from '#foundation/base/config/topic/key-index-configs.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { isLinked, linkedTopicReadOnlyMessage } from '#foundation/base/features/topic-link.ts'
import { twoReplicasWarnings } from '#foundation/base/two-replicas.ts'
import {
  cutTransactionProblem,
  tableGapProblem,
  topicDeletionHarms,
  type TrimmedRange,
  unfinishedJobsHarm,
} from '#clients/client/admin/deletion-harms.ts'
import { createTopic, deleteRecordsBefore, deleteTopic, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { internalTopicSpec } from '#kafka/controller/internal-topics.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import { Turns } from '#foundation/env/turns.ts'
import {
  isOffline,
  isUnderReplicated,
  type PartitionView,
  type TieredPartitionView,
  votingReplicas,
} from '../../cluster-admin.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { takesPlainJson } from '../record-encoding.ts'
import { subjectWarningsOfChange } from '../subject-warnings.ts'
import { ApiError } from '../../errors.ts'
import { ElectionGrace } from '../../survival/election-grace.ts'
import { requireCreateOnTopic } from '../access.ts'
import { refuseHarms } from '../consent.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import {
  allPartitions,
  type ByPartition,
  fetchPartitionSizes,
  requirePartitionsExist,
  type PartitionOffsetBounds,
  fetchPartitionOffsetBounds,
  fetchLocalStartOffsets,
  noLeaderError,
  retryUntilAllLeadersRespond,
} from '../leaders.ts'
import type { OperationResponse, IsAuthorized } from '../operation.ts'
import { pageOfNames } from '../pages.ts'
import type { topicOperations } from '../operations/topics.ts'
import { poll } from '#foundation/env/retry.ts'
import { mayDescribeTopic, maySeeTopology } from '../visible.ts'

type TopicDetail = OperationResponse<(typeof topicOperations)['topic']>
type PartitionDetail = TopicDetail['partitionsDetail'][number]
type TopicRow = OperationResponse<(typeof topicOperations)['topics']>['topics'][number]

export const topicHandlers: Handlers<typeof topicOperations> = {
  topics: async ({ query }, context, may) => {
    const { admin, timers } = context
    const all = query.internal ? admin.topics() : userTopics(admin.topics())
    const names = describableTopics(all, may)
    // Spreads the work over several turns of the event loop.
    const turns = new Turns(timers)
    const { items, next, total } = await pageOfNames(turns, names, query)
    const told = await queryLeaders(context, items)
    const grace = new ElectionGrace(admin, timers)
    const rows: TopicRow[] = []
    for (const name of items) {
      const described = await describe(context, name, { turns, grace, told })
      if (described !== undefined) rows.push(described.row)
    }
    return { topics: rows, next, total }
  },

  createTopic: async ({ body }, context, may, _visit, meter) => {
    const { name, partitions, replicationFactor, configs } = body
    requireCreateOnTopic(may, name)
    if (internalTopicSpec(name) !== undefined) {
      const message = `${name} is an internal topic; the cluster creates it with the right configs when it is needed`
      throw new ApiError('INVALID_TOPIC_EXCEPTION', message)
    }
    // `meter.mutates` charges the caller's quota for partition mutations. A second call corrects the total.
    meter.mutates(partitions ?? 1)
    await createTopic(context.kafka.cluster, {
      name,
      ...(partitions === undefined ? {} : { partitions }),
      ...(replicationFactor === undefined ? {} : { replicationFactor }),
      ...(configs === undefined ? {} : { configs }),
    })
    await waitForLeaders(context, name)
    meter.mutates(partitions ?? context.admin.partitionCount(name))
    const detail = await detailOf(context, name, may)
    const ofSubject = await subjectWarningsOfChange(context, may, name, configs ?? {})
    return ofSubject.length === 0 ? detail : { ...detail, warnings: [...(detail.warnings ?? []), ...ofSubject] }
  },

  topic: ({ params: { name } }, context, may) => detailOf(context, name, may),

  deleteTopic: async ({ params: { name }, query }, context, may, _visit, meter) => {
    const { admin, kafka, controller } = context
    meter.mutates(admin.partitionCount(name))
    if (!controller.image.topics.has(name)) await catchUpMetadata(context)
    const family = companionsIn(context)
    if (query.consent !== true && family.has(name) && family.protectionOf(name) === undefined) {
      const ranges = family.isQueue(name) ? await rangesOf(context, allPartitions(context, name)) : undefined
      const harms = await topicDeletionHarms(kafka.readOnly, [name], family, {
        topic: (topic) => mayDescribeTopic(may, topic),
        group: (group) => maySeeTopology(may, group),
      })
      refuseHarms(ranges && (await unfinishedJobsHarm(kafka.readOnly, name, ranges)), ...harms)
    }
    const gap = family.protectionOf(name) === undefined ? await tableGapProblem(kafka.readOnly, name) : undefined
    if (gap !== undefined) throw new ApiError('POLICY_VIOLATION', gap)
    await deleteTopic(kafka.cluster, name)
  },

  addPartitions: async ({ params: { name }, body: { total, consent } }, context, may, _visit, meter) => {
    const { admin, controller, kafka } = context
    if (!controller.image.topics.has(name)) await catchUpMetadata(context)
    const added = Math.max(0, total - admin.partitionCount(name))
    meter.mutates(added)
    const topic = controller.image.topics.get(name)
    if (topic !== undefined && added > 0 && consent !== true) {
      const configs = topicConfigTextsIn(controller.topicConfigLayers(topic))
      const risks = await addedPartitionsRisks(kafka.readOnly, [{ name, configs }], (group) =>
        maySeeTopology(may, group),
      )
      refuseHarms(...risks)
    }
    await increasePartitionCount(kafka.cluster, name, total)
    await waitForLeaders(context, name)
    return detailOf(context, name, may)
  },

  emptyTopic: async ({ params: { name }, query }, context) => {
    const ranges = await rangesOf(context, allPartitions(context, name))
    await checkTrim(context, name, ranges, query.consent)
    for (let at = 0; at < ranges.length; at += EMPTIED_AT_ONCE) {
      const some = ranges.slice(at, at + EMPTIED_AT_ONCE)
      await deleteRecordsBefore(context.kafka.cluster, some).catch(withCause(context, name))
    }
  },

  deleteRecords: async ({ params: { name }, body: { partition, before, consent } }, context) => {
    requirePartitionsExist(context, name, [partition])
    const whole = (await rangesOf(context, [{ topic: name, partition }]))[0]!
    if (before > whole.offset) {
      throw new ApiError('OFFSET_OUT_OF_RANGE', `partition ${partition} ends at offset ${whole.offset}`, {
        status: 400,
      })
    }
    const range = { ...whole, offset: before }
    await checkTrim(context, name, [range], consent)
    const [done] = await deleteRecordsBefore(context.kafka.cluster, [range]).catch(withCause(context, name))
    if (done === undefined) throw new Error('the response lacks the requested partition')
    return { partition, logStart: done.logStart, deleted: Math.max(0, done.logStart - whole.from) }
  },
}

const companionsIn = ({ controller }: ApiContext) =>
  companionTopicsIn(controller.image, controller.brokerConfigs()[DEAD_LETTER_PREFIX_CONFIG])

/** Each partition from its start to its end. Throws ApiError. */
async function rangesOf(context: ApiContext, partitions: readonly TopicPartition[]): Promise<TrimmedRange[]> {
  const [bounds] = await retryUntilAllLeadersRespond(context, partitions.length, async () => [
    await fetchPartitionOffsetBounds(context, partitions),
  ])
  return partitions.map((at) => {
    const log = bounds?.get(clientPartitionKey(at))
    if (log === undefined) throw noLeaderError(at)
    return { ...at, from: log.logStart, offset: log.end }
  })
}

/** Throws ApiError. A protected topic passes, so that the broker refuses it. */
async function checkTrim(
  context: ApiContext,
  name: string,
  ranges: readonly TrimmedRange[],
  consent: boolean | undefined,
): Promise<void> {
  if (companionsIn(context).protectionOf(name) !== undefined) return
  const filled = ranges.filter(({ from, offset }) => offset > from)
  const { readOnly } = context.kafka
  const problem = (await cutTransactionProblem(readOnly, filled)) ?? (await tableGapProblem(readOnly, name, filled))
  if (problem !== undefined) throw new ApiError('POLICY_VIOLATION', problem)
  if (consent !== true) refuseHarms(await unfinishedJobsHarm(readOnly, name, filled))
}

/** A DeleteRecords response has no message, so the cause of a refusal comes from this node's metadata. */
const withCause =
  ({ controller }: ApiContext, name: string) =>
  (error: unknown): never => {
    const { image } = controller
    const topic = image.topics.get(name)
    if (!(error instanceof KafkaError) || error.error !== 'POLICY_VIOLATION' || topic === undefined) throw error
    const policies = cleanupPoliciesOf(topicConfigTextsIn(controller.topicConfigLayers(topic)))
    const compacted = `topic ${name} is compacted: first add delete to its cleanup.policy`
    // A topic is protected by `chronik.deletion.protection`, either its own or that of a topic whose data it holds.
    const cause = isLinked(image.links.get(topic.id))
      ? linkedTopicReadOnlyMessage(name)
      : (companionTopicsIn(image).protectionOf(name) ?? (policies.join() === 'compact' ? compacted : undefined))
    throw cause === undefined ? error : new ApiError('POLICY_VIOLATION', cause)
  }

const EMPTIED_AT_ONCE = 200
const LEADER_WAIT_MS_MAX = 2_000
const POLL_INTERVAL_MS = 20

/** Waits briefly until new partitions have leaders, so that their creator does not see them as offline. */
async function waitForLeaders({ admin, kafka }: ApiContext, name: string): Promise<void> {
  const { env } = kafka.cluster
  const turns = new Turns(env.timers)
  /** The number of consecutive partitions, from partition 0, that had a leader when checked. */
  let led = 0
  await poll(env, { delay: POLL_INTERVAL_MS, timeoutMs: LEADER_WAIT_MS_MAX }, async () => {
    for await (const { leader } of turns.each(admin.eachPartition(name, led))) {
      if (leader === null) break
      led++
    }
    return led > 0 && led >= admin.partitionCount(name)
  })
}

function* userTopics(names: Iterable<string>): Iterable<string> {
  for (const name of names) if (internalTopicSpec(name) === undefined) yield name
}

function* describableTopics(topics: Iterable<string>, may: IsAuthorized): Iterable<string> {
  for (const name of topics) {
    if (may(AclOperation.describe, AclResource.topic, name)) yield name
  }
}

interface LeaderReports {
  readonly extents: ByPartition<PartitionOffsetBounds>
  readonly bytes: ByPartition<number>
  /** Only for partitions with data in tiered storage. For the others, the local start is the log start offset. */
  readonly localStarts: ByPartition<number>
}

async function queryLeaders(context: ApiContext, topics: readonly string[]): Promise<LeaderReports> {
  const there = topics.filter((topic) => context.admin.partitionCount(topic) > 0)
  const partitions = there.flatMap((topic) => allPartitions(context, topic))
  const tiered = partitions.filter(({ topic, partition }) => context.admin.tierOf(topic, partition))
  const [extents, bytes, localStarts] = await Promise.all([
    fetchPartitionOffsetBounds(context, partitions),
    fetchPartitionSizes(context, partitions),
    fetchLocalStartOffsets(context, tiered),
  ])
  return { extents, bytes, localStarts }
}

async function detailOf(context: ApiContext, name: string, may: IsAuthorized): Promise<TopicDetail> {
  const { admin, timers } = context
  const pass = { turns: new Turns(timers), grace: new ElectionGrace(admin, timers) }
  const described = await describe(context, name, { ...pass, told: await queryLeaders(context, [name]) })
  const topic = admin.topic(name)
  if (described === undefined || topic === undefined) {
    throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${name}`)
  }
  const configs = may(AclOperation.describeConfigs, AclResource.topic, name) ? topic.configs : {}
  const { row, partitions } = described
  const isThere = topic.tiered || partitions.some(({ tier }) => tier !== null)
  const tier = isThere ? tierTotals(partitions) : null
  const index = hasKeyIndex(context.controller.image.topics.get(name)?.configs) && { hasKeyIndex: true as const }
  const plain = takesPlainJson(context, name) && { takesPlainJson: true as const }
  return { ...row, configs, ...index, ...plain, ...relativesOf(context, name, may), tier, partitionsDetail: partitions }
}

/**
 * Returns the related topics, such as the topic's dead-letter topic. It names only those that the caller may describe.
 * A companion is exclusive if it has only one owner.
 */
function relativesOf(
  context: ApiContext,
  name: string,
  may: IsAuthorized,
): Pick<TopicDetail, 'companions' | 'belongsTo' | 'protection'> {
  const all = companionsIn(context)
  const isVisible = (topic: string): boolean => may(AclOperation.describe, AclResource.topic, topic)
  const shown = (relations: readonly Companion[]) =>
    relations
      .filter(({ topic, owner }) => all.has(owner) && isVisible(topic) && isVisible(owner))
      .map((companion) => ({ ...companion, contents: companionContents(companion) }))
  const exclusive = new Set(all.exclusiveCompanionsOf(name).map(({ topic }) => topic))
  const companions = shown(all.companionsOf(name)).map((companion) => ({
    ...companion,
    shared: !exclusive.has(companion.topic),
  }))
  const owners = all.ownersOf(name)
  const belongsTo = shown(owners.filter(({ topic }) => topic === name))
  const reason = may(AclOperation.describeConfigs, AclResource.topic, name) ? all.protectionOf(name) : undefined
  const protection =
    reason && (owners.every(({ owner }) => !all.has(owner) || isVisible(owner)) ? reason : `topic ${name} is protected`)
  return {
    ...(companions.length > 0 && { companions }),
    ...(belongsTo.length > 0 && { belongsTo }),
    ...(protection !== undefined && { protection }),
  }
}

function tierTotals(partitions: readonly PartitionDetail[]): TopicDetail['tier'] {
  const totals = { records: 0, bytes: 0, segments: 0 }
  let untiered: number | null = 0
  for (const { tier, logStart, highWatermark } of partitions) {
    totals.records += tier === null ? 0 : tier.end - tier.start
    totals.bytes += tier?.bytes ?? 0
    totals.segments += tier?.segments ?? 0
    untiered =
      untiered === null || logStart === null || highWatermark === null
        ? null
        : untiered + Math.max(0, highWatermark - Math.max(logStart, tier?.end ?? 0))
  }
  return { ...totals, untiered }
}

interface Described {
  readonly row: TopicRow
  readonly partitions: readonly PartitionDetail[]
}

/** Returns undefined if the topic has been deleted in the meantime. */
async function describe(
  { admin }: ApiContext,
  name: string,
  { turns, grace, told }: { readonly turns: Turns; readonly grace: ElectionGrace; readonly told: LeaderReports },
): Promise<Described | undefined> {
  const views: PartitionView[] = []
  for await (const view of turns.each(admin.eachPartition(name))) {
    if (!grace.defer(name, view)) views[view.partition] = view
  }
  for await (const { view } of grace.settled()) views[view.partition] = view
  const topic = admin.topic(name)
  if (topic === undefined) return undefined
  const partitions: PartitionDetail[] = []
  const counts = { underReplicated: 0, offline: 0 }
  let bytes: number | null = 0
  let records: number | null = 0
  let hasTwoVoters = false
  let tieredBytes = 0
  // The list has holes if the topic was replaced by a smaller one meanwhile.
  for await (const view of turns.each(views.filter(Boolean))) {
    const partition = detailed(name, view, { told, tier: admin.tierOf(name, view.partition) })
    tieredBytes += partition.tier?.bytes ?? 0
    partitions.push(partition)
    if (isUnderReplicated(view)) counts.underReplicated++
    hasTwoVoters ||= votingReplicas(view).length === 2
    if (isOffline(view)) counts.offline++
    // The total is null if any partition's value is unknown, because a partial sum would look like data loss.
    bytes = bytes === null || partition.bytes === null ? null : bytes + partition.bytes
    const { logStart, highWatermark } = partition
    records =
      records === null || logStart === null || highWatermark === null ? null : records + highWatermark - logStart
  }
  const row = {
    name,
    id: topic.id,
    internal: topic.internal,
    partitions: partitions.length,
    replicationFactor: (partitions[0]?.reassignment?.target ?? partitions[0]?.replicas)?.length ?? 0,
    bytes,
    records,
    tieredBytes,
    ...counts,
    cleanupPolicy: topic.cleanupPolicy.join(','),
    ...(hasTwoVoters && { warnings: twoReplicasWarnings([name]) }),
  }
  return { row, partitions }
}

function detailed(
  topic: string,
  view: PartitionView,
  { told, tier = null }: { readonly told: LeaderReports; readonly tier: TieredPartitionView | null | undefined },
): PartitionDetail {
  const key = clientPartitionKey({ topic, partition: view.partition })
  const extent = told.extents.get(key)
  return {
    ...view,
    logStart: extent?.logStart ?? null,
    highWatermark: extent?.end ?? view.highWatermark,
    bytes: told.bytes.get(key) ?? null,
    localStart: (tier === null ? extent?.logStart : told.localStarts.get(key)) ?? null,
    tier,
  }
}
