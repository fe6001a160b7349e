// Finds out whether the jobs that hold unique ids have finished (law R14 in docs/laws.md, decision 0171). It only
// reads.
//
// The leader reads the record of the id's deduplication window, follows it to the pending schedule or to the copy, and
// asks the target's leader for the group's progress. The progress `gone` means that the job was cancelled, deleted or
// skipped.

import { DELIVER_AT_HEADER, SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { type IdHolder, type JobProgress, UNIQUE_GROUP_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { buildBatch } from '#foundation/records/build.ts'
import type { CopySender } from './copy-sender.ts'
import { type DueSchedule, dueScheduleOf } from './due-schedule.ts'
import type { LastCopy } from './last-copy.ts'
import { openWindowsOf, ownerIn, type DeduplicationOwner } from './open-windows.ts'
import type { ScheduleCluster, ScheduleReplica, TargetTopic } from './ports.ts'
import { readSchedules } from './read-schedules.ts'
import { ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import { earliestCopyMsOf, LEADER_SKEW_MS_MAX } from './search-bounds.ts'
import type { OwnedDeduplication } from './deduplication-owners.ts'
import { digestOfId } from './schedule-ref.ts'

export interface IdHolderSources {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ScheduleCluster, 'target' | 'catchUp' | 'progressOf'>
  readonly sender: Pick<CopySender, 'batchesOf' | 'find'>
  readonly replica: ScheduleReplica
  readonly index: ScheduleIndex
  readonly windows: ScheduleIndex
  /** Defined while the indexes know the newest record of every id. */
  readonly leaderEpoch: () => number | undefined
}

export interface HolderQuery {
  /** Asks about this group alone, instead of the one that each job names. */
  readonly groupId?: string
  /** Takes a pending schedule for unfinished, although its copy may have run. That saves a search of the target. */
  readonly trustsPending?: boolean
}

/**
 * What is known of one deduplication window so far. It moves from `owner` to `schedule` or `copy`, and from there to
 * `progress`.
 */
interface Lookup {
  readonly digest: Int32Array
  readonly untilMs: number
  /** As by `nameOf`. */
  readonly name: string
  owner?: DeduplicationOwner | undefined
  schedule?: DueSchedule
  copy?: LastCopy | undefined
  progress?: JobProgress | undefined
}

/**
 * A deduplication window moves at most twice: from its schedule's headers to its own record, and again when the
 * schedule is delivered.
 */
const READS_MAX = 3
const JOBS_PER_CALL_MAX = 1000

const nameOf = ({ key, untilMs }: OwnedDeduplication): string => `${digestOfId(key).join()} ${untilMs}`
const isUnresolved = ({ schedule, copy, progress }: Lookup): boolean => (schedule ?? copy ?? progress) === undefined

export class IdHolders {
  readonly #sources: IdHolderSources
  /** The batches whose copies are on their way, and may arrive although their schedules were cancelled since. */
  readonly #sending = new Set<readonly DueSchedule[]>()

  constructor(sources: IdHolderSources) {
    this.#sources = sources
  }

  /**
   * Calls `deliver`, which must not resolve before the batch's deduplication windows have the positions of their
   * copies.
   */
  whileSending(batch: readonly DueSchedule[], deliver: () => Promise<void>): Promise<void> {
    if (batch.every(({ unique }) => unique === undefined)) return deliver()
    this.#sending.add(batch)
    return deliver().finally(() => this.#sending.delete(batch))
  }

  /**
   * The holders of those deduplication windows that exist now, by `digest.join()`. A digest is the hash of an id, under
   * which the indexes store it. Each progress is one that its job had during the call.
   */
  async find(digests: readonly Int32Array[], query: HolderQuery = {}): Promise<Map<string, IdHolder>> {
    const { windows, leaderEpoch } = this.#sources
    const epoch = leaderEpoch()
    const lookups = digests.flatMap((digest): Lookup[] => {
      const newest = windows.newestOf(digest)
      return newest === undefined ? [] : [{ digest, untilMs: newest.dueMs, name: `${digest.join()} ${newest.dueMs}` }]
    })
    const isCurrent = (): boolean => epoch !== undefined && leaderEpoch() === epoch
    for (let reads = 0; reads < READS_MAX && isCurrent() && lookups.some(isUnresolved); reads++)
      await this.#locate(lookups.filter(isUnresolved), isCurrent)
    await this.#follow(lookups, query)
    return new Map(
      lookups.map(({ digest, untilMs, progress, owner, schedule, copy }) => [
        digest.join(),
        {
          untilMs,
          progress,
          key: owner?.key,
          isPending: schedule !== undefined,
          uncopiedAt: copy === undefined ? schedule?.ref.offset : undefined,
        },
      ]),
    )
  }

  /** Leaves a lookup unresolved if one of its records can't be read, or has been superseded meanwhile. */
  async #locate(lookups: readonly Lookup[], isCurrent: () => boolean): Promise<void> {
    const { index, windows } = this.#sources
    const wanted = lookups.flatMap((lookup) => {
      const newest = windows.newestOf(lookup.digest)
      if (newest?.dueMs === lookup.untilMs) return [{ lookup, offset: newest.offset }]
      lookup.progress = 'gone'
      return []
    })
    const read = await this.#read(wanted)
    if (!isCurrent()) return
    // If a job was cancelled during its delivery, it is not known yet whether its copy arrives.
    const cancelled = [...this.#sending].flat().filter(({ ref }) => !index.isNewest(ref))
    const undecided = new Set(cancelled.flatMap(({ unique }) => unique?.windows.map(nameOf) ?? []))
    // A deduplication window gets the position of the copy before its schedule ends, so the two indexes must be read in
    // one step.
    const owners = wanted.flatMap(({ lookup, offset }) => {
      if (!read.has(lookup) || windows.newestOf(lookup.digest)?.offset !== offset) return []
      const record = read.get(lookup)
      lookup.owner = record && (ownerOfSchedule(record) ?? ownerIn(record))
      const digest = lookup.owner && digestOfId(lookup.owner.key)
      const pending = digest && index.newestOf(digest)
      if (lookup.owner?.copy === undefined && undecided.has(lookup.name)) return []
      if (pending === undefined) leaveSchedule(lookup)
      else if (index.isTentative(digest!)) lookup.copy = lookup.owner!.copy
      else if (pending.offset === offset) lookup.schedule = this.#scheduleOf(record!, digest!, pending)
      else return [{ lookup, digest: digest!, ...pending }]
      return []
    })
    const schedules = await this.#read(owners)
    for (const { lookup, digest, ...pending } of owners) {
      const record = schedules.get(lookup)
      if (record === undefined) continue
      const isOwner = openWindowsOf(new ScheduleHeaders(record.headers)).map(nameOf).includes(lookup.name)
      if (isOwner) lookup.schedule = this.#scheduleOf(record, digest, pending)
      else leaveSchedule(lookup)
    }
  }

  /**
   * The records, without their values and their producers' headers. Undefined stands for one that compaction has
   * removed.
   */
  async #read(
    wanted: readonly { readonly lookup: Lookup; readonly offset: number }[],
  ): Promise<Map<Lookup, ScheduleRecord | undefined>> {
    const { env, replica } = this.#sources
    const { log } = replica
    const records = new Map<Lookup, ScheduleRecord | undefined>()
    const isUncommitted = wanted.some(({ offset }) => offset >= log.highWatermark)
    if (isUncommitted && (await log.whenCommitted(log.logEnd)).kind !== 'committed') return records
    await readSchedules(log, env.timers, wanted, ({ lookup }, read) => {
      if (typeof read !== 'string')
        records.set(lookup, read && { key: read.key, value: null, headers: new ScheduleHeaders(read.headers).own() })
      return true
    })
    return records
  }

  #scheduleOf(
    record: ScheduleRecord,
    digest: Int32Array,
    pending: { readonly offset: number; readonly dueMs: number },
  ): DueSchedule {
    return dueScheduleOf(this.#sources.replica, { ...pending, digest, failures: 0, holdsWindow: false }, record)
  }

  /** Sets the progress of each located job, if the target's leaders can tell it. */
  async #follow(lookups: readonly Lookup[], { groupId, trustsPending = false }: HolderQuery): Promise<void> {
    const { env, cluster, replica } = this.#sources
    const targetNow = (): TargetTopic | undefined => cluster.target(replica.config[SCHEDULE_TARGET_CONFIG])
    const lacksPartition = ({ copy }: Lookup): boolean =>
      copy !== undefined && copy.partition >= (targetNow()?.partitionCount ?? 0)
    // An earlier leader, whose clock may have been ahead, can have copied the schedule without ending it.
    const mayHaveRun = ({ schedule }: Lookup): boolean =>
      !trustsPending && schedule !== undefined && schedule.ref.dueMs <= env.clock.nowMs() + LEADER_SKEW_MS_MAX
    // Only current metadata proves that a copy's partition does not exist.
    const mayBeStale = lookups.some(lacksPartition) || (targetNow() === undefined && lookups.some(mayHaveRun))
    if (mayBeStale && !(await cluster.catchUp())) return
    const [target, nowMs] = [targetNow(), env.clock.nowMs()]
    const doubtful = lookups.filter(mayHaveRun)
    for (const lookup of lookups) {
      if (lacksPartition(lookup)) Object.assign(lookup, { copy: undefined, progress: 'gone' })
      if (lookup.schedule !== undefined) lookup.progress = lookup.schedule.ref.dueMs > nowMs ? 'delayed' : 'waiting'
    }
    if (target === undefined) return
    // A restore or a link may still bring their copies.
    if (target.problem !== undefined) return doubtful.forEach((lookup) => delete lookup.progress)
    await this.#search(doubtful, target)
    const copied = lookups.filter(({ copy }) => copy !== undefined)
    const calls = Map.groupBy(copied, ({ copy, owner }) => `${copy!.partition} ${groupId ?? owner!.groupId}`)
    await Promise.all(Array.from(calls.values(), (all) => this.#ask(all, target, groupId)))
  }

  /**
   * Searches the target for copies of pending schedules. A lookup keeps its progress only if there certainly is none.
   */
  async #search(lookups: readonly Lookup[], target: TargetTopic): Promise<void> {
    const { sender } = this.#sources
    // A job can have two deduplication windows, for its job id and its deduplication id, but has only one copy.
    const jobs = Array.from(Map.groupBy(lookups, ({ schedule }) => schedule!.ref.offset).values(), (windows) => ({
      ...windows[0]!.schedule!,
      windows,
    }))
    const searchIn = async ({ partition, items }: { partition: number; items: typeof jobs }): Promise<void> => {
      const sinceMs = earliestCopyMsOf(target, Math.min(...items.map(({ ref }) => ref.dueMs)))
      for (let [left, fromOffset] = [items, 0]; left.length > 0;) {
        const batch = buildBatch(left.map(({ copy }) => copy))
        const search = { fromOffset, sinceMs }
        const { errorCode, searched } = await sender.find({ topicId: target.topicId, partition, batch, search })
        if (errorCode !== ErrorCode.NONE)
          for (const lookup of left.flatMap(({ windows }) => windows)) delete lookup.progress
        if (errorCode !== ErrorCode.NONE || !searched) return
        for (const { index, offset } of searched.found) {
          const copy = { partition, offset, dueMs: left[index]!.ref.dueMs }
          for (const lookup of left[index]!.windows) Object.assign(lookup, { copy, progress: undefined })
        }
        left = left.filter(({ windows }) => windows[0]!.copy === undefined)
        fromOffset = searched.nextOffset
      }
    }
    await Promise.all(sender.batchesOf(jobs, target, { partition: 0 }).map(searchIn))
  }

  /** The lookups must have one partition and one group. */
  async #ask(all: readonly Lookup[], { topicId }: TargetTopic, onlyGroupId: string | undefined): Promise<void> {
    for (let from = 0; from < all.length; from += JOBS_PER_CALL_MAX) {
      const some = all.slice(from, from + JOBS_PER_CALL_MAX)
      const progress = await this.#sources.cluster.progressOf({
        topicId,
        partition: some[0]!.copy!.partition,
        groupId: onlyGroupId ?? some[0]!.owner!.groupId,
        orAnyGroup: onlyGroupId === undefined && some[0]!.owner!.groupId === '',
        jobs: some.map(({ copy, owner }) => ({ offset: copy!.offset, id: owner!.key, dueMs: copy!.dueMs })),
      })
      if (progress === undefined) return
      for (const [i, lookup] of some.entries()) lookup.progress = progress[i]
    }
  }
}

/** Until a deduplication window has a record of its own, its newest record is the schedule that has opened it. */
function ownerOfSchedule({ key, headers: all }: ScheduleRecord): DeduplicationOwner | undefined {
  const headers = new ScheduleHeaders(all)
  if (key === null || !headers.has(DELIVER_AT_HEADER)) return undefined
  return { key, groupId: headers.text(UNIQUE_GROUP_HEADER) ?? '', copy: undefined }
}

/** The job's schedule is no longer pending. Without a copy, it was cancelled or replaced. */
function leaveSchedule(lookup: Lookup): void {
  lookup.copy = lookup.owner?.copy
  if (lookup.copy === undefined) lookup.progress = 'gone'
}
