// One local replica of a schedule topic. Every replica indexes its pending schedules in memory. The leader also checks
// produced batches, answers queries, and runs the delivery.

import type { Offset } from '#foundation/base/brand.ts'
import {
  REPEAT_COUNT_HEADER,
  REPEAT_HEADERS,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_PENDING_MAX_CONFIG,
  SCHEDULE_TARGET_CONFIG,
  type ScheduleState,
} from '#foundation/base/features/schedule-terms.ts'
import { NAME_HEADER, schedulerFormOf } from '#foundation/base/features/scheduler-form.ts'
import {
  type CheckedIds,
  idKindOf,
  type IdName,
  isJobUnfinished,
  type JobProgress,
  type QueuedIdHolder,
  type QueueIdVerdicts,
} from '#foundation/base/features/unique-job-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeSchedulesApi } from '#foundation/protocol/messages/schedules.ts'
import { deduplicationDigestsIn } from './batch-ids.ts'
import type { KeylessTurn } from './copy-sender.ts'
import { deduplicationKeyOf } from './deduplication.ts'
import type { DeliveryServices } from './delivery-services.ts'
import { IdHolders } from './id-holders.ts'
import type { ListedSchedule } from './listed-schedule.ts'
import { isOpenEnded, jobIdKeyOf, deduplicationWakeMsOf } from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import { readSchedules, type ScheduleRead } from './read-schedules.ts'
import { releaseKeyOf } from './released-ids.ts'
import { RewrittenBatch } from './rewritten-batch.ts'
import { checkSchedules, growthBy, restsOnIndex, type ScheduleRefusal } from './schedule-check.ts'
import { ScheduleDelivery } from './schedule-delivery.ts'
import { ScheduleHeaders } from './schedule-headers.ts'
import { ScheduleIndex } from './schedule-index.ts'
import { targetKeyOf } from './schedule-record.ts'
import { ScheduleTracker } from './schedule-tracker.ts'
import { DeduplicationOwners } from './deduplication-owners.ts'
import { digestOfId } from './schedule-ref.ts'

type ListRequest = RequestOf<typeof describeSchedulesApi>
export type ScheduleListing = Omit<ResponseInputOf<typeof describeSchedulesApi>, 'errorCode' | 'errorMessage'>

export interface ScheduledPartitionOptions {
  readonly services: DeliveryServices
  readonly replica: ScheduleReplica
  readonly seed: number
  /** Counts the entries of all indexes on this node, for its memory limit. */
  readonly node: { rows: number }
  readonly onClosed: () => void
}

const LIST_WAIT_MS = 5000
const LOADING: ScheduleRefusal = {
  error: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  message: 'the schedules are still being loaded',
  recordErrors: [],
}
const SKEWED: ScheduleRefusal = { ...LOADING, message: "the leader's clock is not known to agree with the majority's" }
const UNDECIDED: ScheduleRefusal = {
  ...LOADING,
  message:
    'it is not known whether the job that holds an id has finished, because another job with it is being added, ' +
    'or a leader of the target or a share coordinator did not respond',
}

export class ScheduledPartition {
  readonly replica: ScheduleReplica
  readonly index: ScheduleIndex
  readonly windows: ScheduleIndex
  /** Since this replica was opened. */
  readonly counts = { delivered: 0, failed: 0, duplicates: 0, skipped: 0 }
  /** Which delayed schedule has opened which deduplication window. */
  readonly #owners: DeduplicationOwners
  readonly #holders: IdHolders
  /** The latest end among the open-ended windows that producers have ended. New ones get later ends. */
  readonly #ended = { untilMs: 0 }
  /** The round-robin position that spreads copies without a key over the target's partitions. */
  readonly #turn: KeylessTurn
  readonly #options: ScheduledPartitionOptions
  readonly #tracker: ScheduleTracker
  #delivery: ScheduleDelivery | undefined
  /** Since when this replica has led without having loaded its schedules. */
  #loadingSinceMs: number | undefined

  constructor(options: ScheduledPartitionOptions) {
    const { services, replica } = options
    this.#options = options
    this.replica = replica
    this.index = new ScheduleIndex(options.seed, options.node)
    this.windows = new ScheduleIndex(options.seed, options.node, deduplicationWakeMsOf)
    this.#owners = new DeduplicationOwners(options.node)
    this.#holders = new IdHolders({
      ...services,
      replica,
      index: this.index,
      windows: this.windows,
      leaderEpoch: () => this.#tracker.leaderEpoch,
    })
    this.#turn = { partition: options.seed }
    this.#tracker = new ScheduleTracker({
      env: services.env,
      log: services.log,
      replica,
      index: this.index,
      windows: this.windows,
      owners: this.#owners,
      onChanged: () => this.#onChanged(),
      onResigned: () => {
        this.#delivery?.stop()
        this.#delivery = undefined
      },
    })
  }

  /**
   * The index has applied the records below this offset. Compaction must not pass it, or it could remove a record that
   * the index has seen appended and still waits for.
   */
  get appliedTo(): Offset {
    return this.#tracker.appliedTo
  }

  /** If false, no batch needs `checkIds`. */
  get mayHaveOpenWindows(): boolean {
    return this.#tracker.mayHaveOpenWindows
  }

  /** Leader only. How long the oldest schedule has been due. While they are being loaded, any of them may be. */
  overdueMs(): number {
    const { clock } = this.#options.services.env
    if (this.replica.isReadOnly) return 0
    if (this.#delivery === undefined) return clock.monotonicMs() - (this.#loadingSinceMs ??= clock.monotonicMs())
    const nowMs = clock.nowMs()
    return Math.max(0, nowMs - this.index.totals(nowMs).oldestDueMs)
  }

  /** Call it when the replica's last stable offset or role may have changed. */
  onProgress(): void {
    if (this.#delivery !== undefined || this.replica.log.role.kind !== 'leader') this.#loadingSinceMs = undefined
    this.#tracker.advance()
  }

  close(): void {
    this.#tracker.close()
    this.#options.onClosed()
  }

  /**
   * Leader only. Checks the jobs that hold the ids of a producer's batch, for `admit`. Undefined if they can't be
   * checked. The batch has not been validated, and may decompress to `bytesMax`.
   */
  checkIds(produced: Uint8Array, bytesMax: number): CheckedIds | Promise<CheckedIds> | undefined {
    const { leaderEpoch } = this.#tracker
    if (leaderEpoch === undefined) return undefined
    const held = deduplicationDigestsIn(produced, bytesMax)?.filter((digest) =>
      isOpenEnded(this.windows.newestOf(digest)?.dueMs ?? 0),
    )
    if (held === undefined) return undefined
    if (held.length === 0) return { leaderEpoch, holders: new Map() }
    return this.#holders.find(held).then((holders) => ({ leaderEpoch, holders }))
  }

  /** Leader only. Returns what to append for a producer's valid batch. The caller must append it without yielding. */
  admit(produced: Uint8Array, ids?: CheckedIds, queueIds?: QueueIdVerdicts): Uint8Array | ScheduleRefusal {
    const { replica, index, windows } = this
    const { cluster, env, cron, peers } = this.#options.services
    const checked = checkSchedules(produced, {
      replica,
      partitionCount: cluster.partitionCountOf(replica.topic),
      target: cluster.target(replica.config[SCHEDULE_TARGET_CONFIG]),
      nowMs: env.clock.nowMs(),
      cron,
      index,
      windows,
      owners: this.#owners,
      ended: this.#ended,
      holders: ids !== undefined && ids.leaderEpoch === this.#tracker.leaderEpoch ? ids.holders : undefined,
      queueIds,
    })
    // A refusal that rests on the index is valid only once the leader has loaded its whole log.
    if ('error' in checked) return restsOnIndex(checked) && this.#tracker.leaderEpoch === undefined ? LOADING : checked
    const { batch, schedules, duplicates, newWindows, endedRules, hasUsedIndex } = checked
    // `endedRules` counts the repeating schedules that have no due time left.
    const onlyCancels = schedules + duplicates + endedRules + newWindows === 0
    if ((hasUsedIndex || !onlyCancels) && this.#tracker.leaderEpoch === undefined) return LOADING
    if (checked.isUndecided) return UNDECIDED
    if (onlyCancels) return batch
    if (batch !== produced && !peers.agreesWithLastSamples(replica.log.voterSet)) return SKEWED
    const limit =
      this.#limitPassedBy({ added: schedules, net: schedules }, newWindows) &&
      this.#limitPassedBy(growthBy(batch, index), newWindows)
    if (limit === undefined) {
      this.counts.duplicates += duplicates
      return batch
    }
    const message = `${limit}; new ids are refused until some are delivered or cancelled`
    return { error: ErrorCode.POLICY_VIOLATION, message, recordErrors: [] }
  }

  /**
   * Leader only, and valid with a read barrier. Tells a partition of the target which of its ids a window holds, and which
   * of its holders a producer has released (law R22). Undefined if that is not known.
   */
  async windowsOf(ids: readonly IdName[], queued: readonly QueuedIdHolder[], waitMs: number) {
    const { index, windows } = this
    const { log } = this.replica
    const { env, peers } = this.#options.services
    if (!(await this.#tracker.caughtUp(waitMs)) || this.#tracker.leaderEpoch === undefined) return undefined
    const nowMs = env.clock.nowMs()
    const areReleased = queued.map((holder) => windows.newestOf(digestOfId(releaseKeyOf(holder))) !== undefined)
    const isDelayed = (id: IdName): boolean => {
      const digest = digestOfId(Buffer.from(id.slice(1), 'latin1'))
      return (index.newestOf(digest)?.dueMs ?? 0) > nowMs && !index.isTentative(digest) && !index.repeats(digest)
    }
    const delayed = index.size === 0 ? [] : ids.filter((id) => idKindOf(id) === 'job' && isDelayed(id))
    const held = (windows.size === 0 ? [] : ids).flatMap((id) => {
      const keyOf = idKindOf(id) === 'job' ? jobIdKeyOf : deduplicationKeyOf
      const digest = digestOfId(keyOf(Buffer.from(id.slice(1), 'latin1')))
      const untilMs = windows.newestOf(digest)?.dueMs ?? 0
      return untilMs > nowMs ? [{ id, digest, isOpen: isOpenEnded(untilMs) }] : []
    })
    if (held.length + delayed.length === 0) return { taken: [], delayed, areReleased }
    const holders = await this.#holders.find(held.filter(({ isOpen }) => isOpen).map(({ digest }) => digest))
    if (holders.values().some(({ progress }) => progress === undefined)) return undefined
    const isClockSound = peers.agreesWithLastSamples(log.voterSet) || (await peers.check(log.voterSet)) === 'agrees'
    // The indexes include records that are not committed yet.
    if (!isClockSound || (await log.whenCommitted(log.logEnd)).kind !== 'committed') return undefined
    const taken = held.filter(({ digest, isOpen }) => !isOpen || isJobUnfinished(holders.get(digest.join())!.progress!))
    return { taken: taken.map(({ id }) => id), delayed, areReleased }
  }

  /** For telling whether a batch with known sequences is a retry, if the leader has stored it in another form. */
  rewritesOf(produced: Uint8Array): RewrittenBatch | undefined {
    return RewrittenBatch.of(produced, this.#options.services.cron)
  }

  /** Leader only, after a read barrier. Undefined if this replica has not loaded its schedules, or no longer leads. */
  async list(request: ListRequest): Promise<ScheduleListing | undefined> {
    const { env } = this.#options.services
    const { log, stable } = this.replica
    const delivery = (await this.#tracker.caughtUp(LIST_WAIT_MS)) ? this.#delivery : undefined
    if (delivery === undefined) return undefined
    const nowMs = env.clock.nowMs()
    const { oldestDueMs, ...totals } = this.index.totals(nowMs)
    const { state, targetProblem, lastReason } = delivery
    const isBlocked = state === 'active' && targetProblem !== undefined
    const stableEnd = stable.readableEnd ?? log.highWatermark
    const status = {
      ...totals,
      state,
      retrying: isBlocked ? totals.overdue : totals.retrying,
      oldestDueMs: oldestDueMs === Infinity ? -1 : oldestDueMs,
      heldBackFrom: stableEnd < log.highWatermark ? stableEnd : -1,
      heldBackOffsets: log.highWatermark - stableEnd,
      problem: targetProblem ?? (totals.retrying > 0 ? lastReason : null),
    }
    const found = this.#select(request)
    const page = found.slice(0, request.limit)
    // A scheduler is a repeating schedule. Its *form* is a bit set that tells Chronik's job queue client whether it is
    // stored as version 0.5.0 stored it.
    const asksForForm = request.includeSchedulerForm && request.limit === 0
    const scheduler = asksForForm && request.id !== null ? this.index.get(digestOfId(request.id)) : undefined
    // The index leaves out the schedules whose tombstone is not committed yet.
    if ((await log.whenCommitted(log.logEnd)).kind !== 'committed') return undefined
    if (asksForForm) {
      const schedulerForm = scheduler === undefined ? 0 : await this.#formOf(scheduler)
      return schedulerForm === undefined ? undefined : { ...status, hasMore: false, schedules: [], schedulerForm }
    }
    const described = new Map<ListedSchedule, ScheduleListing['schedules'][number]>()
    await readSchedules(log, env.timers, page, (schedule, read) => {
      const isDue = schedule.dueMs <= nowMs
      const failure = schedule.errorCode === 0 ? null : delivery.reasonOf(schedule.offset, schedule.errorCode)
      described.set(schedule, describe(schedule, read, isDue, isBlocked && isDue ? targetProblem : failure))
      return true
    })
    return {
      ...status,
      hasMore: found.length > page.length,
      schedules: page.map((schedule) => described.get(schedule)!),
    }
  }

  /**
   * Leader only, after a read barrier. The jobs that hold `key` as their job id or `deduplicationId`, and the schedule
   * that is pending under `key`. Undefined if their progress is not known.
   */
  async findJobs(asked: {
    readonly key: Uint8Array
    readonly deduplicationId: Uint8Array
    readonly groupId: string
  }): Promise<{ readonly key: Uint8Array; readonly progress: JobProgress }[] | undefined> {
    const { key, deduplicationId, groupId } = asked
    const { log } = this.replica
    if (!(await this.#tracker.caughtUp(LIST_WAIT_MS))) return undefined
    const digest = digestOfId(key)
    // A non-transactional record counts at once, even above the last stable offset.
    const dueMs = (this.index.isTentative(digest) ? this.index.get(digest) : this.index.newestOf(digest))?.dueMs
    const nowMs = this.#options.services.env.clock.nowMs()
    const digests = [jobIdKeyOf(key), deduplicationKeyOf(deduplicationId)].map(digestOfId)
    const holders = [...(await this.#holders.find(digests, { groupId })).values()]
    // The indexes include records that are not committed yet.
    if (
      holders.some(({ progress }) => progress === undefined) ||
      (await log.whenCommitted(log.logEnd)).kind !== 'committed'
    )
      return undefined
    const jobs = holders.flatMap((holder) =>
      holder.key === undefined ? [] : [{ key: holder.key, progress: holder.progress! }],
    )
    const isHolder = holders.some((holder) => holder.isPending && Buffer.compare(holder.key!, key) === 0)
    if (dueMs !== undefined && !isHolder) jobs.push({ key, progress: dueMs > nowMs ? 'delayed' : 'waiting' })
    return jobs
  }

  /** Undefined if the record can't be read, or has just been replaced. The client then asks again. */
  async #formOf(schedule: ListedSchedule): Promise<number | undefined> {
    let form: number | undefined
    await readSchedules(this.replica.log, this.#options.services.env.timers, [schedule], (_schedule, read) => {
      if (typeof read !== 'object') return false
      const headers = new ScheduleHeaders(read.headers)
      const repeats = headers.has(REPEAT_COUNT_HEADER)
      form = repeats ? schedulerFormOf(headers.has(NAME_HEADER), headers.text(REPEAT_HEADERS.pattern)) : 0
      return true
    })
    return form
  }

  /** Returns one more than the limit if there are more. */
  #select({ id, limit, afterDueMs, afterOffset, onlyRepeating }: ListRequest): ListedSchedule[] {
    if (limit === 0) return []
    if (id === null) return this.index.list({ dueMs: afterDueMs, offset: afterOffset }, limit + 1, onlyRepeating)
    const found = this.index.get(digestOfId(id))
    return found === undefined ? [] : [found]
  }

  /**
   * Describes the limit that a batch would exceed, if any. `added` counts its new ids, and `net` subtracts those that
   * it cancels. The node's limit uses `added`, because a cancelled id keeps its memory until its tombstone is applied.
   */
  #limitPassedBy(
    { added, net }: { readonly added: number; readonly net: number },
    newWindows: number,
  ): string | undefined {
    const { services, node } = this.#options
    const { cluster, peers } = services
    const pendingMax = this.replica.config[SCHEDULE_PENDING_MAX_CONFIG]
    if (net > 0 && this.index.liveCount + net > pendingMax) {
      return `the partition would have more than ${pendingMax} pending schedules (${SCHEDULE_PENDING_MAX_CONFIG})`
    }
    if (newWindows > 0 && this.windows.liveCount + newWindows > pendingMax) {
      return `the partition would have more than ${pendingMax} deduplication windows and unique ids (${SCHEDULE_PENDING_MAX_CONFIG})`
    }
    if (added + newWindows === 0) return undefined
    const full =
      node.rows + added + newWindows > cluster.nodePendingMax
        ? cluster.nodeId
        : peers.fullVoter(this.replica.log.voterSet)
    if (full === undefined) return undefined
    return `node ${full} has no memory for more pending schedules (chronik.schedule.node.pending.max)`
  }

  #onChanged(): void {
    const epoch = this.#tracker.leaderEpoch
    if (epoch !== undefined) {
      this.#delivery ??= new ScheduleDelivery({
        services: this.#options.services,
        replica: this.replica,
        index: this.index,
        windows: this.windows,
        holders: this.#holders,
        turn: this.#turn,
        epoch,
        isIndexComplete: () => this.#tracker.leaderEpoch === epoch,
        counts: this.counts,
      })
    }
    this.#delivery?.wake()
  }
}

/** A schedule that can't be read is listed without its id, so that it hides no other. */
function describe(
  schedule: ListedSchedule,
  read: ScheduleRead,
  isDue: boolean,
  failure: string | null,
): ScheduleListing['schedules'][number] {
  const record = typeof read === 'object' ? read : undefined
  const reason = typeof read === 'string' ? `the schedule could not be read: ${read}` : failure
  let state: ScheduleState = isDue ? 'due' : 'waiting'
  if (schedule.hasNewerRecord) state = 'held-back'
  else if (failure !== null) state = 'retrying'
  // Before its due time, a schedule is in flight only while its deduplication window is being saved.
  else if (schedule.isInFlight && isDue) state = 'delivering'
  const targetKey = record && targetKeyOf(record)
  const headers = new ScheduleHeaders(record?.headers ?? [])
  const repeatNames = headers.has(REPEAT_COUNT_HEADER) ? [REPEAT_COUNT_HEADER, ...Object.values(REPEAT_HEADERS)] : []
  return {
    id: record?.key ?? new Uint8Array(0),
    offset: schedule.offset,
    dueMs: schedule.dueMs,
    state,
    reason,
    targetKey: targetKey?.slice(0, SCHEDULE_ID_BYTES_MAX) ?? null,
    valueBytes: record?.value?.length ?? 0,
    repeatHeaders: repeatNames
      .filter((name) => headers.has(name))
      .map((name) => ({ name, value: headers.text(name)!.slice(0, SCHEDULE_ID_BYTES_MAX) })),
  }
}
