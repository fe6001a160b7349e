// Handlers for scheduled delivery. A schedule with `repeat` is delivered periodically, and one with `deduplication`
// makes the broker drop further schedules with the same deduplication id for a while.

import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { parseDeliverAt, SCHEDULE_PAUSED_CONFIG, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import {
  cancelSchedule,
  directRecordOf,
  isImmediate,
  randomScheduleId,
  scheduleRecordOf,
} from '#clients/client/admin/schedule-records.ts'
import { noDeliveryWarning, scheduleWarnings } from '#clients/client/admin/schedule-warnings.ts'
import { ensureScheduleTopic, listSchedules } from '#clients/client/admin/schedules.ts'
import { Turns } from '#foundation/env/turns.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { ApiError } from '../../errors.ts'
import { requirePermission } from '../access.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import type { OperationInput } from '../operation.ts'
import type { scheduleOperations } from '../operations/schedules.ts'
import { authorizeWriteForOlderNodes } from '../older-nodes.ts'
import { RecordEncoder } from '../record-encoding.ts'
import { bytesJson, decodeRequestBytes, type RequestBytes } from '../record-json.ts'
import { mayDescribeTopic } from '../visible.ts'

type Operations = typeof scheduleOperations

const NOTHING = {
  topic: null,
  pending: 0,
  overdue: 0,
  retrying: 0,
  repeating: 0,
  schedules: [],
  next: null,
  warnings: [],
}

export const scheduleHandlers: Handlers<Operations> = {
  scheduleTopics: async (_input, { controller, timers }, may) => {
    const topics: { topic: string; target: string }[] = []
    for await (const { name, configs } of new Turns(timers).each(controller.image.topics.values())) {
      const target = scheduleTargetOf(configs)
      if (target !== '' && mayDescribeTopic(may, name) && mayDescribeTopic(may, target))
        topics.push({ topic: name, target })
    }
    return { topics: topics.toSorted((a, b) => (a.topic < b.topic ? -1 : 1)) }
  },

  schedules: async ({ params: { name }, query: { id, after, limit, only } }, context, may) => {
    const { topic, exists } = resolve(context, name)
    requirePermission(may, limit === 0 ? AclOperation.describe : AclOperation.read, AclResource.topic, topic)
    if (!exists) return NOTHING
    const [dueMs = 0, partition = 0, offset = 0] = after?.split(':').map(Number) ?? []
    const page = await listSchedules(context.kafka.cluster, topic, {
      limit,
      onlyRepeating: only === 'repeating',
      after: after === undefined ? undefined : { dueMs, partition, offset },
      id: id === undefined ? undefined : idOf(id),
    })
    const { pending, overdue, retrying, repeating, next } = page
    return {
      topic,
      pending,
      overdue,
      retrying,
      repeating,
      schedules: page.schedules.map(({ targetKey, ...schedule }) => ({
        ...schedule,
        id: bytesJson(schedule.id),
        key: bytesJson(targetKey),
      })),
      next: next === undefined ? null : `${next.dueMs}:${next.partition}:${next.offset}`,
      warnings: scheduleWarnings(page),
    }
  },

  schedule: async ({ params: { name }, body }, context, may, _visit, _meter, requester) => {
    const { topic, target, exists } = resolve(context, name)
    const { cluster, producer } = context.kafka
    requirePermission(may, AclOperation.write, AclResource.topic, topic)
    authorizeWriteForOlderNodes(context, may, exists ? topic : target)
    const dueMs = dueMsOf(body, cluster.env.clock.nowMs())
    const timing = { dueMs, repeat: body.repeat, deduplication: body.deduplication }
    const id = body.id === undefined ? randomScheduleId(cluster.env.random) : idOf(body.id)
    const encoder = new RecordEncoder(context, requester, target, body)
    const record = scheduleRecordOf({ topic, id }, timing, await encoder.encode(body))
    // An id of the caller's replaces a pending schedule, which only the schedule topic can do.
    const mayBeDirect = name === target && body.id === undefined && isImmediate(timing)
    if (mayBeDirect && (await describeJobIds(cluster, { topic: target, partition: 0 })) !== undefined) {
      const direct = directRecordOf(target, id, record)
      if (!(await producer.send(direct)).isDuplicate)
        context.traffic.ofCaller(requester).produced(target, { bytes: contentBytes(direct), records: 1 })
      return { topic: target, id: bytesJson(id) }
    }
    if (!exists) await ensureScheduleTopic(cluster, target)
    await producer.send(record)
    context.traffic.ofCaller(requester).produced(topic, { bytes: contentBytes(record), records: 1 })
    const image = context.controller.image.topics.get(topic)
    const isPaused = image !== undefined && context.controller.topicConfigs(image)[SCHEDULE_PAUSED_CONFIG]
    const warnings = isPaused ? [noDeliveryWarning(topic, 'paused')] : []
    return { topic, id: bytesJson(id), ...(dueMs !== undefined && { dueMs }), ...(warnings.length > 0 && { warnings }) }
  },

  cancelSchedule: async ({ params: { name }, body }, context, may) => {
    const { topic, exists } = resolve(context, name)
    requirePermission(may, AclOperation.write, AclResource.topic, topic)
    if (!exists && !(await existsAfterCatchUp(context, name))) return { result: 'not-pending' }
    authorizeWriteForOlderNodes(context, may, topic)
    const result = await cancelSchedule(context.kafka.cluster, context.kafka.producer, { topic, id: idOf(body.id) })
    return { result: may(AclOperation.read, AclResource.topic, topic) ? result : 'unknown' }
  },
}

/** Throws ApiError if `name` does not exist, or another topic has the name of its schedule topic. */
function resolve(context: ApiContext, name: string): { topic: string; target: string; exists: boolean } {
  requirePartitionsExist(context, name, [])
  const targetOf = (topic: string): string | undefined => {
    const configs = context.controller.image.topics.get(topic)?.configs
    return configs && scheduleTargetOf(configs)
  }
  const ownTarget = targetOf(name)
  if (ownTarget) return { topic: name, target: ownTarget, exists: true }
  const topic = scheduleTopicOf(name)
  const target = targetOf(topic)
  if (target !== undefined && target !== name)
    throw new ApiError('BAD_REQUEST', `${topic} is not a schedule topic of ${name}`)
  return { topic, target: name, exists: target !== undefined }
}

async function existsAfterCatchUp(context: ApiContext, name: string): Promise<boolean> {
  await catchUpMetadata(context)
  return resolve(context, name).exists
}

function idOf(content: NonNullable<RequestBytes>): Uint8Array {
  return decodeRequestBytes(content, { base64: false, field: 'id' })!
}

function dueMsOf(
  { id, delayMs, at, repeat, deduplication }: OperationInput<Operations['schedule']>['body'],
  nowMs: number,
): number | undefined {
  if (repeat !== undefined && (id === undefined || (repeat.everyMs === undefined) === (repeat.pattern === undefined))) {
    throw new ApiError('BAD_REQUEST', 'a repeating schedule needs an id, and either repeat.everyMs or repeat.pattern')
  }
  if ((delayMs ?? at) === undefined && (repeat ?? deduplication) !== undefined) return undefined
  if ((delayMs === undefined) === (at === undefined)) throw new ApiError('BAD_REQUEST', 'give either delayMs or at')
  if (delayMs !== undefined) return Math.ceil(nowMs) + delayMs
  const parsed = parseDeliverAt(String(at))
  if (parsed.ok) return parsed.timeMs
  throw new ApiError('BAD_REQUEST', `at: ${parsed.message}`)
}
