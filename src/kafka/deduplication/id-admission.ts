// Decides whether a queue's partition appends a batch whose ids were checked (law R22.2 in docs/laws.md). The leader never
// drops a record: it refuses the whole batch and names the duplicates, and the producer sends the others again.

import { DUPLICATE_OF_STORED, ID_OF_DELAYED_JOB, type IdName } from '#foundation/base/features/unique-job-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { isTransactionalAt } from '#foundation/records/batch-header.ts'
import { RECORD_ERRORS_MAX } from '#foundation/records/validate.ts'
import type { IdAdmission, ProduceRefused, RefusedRecord } from '#kafka/partition/produce.ts'
import type { IdCheck } from './id-check.ts'

const IN_TRANSACTION = "a transaction can't deduplicate, because its abort would lose the duplicates too"
const DUPLICATE = 'its id is taken'

export const refusalOfIds = (error: ErrorCode, message: string): ProduceRefused => ({
  kind: 'refused',
  error,
  message,
  recordErrors: [],
})

export const IDS_UNDECIDED = refusalOfIds(
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  'it is not known yet whether an id is taken: another record with it is being added, an index is being built, ' +
    "or a leader of the topic's partitions or schedules, or a share coordinator, did not respond",
)
const SKEWED = { ...IDS_UNDECIDED, message: "the leader's clock is not known to agree with the majority's" }

const invalid = (recordErrors: readonly RefusedRecord[]): ProduceRefused => ({
  ...refusalOfIds(ErrorCode.INVALID_RECORD, recordErrors[0]!.message),
  recordErrors,
})

/** `batch` is valid and next in its producer's sequence. The caller appends it in the same step, unless it is refused. */
export function admitIds(check: IdCheck, batch: Uint8Array): ReturnType<IdAdmission> {
  const { records } = check
  const isTransactional = isTransactionalAt(batch, 0)
  const malformed = records
    .filter(({ problem }) => isTransactional || problem !== undefined)
    .slice(0, RECORD_ERRORS_MAX)
  if (malformed.length > 0)
    return invalid(malformed.map(({ index, problem }) => ({ index, message: problem ?? IN_TRANSACTION })))
  check.revalidate()
  const refused: RefusedRecord[] = []
  /** The record of this batch that would take each id. */
  const takers = new Map<IdName | undefined, number>()
  for (const { index, deduplicationId, jobId } of records) {
    const verdicts = [deduplicationId && check.verdictOf(deduplicationId), jobId && check.verdictOf(jobId)]
    const taker = takers.get(deduplicationId) ?? takers.get(jobId)
    if (verdicts.includes('taken')) refused.push({ index, message: DUPLICATE, duplicateOf: DUPLICATE_OF_STORED })
    else if (verdicts.includes('undecided')) return IDS_UNDECIDED
    else if (verdicts.includes('delayed')) refused.push({ index, message: ID_OF_DELAYED_JOB })
    else if (taker !== undefined) refused.push({ index, message: `record ${taker} has its id`, duplicateOf: taker })
    else for (const id of [deduplicationId, jobId]) if (id !== undefined) takers.set(id, index)
  }
  if (refused.length > 0) return invalid(refused)
  if (!check.hasSoundClock()) return SKEWED
  check.leader.ids!.expect(batch, records)
  return { kind: 'admitted', needsAppendTime: records.some(({ ttlMs }) => ttlMs !== undefined) }
}
