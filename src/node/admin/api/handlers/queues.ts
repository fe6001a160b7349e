// Handlers with which HTTP callers receive records from a share group and acknowledge them. The caller names each
// record by its receipt, a token for the lock that it got with the record.

import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { shareGroupIdProblem } from '#foundation/protocol/share-state-port.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { fitsAcknowledgement, type JobEventWriter } from '#clients/queue/outcomes/event-writer.ts'
import { truncateJobError } from '#kafka/share/delivery/acknowledgements.ts'
import { ApiError, type ApiErrorCode } from '../../errors.ts'
import type { AcknowledgedReceipt, AcknowledgeResult } from '../../queues/acknowledge.ts'
import { ACKNOWLEDGED_RECEIPTS_MAX } from '../../queues/limits.ts'
import { decodeReceipt } from '../../queues/receipt.ts'
import { prepareReceivingGroup } from '../../queues/receiving-group.ts'
import { requireLogin, requirePermission } from '../access.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import type { OperationInput } from '../operation.ts'
import type { queueOperations } from '../operations/queues.ts'
import { asApiErrors, jobEventWriterOf, jobValueArgument } from './job-outcomes.ts'

type Operations = typeof queueOperations

const TYPES = {
  accept: AcknowledgeType.ACCEPT,
  release: AcknowledgeType.RELEASE,
  reject: AcknowledgeType.REJECT,
  renew: AcknowledgeType.RENEW,
  // Releases a record that was not tried, so that its delivery does not count.
  handBack: AcknowledgeType.RELEASE,
} as const
/**
 * A request's records may fail with different statuses. The first of those in this list decides the error, so that a
 * caller retries while that can help.
 */
const ERROR_CODES: readonly (readonly [AcknowledgeResult['status'], ApiErrorCode])[] = [
  ['unknown', 'TIMED_OUT'],
  ['unavailable', 'NO_LEADER'],
  ['stale', 'INVALID_RECORD_STATE'],
]
const TOPIC_DELETED: AcknowledgeResult = { status: 'stale', message: 'The topic was deleted.' }

const bad = (message: string): ApiError => new ApiError('BAD_REQUEST', message)

export const queueHandlers: Handlers<Operations> = {
  receive: async ({ params: { id: groupId }, body }, context, may, visit, meter, requester) => {
    const admit = (): void => {
      // A login, an ACL or a quota may end during a long poll.
      requireLogin(visit)
      requirePermission(may, AclOperation.read, AclResource.group, groupId)
      requirePermission(may, AclOperation.read, AclResource.topic, body.topic)
      meter.beginFetch()
    }
    admit()
    checkGroupId(groupId)
    await prepareReceivingGroup(context, groupId, body.topic)
    // Aborted when the caller disconnects, its login (`visit`) ends, or the response is sent.
    const signal = visit.watchExchange()
    if (signal === undefined) throw bad('receiving needs an HTTP connection')
    const queues = await context.queues()
    const { records, bytes, warnings } = await queues.receive({ groupId, ...body, signal, admit, requester })
    if (signal.aborted) requireLogin(visit)
    meter.fetched(bytes)
    context.traffic.ofCaller(requester).fetched(body.topic, { bytes, records: records.length })
    return { records, lockDurationMs: lockDurationMs(context, groupId), ...(warnings.length > 0 && { warnings }) }
  },

  acknowledge: async ({ params: { id: groupId }, body }, context, may) => {
    checkGroupId(groupId)
    const records = parseReceipts(body)
    if (body.renew?.length && !context.controller.groupConfigs(groupId)['share.renew.acknowledge.enable']) {
      throw bad(`group ${groupId} does not allow renewing locks (share.renew.acknowledge.enable)`)
    }
    const existing = await withExistingPartitions(context, records)
    for (const topic of new Set(existing.values())) requirePermission(may, AclOperation.read, AclResource.topic, topic)
    const sent = [...existing.keys()]
    const ready = body.results === undefined ? sent : await withLargeResultsStored(context, existing)
    const outcomes = await (await context.queues()).acknowledge(groupId, ready)
    const byRecord = new Map(sent.map((record, i) => [record, outcomes[i]!]))
    const results = records.map((record) => ({ receipt: record.receipt, ...(byRecord.get(record) ?? TOPIC_DELETED) }))
    for (const [status, code] of ERROR_CODES) {
      const failed = results.filter((result) => result.status === status)
      if (failed.length === 0) continue
      const message = `${status}: ${failed.length} of ${results.length} receipts. ${failed[0]!.message}`
      throw new ApiError(code, message, { more: { results } })
    }
    return { results, lockDurationMs: lockDurationMs(context, groupId) }
  },
}

function checkGroupId(groupId: string): void {
  const problem = groupId.trim() === '' ? 'The group id is empty.' : shareGroupIdProblem(groupId)
  if (problem !== undefined) throw bad(problem)
}

function lockDurationMs({ controller }: ApiContext, groupId: string): number {
  return controller.groupConfigs(groupId)['share.record.lock.duration.ms']
}

type ParsedReceipt = AcknowledgedReceipt & { readonly receipt: string }

function parseReceipts(body: OperationInput<Operations['acknowledge']>['body']): ParsedReceipt[] {
  const failed = new Set([...(body.release ?? []), ...(body.reject ?? [])])
  const reported = Object.entries(body.errors ?? {})
  if (reported.some(([receipt]) => !failed.has(receipt)))
    throw bad('errors: each key must be a receipt in release or reject')
  const errors = new Map(reported.map(([receipt, error]) => [receipt, truncateJobError(error)]))
  const accepted = new Set(body.accept)
  const returned = Object.entries(body.results ?? {})
  if (returned.some(([receipt]) => !accepted.has(receipt))) throw bad('results: each key must be a receipt in accept')
  const results = new Map(returned.map(([receipt, result]) => [receipt, jobValueArgument('result', result)]))
  const records = Object.entries(TYPES).flatMap(([action, type]) =>
    (body[action as keyof typeof TYPES] ?? []).map((receipt, i) => {
      const lock = decodeReceipt(receipt)
      if (lock === undefined) throw bad(`${action}.${i}: this is not a receipt`)
      return {
        ...lock,
        type,
        receipt,
        error: errors.get(receipt) ?? '',
        result: results.get(receipt) ?? '',
        isUnattempted: action === 'handBack',
      }
    }),
  )
  if (records.length > ACKNOWLEDGED_RECEIPTS_MAX) throw bad(`give at most ${ACKNOWLEDGED_RECEIPTS_MAX} receipts`)
  if (new Set(records.map(({ receipt }) => receipt)).size < records.length) throw bad('give each receipt only once')
  return records
}

/** Replaces each result that is too large for an acknowledgement with its key in the events topic. */
function withLargeResultsStored(
  context: ApiContext,
  topics: ReadonlyMap<ParsedReceipt, string>,
): Promise<ParsedReceipt[]> {
  const writers = new Map<string, Promise<JobEventWriter>>()
  const stored = Array.from(topics, async ([record, topic]) => {
    if (!record.result) return record
    const writer = await writers.getOrInsertComputed(topic, () => jobEventWriterOf(context, topic))
    if (fitsAcknowledgement(record.result)) return record
    return { ...record, result: await asApiErrors(writer.storeResult(record.partition, record.result)) }
  })
  return Promise.all(stored)
}

/** Returns the records whose partition exists, each with the name of its topic. */
async function withExistingPartitions(
  context: ApiContext,
  records: readonly ParsedReceipt[],
): Promise<Map<ParsedReceipt, string>> {
  const existing = (): [ParsedReceipt, string][] =>
    records.flatMap((record) => {
      const topic = context.controller.image.topicsById.get(record.topicId)
      return topic?.partitions[record.partition] === undefined ? [] : [[record, topic.name]]
    })
  if (existing().length < records.length) await catchUpMetadata(context)
  return new Map(existing())
}
