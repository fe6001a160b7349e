// Handlers that list and pause queues, and list and cancel jobs.

import { describeOrderBlock } from '#foundation/base/features/order-terms.ts'
import { deadLetterWarning, unfinishedCountsOf } from '#foundation/base/features/queue-states.ts'
import { queueTopicSettingsOf } from '#foundation/base/config/topic/queue-configs.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { cancelJob, setQueuePaused } from '#clients/client/admin/jobs.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { finishedJobsOf } from '#kafka/share/finished-jobs.ts'
import type { SharePartitionStats } from '#kafka/share/share-stats.ts'
import { requirePermission } from '../access.ts'
import type { Handlers } from '../context.ts'
import { sumIfAllKnown } from '../lag.ts'
import { fetchPartitionOffsetBounds, requirePartitionsExist } from '../leaders.ts'
import type { OperationResponse } from '../operation.ts'
import type { queueListOperations } from '../operations/queue-lists.ts'

type Operations = typeof queueListOperations
type ListedJob = OperationResponse<Operations['listJobs']>['jobs'][number]

export const queueListHandlers: Handlers<Operations> = {
  listQueues: async (_input, context, may) => {
    const { controller } = context
    const prefix = controller.brokerConfigs()['errors.deadletterqueue.topic.name.prefix']
    const topics = [...controller.image.topics.values()].filter(({ name }) =>
      may(AclOperation.describe, AclResource.topic, name),
    )
    // A schedule topic holds delayed jobs, and delivers them to its target when they are due.
    const scheduleTopics = new Map(topics.map(({ name, configs }) => [scheduleTargetOf(configs), name]))
    const found = topics.flatMap((image) => {
      const topic = image.name
      const settings = queueTopicSettingsOf(topic, controller.topicConfigs(image), prefix)
      return settings
        ? [{ ...settings, topic, partitions: image.partitions.map((_, partition) => ({ topic, partition })) }]
        : []
    })
    if (found.length === 0) return { queues: [], warnings: [] }
    const all = found.flatMap(({ partitions }) => partitions)
    const { share } = await context.queues()
    const [stats, bounds] = await Promise.all([share.describeQueues(), fetchPartitionOffsetBounds(context, all)])
    const sizeOf = (key: string): number | null => {
      const known = bounds.get(key)
      return known === undefined ? null : Math.max(0, known.end - known.logStart)
    }
    const visible = stats.partitions.filter(({ groupId }) => may(AclOperation.describe, AclResource.group, groupId))
    const byTopic = Map.groupBy(visible, ({ topic }) => topic)
    const queues = found.map(({ topic, isPaused, hasResults, deadLetterTopic, partitions }) => {
      const rows = (byTopic.get(topic) ?? []).toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1))
      const groups = [...Map.groupBy(rows, ({ groupId }) => groupId).values()]
      return {
        topic,
        paused: isPaused,
        results: hasResults,
        deadLetterTopic,
        scheduleTopic: scheduleTopics.get(topic) ?? null,
        records: sumIfAllKnown(partitions.map(clientPartitionKey).map(sizeOf)),
        groups: groups.map(groupJson),
        warnings: [...new Set(queueWarnings(rows))],
      }
    })
    const warnings =
      stats.errorCode === ErrorCode.NONE ? [] : [`The groups are missing: ${errorMessage(stats.errorCode)}`]
    return { queues: queues.sort((a, b) => (a.topic < b.topic ? -1 : 1)), warnings }
  },

  pauseQueue: async ({ params: { name } }, context) => {
    requirePartitionsExist(context, name, [])
    await setQueuePaused(context.kafka.cluster, name, true)
  },

  resumeQueue: async ({ params: { name } }, context) => {
    requirePartitionsExist(context, name, [])
    await setQueuePaused(context.kafka.cluster, name, false)
  },

  cancelJob: async ({ params: { id: groupId }, body: { includeActive, ...job } }, context, may) => {
    requirePermission(may, AclOperation.read, AclResource.topic, job.topic)
    requirePartitionsExist(context, job.topic, [job.partition])
    return { result: await cancelJob(context.kafka.cluster, { ...job, groupId, includesActive: includeActive }) }
  },

  listJobs: async ({ params: { id: groupId }, query: { topic, state, limit } }, context, may) => {
    requirePermission(may, AclOperation.describe, AclResource.topic, topic)
    requirePartitionsExist(context, topic, [])
    const { share } = await context.queues()
    const { errorCode, partitions } = await share.describe(groupId)
    throwIfError(errorCode, `share group ${groupId}`)
    const isActive = state === 'active'
    const response = { count: 0, jobs: [] as ListedJob[], warnings: [] as string[] }
    for (const row of partitions.filter((partition) => partition.topic === topic && partition.startOffset >= 0)) {
      const { topicId, partition } = row
      const [count, room] = [isActive ? row.inFlight : row.retrying, limit - response.jobs.length]
      const jobs =
        count > 0 && room > 0
          ? await share.queues.listJobs({ id: { groupId, topicId, partition }, isActive, limit: room })
          : []
      if (count < 0 || jobs === undefined)
        response.warnings.push(`The leader of partition ${partition} did not list its jobs.`)
      response.count += Math.max(0, count)
      // A local leader also returns each job's error, which needs Read on the topic.
      for (const { offset, deliveryCount, dueAtMs, memberId } of jobs ?? [])
        response.jobs.push({ partition, offset, deliveryCount, dueAtMs, memberId: memberId || null })
    }
    return response
  },
}

function groupJson(rows: readonly SharePartitionStats[]) {
  const sum = (of: (row: SharePartitionStats) => number): number => rows.reduce((total, row) => total + of(row), 0)
  const isKnown = rows.every(({ lag }) => lag >= 0)
  const counts = rows.map(({ lag, inFlight, retrying, awaitingDeadLetter }) =>
    unfinishedCountsOf({ lag, active: inFlight, retrying, failing: awaitingDeadLetter }),
  )
  return {
    groupId: rows[0]!.groupId,
    deadLetterTopic: rows[0]!.deadLetterTopic || null,
    waiting: isKnown ? counts.reduce((total, { waiting }) => total + waiting, 0) : null,
    active: isKnown ? sum((row) => row.inFlight) : null,
    retrying: isKnown ? sum((row) => row.retrying) : null,
    awaitingDeadLetter: sum((row) => row.awaitingDeadLetter),
    deadLettered: sum((row) => row.deadLettered),
  }
}

function* queueWarnings(rows: readonly SharePartitionStats[]): Iterable<string> {
  for (const { groupId, partition, deadLetterError, isFullOfRetries, isLimited, orderBlock } of rows) {
    if (orderBlock?.stopsPartition)
      yield `Group ${groupId} in partition ${partition}: ${describeOrderBlock(orderBlock)}.`
    if (deadLetterError !== null) yield deadLetterWarning(groupId, deadLetterError)
    if (isFullOfRetries) yield `Group ${groupId} gets no new jobs, because too many wait for a retry.`
    if (isLimited) yield `Jobs of group ${groupId} wait because of a rate or concurrency limit.`
  }
  for (const [partition, readers] of Map.groupBy(rows, (row) => row.partition)) {
    const { logStartOffset } = readers[0]!
    // Applies retention's own rule for which jobs may be deleted. It leaves out `eraStarts`, the offsets at which the
    // log resumed after a data loss.
    const finished = finishedJobsOf(
      readers.map((row) => ({ ...row, totals: row })),
      partition,
      { logStartOffset, eraStarts: [] },
    )
    if (logStartOffset < 0) yield `The leader of partition ${partition} did not respond.`
    else if (finished.needsOperator) yield `Retention has stopped in partition ${partition}: ${finished.reason}.`
  }
}
