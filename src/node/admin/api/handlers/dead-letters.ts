// Handlers that count a group's dead letters and redrive them. A compacted progress topic (`redriveTopicOf`) records
// which dead letters were sent. A queue has a dead-letter topic of its own.

import { isOrderedByKey } from '#foundation/base/config/topic/ordering-configs.ts'
import { redriveOrderWarning } from '#foundation/base/features/order-terms.ts'
import { JOB_EXCERPT_BYTES } from '#foundation/base/features/queue-states.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { deadLetterTopicsFor } from '#clients/client/redrive/dead-letter-topics.ts'
import type { RecordContent } from '#clients/client/redrive/dead-letter.ts'
import type { DeadLetter } from '#clients/client/redrive/dead-letter-scan.ts'
import { countPendingDeadLetters } from '#clients/client/redrive/pending-dead-letters.ts'
import { Redrive } from '#clients/client/redrive/redrive.ts'
import { excerptOf } from '#clients/queue/status/status-job.ts'
import { findGroup } from '#clients/client/admin/groups.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import { requirePermission } from '../access.ts'
import type { ApiContext, Handlers } from '../context.ts'
import { parseCondition } from '../field-condition.ts'
import { FieldFilter } from '../field-filter.ts'
import { requirePartitionsExist } from '../leaders.ts'
import { authorizeRedriveForOlderNodes, authorizeWriteForOlderNodes } from '../older-nodes.ts'
import type { IsAuthorized, OperationInput, OperationResponse } from '../operation.ts'
import {
  DEAD_LETTER_COUNT_MS_MAX,
  DEAD_LETTERS_SHOWN_MAX,
  type deadLetterOperations,
  REDRIVE_MS_MAX,
} from '../operations/dead-letters.ts'
import type { QuotaMeter } from '../quota-meter.ts'
import { bytesJson } from '../record-json.ts'
import { offsetsText, parseOffsets } from '../record-pages.ts'
import type { CallerTraffic } from '../../traffic/cluster-traffic.ts'

type Operations = typeof deadLetterOperations
type RedriveBody = OperationInput<Operations['redrive']>['body']
type RedriveResponse = OperationResponse<Operations['redrive']>
type DeadLetterJson = OperationResponse<Operations['deadLetters']>['letters'][number]

const TOPIC_CONFIG = 'errors.deadletterqueue.topic.name'

export const deadLetterHandlers: Handlers<Operations> = {
  deadLetters: async ({ params: { id: groupId }, query }, context, may, _visit, meter, requester) => {
    const topic = query.from ?? (await deadLetterTopicOf(context, may, groupId))
    if (topic !== '') requireReadOfDeadLetters(context, may, topic)
    if (query.from === undefined && context.admin.partitionCount(topic) === 0) {
      return { topic: null, count: 0, isComplete: true, letters: [] }
    }
    const letters: DeadLetterJson[] = []
    const traffic = context.traffic.ofCaller(requester)
    const onLetter = (partition: number, letter: DeadLetter): void => {
      traffic.fetched(topic, { bytes: 0, records: 1 })
      if (letters.length < DEAD_LETTERS_SHOWN_MAX) letters.push(deadLetterJson(partition, letter, letter.origin?.copy))
    }
    const pending = await context.scans.within(() => {
      const onRead = readLimit(context, { meter, traffic, topic }, DEAD_LETTER_COUNT_MS_MAX)
      return countPendingDeadLetters(context.kafka.cluster, { groupId, topic }, { onRead, onLetter })
    })
    return { topic, ...pending, letters }
  },

  redrive: async ({ params: { id: groupId }, body }, context, may, visit, meter, requester) => {
    const { to, allGroups, execute, until } = body
    const from = body.from ?? (await deadLetterTopicOf(context, may, groupId))
    authorizeRedrive(context, may, { ...body, from })
    const filters = filtersOf(body)
    const [sent, failed] = [[] as RedriveResponse['letters'][number][], [] as RedriveResponse['letters'][number][]]
    const targets = new Set<string>()
    const traffic = context.traffic.ofCaller(requester)
    // Aborted when the caller disconnects, or its login ends.
    const exchange = visit.watchExchange()
    const redrive = await context.scans.within(async () => {
      const mayRead = readLimit(context, { meter, traffic, topic: from }, REDRIVE_MS_MAX)
      let mayProduce = true
      const run = new Redrive(context.kafka.cluster, {
        groupId,
        deadLetterTopic: from,
        to,
        allGroups,
        execute,
        until: until === undefined ? undefined : parseOffsets(until),
        only: body.topic === undefined ? undefined : { topic: body.topic, jobs: body.jobs },
        // Test every condition, so that each has complete counts.
        matches: (content) => filters.map((filter) => filter.matches(content)).every(Boolean),
        denial: (topic, access) => denialOf(context, may, topic, access),
        onRead: (bytes) => mayRead(bytes) && mayProduce && exchange?.aborted !== true,
        onResult: ({ partition, letter, outcome, message, record }) => {
          traffic.fetched(from, { bytes: 0, records: 1 })
          if (execute && record !== undefined) {
            const bytes = contentBytes(record)
            mayProduce = meter.produced(bytes)
            if (outcome !== 'failed') traffic.produced(record.topic, { bytes, records: 1 })
          }
          if (outcome !== 'failed' && record !== undefined) targets.add(record.topic)
          const list = outcome === 'failed' ? failed : sent
          if (list.length === DEAD_LETTERS_SHOWN_MAX) return
          list.push({ ...deadLetterJson(partition, letter, record ?? letter.origin?.copy), outcome, message })
        },
      })
      await run.run()
      return run
    })
    const ordered = [...targets].filter((topic) =>
      isOrderedByKey(context.controller.image.topics.get(topic)?.configs ?? new Map()),
    )
    return {
      from,
      until: offsetsText(new Map(redrive.ranges.map(({ partition, end }) => [partition, end]))),
      ...redrive.summary,
      letters: [...sent, ...failed],
      warnings: [
        ...filterWarnings(filters),
        ...(targets.size > 0 && to === undefined ? await deliveryWarnings(context, groupId, targets) : []),
        ...(ordered.length > 0 ? [`Note that ${redriveOrderWarning(ordered)}.`] : []),
      ],
    }
  },
}

/** The group's own dead-letter topic, or else that of its queue. Empty if it has none. */
async function deadLetterTopicOf(
  { controller, kafka, admin }: ApiContext,
  may: IsAuthorized,
  groupId: string,
): Promise<string> {
  const all = await deadLetterTopicsFor(
    kafka.readOnly,
    groupId,
    controller.image.groupConfigs.get(groupId) ?? new Map(),
  )
  const existing = all.filter((topic) => admin.partitionCount(topic) > 0)
  if (existing.length <= 1) return existing[0] ?? all[0] ?? ''
  const shown = existing.filter((topic) => may(AclOperation.read, AclResource.topic, topic))
  throw new ApiError(
    'BAD_REQUEST',
    `the group's queues have several dead-letter topics; give one as "from": ${shown.join(', ')}`,
  )
}

export function requireReadOfDeadLetters(context: ApiContext, may: IsAuthorized, topic: string, execute = false): void {
  requirePermission(may, AclOperation.read, AclResource.topic, topic)
  authorizeRedriveForOlderNodes(context, may, topic, execute)
}

function authorizeRedrive(
  context: ApiContext,
  may: IsAuthorized,
  { from, to, execute, topic, jobs }: RedriveBody & { from: string },
): void {
  if (from === '') throw new ApiError('BAD_REQUEST', `the group has no ${TOPIC_CONFIG}; give "from"`)
  if (jobs !== undefined && topic === undefined) throw new ApiError('BAD_REQUEST', '"jobs" needs "topic"')
  if (to === from) throw new ApiError('BAD_REQUEST', '"to" names the dead-letter topic itself')
  requireReadOfDeadLetters(context, may, from, execute)
  requirePartitionsExist(context, from, [])
  if (to !== undefined) requireWrite(context, may, to)
}

function requireWrite(context: ApiContext, may: IsAuthorized, topic: string): void {
  requirePermission(may, AclOperation.write, AclResource.topic, topic)
  authorizeWriteForOlderNodes(context, may, topic)
}

/** A dead letter's headers may name any topic. A preview writes nothing, so no broker would deny it. */
function denialOf(context: ApiContext, may: IsAuthorized, topic: string, access: 'read' | 'write'): string | undefined {
  return denialBy(() => {
    if (access === 'read') requirePermission(may, AclOperation.read, AclResource.topic, topic)
    else requireWrite(context, may, topic)
  })
}

/** The message of the ApiError that `authorize` throws, if any. */
export function denialBy(authorize: () => void): string | undefined {
  try {
    authorize()
    return undefined
  } catch (error) {
    if (error instanceof ApiError) return error.message
    throw error
  }
}

/** Returns a function that charges what was read, and says whether there is time and quota for more. */
export function readLimit(
  { kafka }: ApiContext,
  { meter, traffic, topic }: { readonly meter: QuotaMeter; readonly traffic: CallerTraffic; readonly topic: string },
  timeoutMs: number,
): (bytes: number) => boolean {
  meter.beginFetch()
  const deadline = new Deadline(kafka.cluster.env.clock, timeoutMs)
  return (bytes) => {
    traffic.fetched(topic, { bytes, records: 0 })
    return meter.fetched(bytes) && !deadline.isExpired
  }
}

function filtersOf({ where = [], whereKey = [] }: RedriveBody): FieldFilter[] {
  return [
    ...where.map((text) => new FieldFilter(parseCondition(text, 'where'), 'value')),
    ...whereKey.map((text) => new FieldFilter(parseCondition(text, 'whereKey'), 'key')),
  ]
}

function filterWarnings(filters: readonly FieldFilter[]): string[] {
  return filters.flatMap(({ counts: { binary, encoded, notJson, notComparable }, similarPath }) => {
    const untested = binary + encoded + notJson + notComparable
    const hint = encoded > 0 ? '; "chronik group redrive --decode" tests records that have a schema' : ''
    return [
      ...(untested > 0 ? [`A condition could not test ${untested} of the records, which stay${hint}.`] : []),
      ...(similarPath === undefined ? [] : [`No record has the field of a condition. Did you mean ${similarPath}?`]),
    ]
  })
}

async function deliveryWarnings(
  { kafka, controller }: ApiContext,
  groupId: string,
  targets: ReadonlySet<string>,
): Promise<string[]> {
  const { topics, groupConfigs } = controller.image
  const isQueue = (name: string): boolean =>
    topics.has(name) && controller.topicConfigs(topics.get(name)!)[QUEUE_CONFIG]
  const followsQueues = groupConfigs.get(groupId)?.has('share.isolation.level') !== true && [...targets].every(isQueue)
  const seesAborted =
    !followsQueues &&
    controller.groupConfigs(groupId)['share.isolation.level'] === 'read_uncommitted' &&
    (await findGroup(kafka.readOnly, groupId))?.type === 'share'
  const twice =
    'If a transaction of the redrive is aborted, this group may get its records twice. ' +
    'Set share.isolation.level to read_committed to prevent that.'
  return seesAborted ? [twice] : []
}

function deadLetterJson(
  partition: number,
  { offset, timestampMs, origin }: DeadLetter,
  content: Pick<RecordContent, 'key' | 'value'> | undefined,
): DeadLetterJson {
  return {
    partition,
    offset,
    timestampMs,
    original: origin === undefined ? null : { topic: origin.topic, partition: origin.partition, offset: origin.offset },
    reason: origin?.reason?.slice(0, JOB_EXCERPT_BYTES).toWellFormed() ?? null,
    deliveryCount: origin?.deliveryCount ?? null,
    key: bytesJson(excerptOf(content?.key ?? null)),
    value: bytesJson(excerptOf(content?.value ?? null)),
  }
}
