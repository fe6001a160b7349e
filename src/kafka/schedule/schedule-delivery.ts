// Delivers the due schedules of one partition during one leader epoch (law R14 in docs/laws.md). A round takes due
// schedules from the in-memory index, reads them, confirms the leadership with a read barrier, and sends the copies.
// Once a copy is committed, a tombstone or the next occurrence ends its schedule, with a receipt. Delivery needs a
// *sound* clock, which agrees with a majority of the replicas, and a topic that is not linked.
//
// Delivery is at least once. A repeating or deduplicated schedule has a `route`: bytes that stand in for a missing key,
// so that every attempt chooses the same partition. For such a schedule, the target first searches its log for an
// earlier copy. Unless the schedule *needs history* (it may have been sent before), `asksEnd` starts that search at the
// log end. With `skipIfWaiting`, an occurrence is skipped while no share group has received the last copy (the
// backlog). Rounds also store and expire deduplication windows.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch } from '#foundation/base/brand.ts'
import { isRestoring } from '#foundation/base/config/topic/topic-configs.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import {
  SCHEDULE_PAUSED_CONFIG,
  SCHEDULE_TARGET_CONFIG,
  type SchedulePartitionState,
} from '#foundation/base/features/schedule-terms.ts'
import type { Timer } from '#foundation/env/env.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode, errorMessage, isRetriable } from '#foundation/protocol/error-codes.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { ConditionalAppender } from './conditional-appender.ts'
import { isSearchFailure } from './copy-search.ts'
import type { CopyDestination, DeliveryOptions, DeliveryServices, RoundTarget } from './delivery-services.ts'
import {
  type ConditionalRecord,
  conditionalRecord,
  type DueSchedule,
  dueScheduleOf,
  separationOf,
  successorsOf,
  successorsOfSkipped,
  deduplicationsAfterCopy,
} from './due-schedule.ts'
import { backlogOf } from './last-copy.ts'
import { CLOCK_SKEW_MS_MAX } from './peer-status.ts'
import type { FoundCopy, TargetTopic } from './ports.ts'
import { readSchedules } from './read-schedules.ts'
import { InvalidScheduleError } from './schedule-headers.ts'
import { SearchBounds } from './search-bounds.ts'
import type { ScheduleRef } from './schedule-ref.ts'

/**
 * Counted from the start of a round to the commit of the tombstone, so it bounds the duplicates of one leader change.
 */
export const COPIES_IN_FLIGHT_MAX = 1000
/** Bytes in flight. A round may exceed its limit by one record, and a partition or a node by one round. */
const BYTES_MAX = { round: 1024 * 1024, partition: 8 * 1024 * 1024, node: 32 * 1024 * 1024 }
/** How often the leader looks at its clock, configs and target while nothing is due. */
const CHECK_MS = 1000
/** The delay after a round that could not begin. */
const PAUSE_MS = 50
const BACKOFF = { transient: { firstMs: 50, maxMs: 5000 }, refused: { firstMs: 1000, maxMs: 60_000 } }
/** The most failed schedules whose error message is kept. The others keep their error code. */
const REASONS_MAX = 1000
/** The cost of evaluating a cron pattern, in the units by which `Turns` yields to the event loop. */
const CRON_STEPS = 20
const INTERNAL_ERROR = "internal error; see the node's log"
/** These errors may be the fault of one record in the batch. */
const RECORD_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.INVALID_RECORD,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
])

export class ScheduleDelivery {
  readonly epoch: LeaderEpoch
  readonly #options: DeliveryOptions
  readonly #services: DeliveryServices
  readonly #stop = new AbortController()
  readonly #appender: ConditionalAppender
  readonly #inFlight = { count: 0, bytes: 0 }
  /** By offset, oldest first. */
  readonly #reasons = new Map<number, string>()
  #lastReason: string | null = null
  #timer: { readonly timer: Timer; readonly atMs: number } | undefined
  /** True while a round is being prepared. */
  #isBusy = false
  #isSkewed = false
  /** As of the last round, to notice what may end a back-off. */
  #targetConfig: TargetTopic['config'] | undefined
  /** The latest wall-clock time at which a back-off began, since all were last ended. */
  #backedOffAtMs = -Infinity
  /** Set in the first round with a sound clock. */
  #bounds: SearchBounds | undefined

  constructor(options: DeliveryOptions) {
    this.epoch = options.epoch
    this.#options = options
    this.#services = options.services
    this.#appender = new ConditionalAppender(options.services.env, options, this.#stop.signal)
  }

  get state(): SchedulePartitionState {
    const { config, isReadOnly } = this.#options.replica
    if (isReadOnly) return isRestoring(config) ? 'restoring' : 'linked'
    if (config[SCHEDULE_PAUSED_CONFIG]) return 'paused'
    return this.#isSkewed ? 'clock-skew' : 'active'
  }

  /** Why the target takes no copies at all. */
  get targetProblem(): string | undefined {
    const name = this.#options.replica.config[SCHEDULE_TARGET_CONFIG]
    const target = this.#services.cluster.target(name)
    return target === undefined ? `the target topic ${name} does not exist` : target.problem
  }

  get lastReason(): string | null {
    return this.#lastReason
  }

  reasonOf(offset: number, errorCode: number): string {
    return this.#reasons.get(offset) ?? errorMessage(errorCode)
  }

  /** Sets the timer for the next round. It only reads, so a log's observer may call it. */
  wake(delayMsMin = 0): void {
    const { index, windows } = this.#options
    const isEmpty = index.size + windows.size === 0
    // Clocks are compared only while there are schedules.
    if (isEmpty) this.#isSkewed = false
    if (this.#isBusy || this.#isStopped || isEmpty) return
    const { clock, timers } = this.#services.env
    const mayDeliver =
      this.state === 'active' && this.#inFlight.count < COPIES_IN_FLIGHT_MAX && this.targetProblem === undefined
    const wakeMs = Math.min(
      mayDeliver ? index.nextWakeMs : Infinity,
      this.state === 'active' ? this.#appender.nextExpiryMs : Infinity,
    )
    const delayMs = Math.max(delayMsMin, Math.min(wakeMs - clock.nowMs(), CHECK_MS))
    const atMs = clock.monotonicMs() + delayMs
    if (this.#timer !== undefined && this.#timer.atMs <= atMs + 1) return
    this.#timer?.timer.cancel()
    const run = (): void => void this.#run()
    this.#timer = { timer: delayMs > 0 ? timers.after(delayMs, run) : timers.soon(run), atMs }
  }

  /** The caller must also call the index's `forgetLeaderState`, because attempts in flight no longer update it. */
  stop(): void {
    this.#stop.abort()
    this.#timer?.timer.cancel()
  }

  get #isStopped(): boolean {
    return this.#stop.signal.aborted
  }

  async #run(): Promise<void> {
    this.#timer = undefined
    this.#isBusy = true
    const delayMs = await this.#round().catch((error: unknown) => {
      this.#logBug(error)
      return CHECK_MS
    })
    this.#isBusy = false
    this.wake(delayMs)
  }

  /** Resolves to the least delay before the next round. */
  async #round(): Promise<number> {
    const { replica, isIndexComplete } = this.#options
    const { cluster, inFlight, env } = this.#services
    if (!(await this.#hasSoundClock())) return this.#isSkewed ? CHECK_MS : PAUSE_MS
    // A paused topic expires no deduplication windows either: promoting a cluster link waits until its source stops
    // appending.
    if (this.#isStopped || this.state !== 'active') return 0
    if (this.#appender.nextExpiryMs <= env.clock.nowMs()) {
      void this.#appender
        .expireWindows()
        .catch((error: unknown) => this.#logBug(error))
        .finally(() => this.wake())
    }
    this.#bounds ??= new SearchBounds(this.#services, replica.log)
    const name = replica.config[SCHEDULE_TARGET_CONFIG]
    const target = cluster.target(name)
    this.#endBackoffsIfChanged(target)
    if (target === undefined || target.problem !== undefined) return this.#reportTarget()
    if (this.#inFlight.bytes >= BYTES_MAX.partition || inFlight.bytes >= BYTES_MAX.node) return PAUSE_MS
    if (!isIndexComplete()) return PAUSE_MS
    const taken = this.#takeDue()
    if (taken.length === 0) return 0
    const searchOf = this.#bounds.forRound(target)
    // Reserve the round's memory while it reads, because many partitions may begin a round at once.
    this.#count(taken.length, BYTES_MAX.round)
    let due: DueSchedule[] = []
    try {
      // The barrier begins after the due times, so no other leader has acknowledged a cancellation before them.
      const barrier = replica.log.readBarrier()
      due = await this.#read(taken)
      const isLeader = (await barrier).kind === 'committed'
      this.#count(due.length, bytesOf(due))
      if (!isLeader) {
        for (const schedule of due) this.#putBack(schedule)
        this.#settle(due)
        return PAUSE_MS
      }
    } catch (error) {
      for (const ref of taken) this.#retryLater(ref, ErrorCode.UNKNOWN_SERVER_ERROR, INTERNAL_ERROR)
      throw error
    } finally {
      this.#count(-taken.length, -BYTES_MAX.round)
    }
    void this.#saveWindows(due.filter(({ ref }) => ref.holdsWindow))
    const route = { name, target, searchOf }
    const maySkip = ({ occurrence }: DueSchedule): boolean => occurrence?.rule.skipIfWaiting === true
    this.#send(
      due.filter((schedule) => !schedule.ref.holdsWindow && !maySkip(schedule)),
      route,
    )
    if (due.some(maySkip)) void this.#sendUnlessWaiting(due.filter(maySkip), route)
    return 0
  }

  #send(due: readonly DueSchedule[], { name, target, searchOf }: RoundTarget): void {
    for (const { partition, items } of this.#services.sender.batchesOf(due, target, this.#options.turn)) {
      const to = { topic: name, topicId: target.topicId, partition, search: searchOf(items, partition) }
      const sent = items.splice(0, this.#services.sender.allowance(to))
      const reason = `${name}-${partition}: earlier copies have not been committed in time`
      for (const { ref } of items) this.#retryLater(ref, ErrorCode.REQUEST_TIMED_OUT, reason)
      this.#settle(items)
      if (sent.length === 0) continue
      const asksEnd = target.config['remote.storage.enable'] && this.#bounds!.isOutdated(sent, to)
      const deliver = (): Promise<void> => this.#deliver(sent, to, { asksEnd })
      void this.#options.holders.whileSending(sent, deliver).finally(() => this.#settle(sent))
    }
  }

  async #sendUnlessWaiting(due: readonly DueSchedule[], route: RoundTarget): Promise<void> {
    const { replica, index, windows, counts } = this.#options
    const { env, cluster, cron } = this.#services
    let held = due
    try {
      const { waiting, unknown } = await backlogOf(due, route.target, {
        timers: env.timers,
        cluster,
        log: replica.log,
        windows,
      })
      const isHeld = (schedule: DueSchedule): boolean => waiting.has(schedule) || unknown.has(schedule)
      held = due.filter(isHeld)
      this.#send(
        due.filter((schedule) => !isHeld(schedule)),
        route,
      )
      const reason = `${route.name}: it is not known whether the last occurrence still waits`
      for (const { ref } of unknown) this.#retryLater(ref, ErrorCode.REQUEST_TIMED_OUT, reason)
      const [turns, nowMs] = [new Turns(env.timers), env.clock.nowMs()]
      const records: ConditionalRecord[] = []
      for (const schedule of this.#stillDue([...waiting.keys()], route.name, nowMs)) {
        if (schedule.occurrence!.rule.pattern !== undefined) await turns.take(CRON_STEPS)
        const copy = { ...waiting.get(schedule)!, topicId: route.target.topicId }
        const successors = this.#unlessInvalid(schedule.ref, () => successorsOfSkipped(schedule, copy, cron, nowMs))
        if (successors !== undefined) counts.skipped++
        for (const record of successors ?? []) records.push(conditionalRecord(index, schedule.ref, record, nowMs))
      }
      await this.#appender.append(records)
    } catch (error) {
      this.#logBug(error)
      for (const { ref } of held) this.#retryLater(ref, ErrorCode.UNKNOWN_SERVER_ERROR, INTERNAL_ERROR)
    }
    this.#settle(held)
  }

  async #hasSoundClock(): Promise<boolean> {
    const { replica } = this.#options
    const { peers, cluster, log } = this.#services
    peers.refresh(replica.log.voterSet)
    const verdict = await peers.check(replica.log.voterSet)
    this.#isSkewed = verdict === 'skewed'
    if (!this.#isSkewed || this.#isStopped) return verdict === 'agrees'
    const successor = peers.soundVoter(replica.log.voterSet)
    const fields = { topic: replica.topic, partition: replica.index, limitMs: CLOCK_SKEW_MS_MAX, successor }
    log.warn("this node's clock differs from the majority's, so it delivers no schedules; correct the clocks", fields)
    if (successor !== undefined) await cluster.transferLeadership(replica.log, successor)
    return false
  }

  /**
   * A back-off ends early if the target's configs have changed, or if the wall clock that it refers to was set back.
   */
  #endBackoffsIfChanged(target: TargetTopic | undefined): void {
    const hasChanged = target?.config !== this.#targetConfig
    this.#targetConfig = target?.config
    if (this.#backedOffAtMs === -Infinity) return
    if (!hasChanged && this.#services.env.clock.nowMs() >= this.#backedOffAtMs - CHECK_MS) return
    this.#backedOffAtMs = -Infinity
    this.#options.index.retryAll()
  }

  #reportTarget(): number {
    if (this.#options.index.nextWakeMs <= this.#services.env.clock.nowMs()) this.#warn(this.targetProblem)
    return CHECK_MS
  }

  async #saveWindows(items: readonly DueSchedule[]): Promise<void> {
    if (items.length === 0) return
    const nowMs = this.#services.env.clock.nowMs()
    if (!this.#isStopped) for (const { ref } of items) this.#options.index.onWindowSaved(ref)
    const records = items.flatMap((entry) => separationOf(entry, this.#options, nowMs))
    await this.#appender.append(records).catch((error: unknown) => this.#logBug(error))
    for (const schedule of items) this.#putBack(schedule)
    this.#settle(items)
  }

  #takeDue(): ScheduleRef[] {
    const nowMs = this.#services.env.clock.nowMs()
    const taken: ScheduleRef[] = []
    while (this.#inFlight.count + taken.length < COPIES_IN_FLIGHT_MAX) {
      const ref = this.#options.index.take(nowMs)
      if (ref === undefined) break
      taken.push(ref)
    }
    return taken
  }

  /**
   * Returns the copies in due order, and releases the schedules that could not be read or did not fit into the round.
   */
  async #read(taken: readonly ScheduleRef[]): Promise<DueSchedule[]> {
    const { replica, index } = this.#options
    const due = new Map<ScheduleRef, DueSchedule | undefined>()
    let roundBytes = 0
    await readSchedules(replica.log, this.#services.env.timers, taken, (ref, read) => {
      if (this.#isStopped) return false
      if (typeof read !== 'object' || read.key === null) {
        const reason = typeof read === 'string' ? read : 'it is not in the log'
        this.#retryLater(ref, ErrorCode.KAFKA_STORAGE_ERROR, `the schedule could not be read: ${reason}`)
        due.set(ref, undefined)
        return true
      }
      const schedule = this.#unlessInvalid(ref, () => dueScheduleOf(replica, ref, read))
      due.set(ref, schedule)
      return (roundBytes += schedule?.bytes ?? 0) < BYTES_MAX.round
    })
    if (this.#isStopped) return []
    for (const ref of taken) if (!due.has(ref)) index.release(ref)
    return taken.flatMap((ref) => due.get(ref) ?? [])
  }

  /** Resolves when no schedule of the batch is in flight any more. */
  async #deliver(batch: readonly DueSchedule[], to: CopyDestination, { asksEnd = false } = {}): Promise<void> {
    const { sender, env } = this.#services
    const bounds = this.#bounds!
    const fail = (failed: readonly DueSchedule[], errorCode: ErrorCode, message: string | null): void => {
      const reason = `${to.topic}-${to.partition}: ${message ?? errorMessage(errorCode)}`
      bounds.noteFailed(failed, to)
      for (const { ref } of failed) this.#retryLater(ref, errorCode, reason)
    }
    let [items, timestampMs] = [batch, 0]
    try {
      if (asksEnd) to = await bounds.fromCurrentEnd(to)
      const outcome = await sender.send(to, bytesOf(batch), () => {
        timestampMs = env.clock.nowMs()
        items = this.#stillDue(batch, to.topic, timestampMs)
        return items.length === 0 ? undefined : buildBatch(items.map(({ copy }) => ({ ...copy, timestampMs })))
      })
      if (outcome === undefined) return
      if (outcome.errorCode === ErrorCode.NONE) {
        const { searched, baseOffset } = outcome
        if (to.search !== undefined) bounds.noteCommitted(to, searched?.nextOffset ?? baseOffset + items.length)
        const copies = searched?.found ?? items.map((_, index) => ({ index, offset: baseOffset + index, timestampMs }))
        await this.#finish(items, to, copies)
        if (!searched || copies.length === items.length) return
        const found = new Set(copies.map(({ index }) => index))
        const search = { ...to.search!, fromOffset: searched.nextOffset }
        return await this.#deliver(
          items.filter((_, index) => !found.has(index)),
          { ...to, search },
        )
      }
      const stuck = items.filter((entry) => bounds.needsHistory(entry))
      if (isSearchFailure(outcome) && stuck.length < items.length && !asksEnd) {
        // The other copies need none of the records that can't be read.
        fail(stuck, outcome.errorCode, outcome.errorMessage)
        items = items.filter((entry) => !bounds.needsHistory(entry))
        const search = items.some(({ route }) => route !== undefined) ? to.search : undefined
        return await this.#deliver(items, { ...to, search }, { asksEnd: true })
      }
      if (items.length === 1 || !RECORD_ERRORS.has(outcome.errorCode))
        return fail(items, outcome.errorCode, outcome.errorMessage)
    } catch (error) {
      this.#logBug(error)
      return fail(items, ErrorCode.UNKNOWN_SERVER_ERROR, INTERNAL_ERROR)
    }
    await this.#deliver(items.slice(0, items.length >> 1), to)
    await this.#deliver(items.slice(items.length >> 1), to)
  }

  /** The last check before a copy is sent. It puts back the schedules that fail it. */
  #stillDue(batch: readonly DueSchedule[], target: string, nowMs: number): DueSchedule[] {
    const { replica, index, isIndexComplete } = this.#options
    const mayDeliver =
      !this.#isStopped &&
      this.state === 'active' &&
      replica.config[SCHEDULE_TARGET_CONFIG] === target &&
      isIndexComplete() &&
      this.#services.peers.agrees(replica.log.voterSet)
    return batch.filter((schedule) => {
      const isDue = mayDeliver && schedule.ref.dueMs <= nowMs && index.isNewest(schedule.ref)
      if (!isDue) this.#putBack(schedule)
      return isDue
    })
  }

  /**
   * Ends the schedules that have `copies`. They stay in flight until then, or a full disk would repeat their copies.
   */
  async #finish(items: readonly DueSchedule[], to: CopyDestination, copies: readonly FoundCopy[]): Promise<void> {
    const { index, windows, counts } = this.#options
    const { env, cron } = this.#services
    const [turns, nowMs] = [new Turns(env.timers), env.clock.nowMs()]
    const records: ConditionalRecord[] = []
    counts.delivered += copies.length
    for (const { index: i, offset, timestampMs } of copies) {
      assert(offset >= 0, 'an acknowledged copy has an offset')
      const schedule = items[i]!
      if (schedule.occurrence?.rule.pattern !== undefined) await turns.take(CRON_STEPS)
      this.#reasons.delete(schedule.ref.offset)
      const receipt = { ...to, scheduleOffset: schedule.ref.offset, offset }
      const successors = this.#unlessInvalid(schedule.ref, () =>
        successorsOf(schedule, receipt, cron, Math.min(timestampMs, nowMs)),
      )
      if (schedule.route !== undefined) records.push(...deduplicationsAfterCopy(schedule, receipt, windows, nowMs))
      for (const record of successors ?? []) records.push(conditionalRecord(index, schedule.ref, record, nowMs))
    }
    await this.#appender.append(records)
  }

  /** The leader that accepted a rule may have known a time zone that this node lacks. */
  #unlessInvalid<T>(ref: ScheduleRef, work: () => T): T | undefined {
    try {
      return work()
    } catch (error) {
      if (!(error instanceof InvalidScheduleError)) throw error
      this.#retryLater(ref, ErrorCode.INVALID_RECORD, error.message)
      return undefined
    }
  }

  #retryLater(ref: ScheduleRef, errorCode: ErrorCode, reason: string): void {
    if (this.#isStopped) return
    const { index, counts } = this.#options
    const policy = isRetriable(errorCode) ? BACKOFF.transient : BACKOFF.refused
    const delayMs = backoffMs(policy, ref.failures + 1)
    const nowMs = this.#services.env.clock.nowMs()
    this.#backedOffAtMs = Math.max(this.#backedOffAtMs, nowMs)
    index.release(ref, { errorCode, retryAtMs: nowMs + delayMs })
    counts.failed++
    this.#lastReason = reason
    this.#reasons.delete(ref.offset)
    this.#reasons.set(ref.offset, reason)
    if (this.#reasons.size > REASONS_MAX) this.#reasons.delete(this.#reasons.keys().next().value!)
    // Short failures are normal during a leader election.
    if (delayMs >= CHECK_MS) this.#warn(reason)
  }

  #putBack(schedule: DueSchedule): void {
    if (!this.#isStopped) this.#options.index.release(schedule.ref)
  }

  #settle(items: readonly DueSchedule[]): void {
    this.#count(-items.length, -bytesOf(items))
    this.wake()
  }

  #count(count: number, bytes: number): void {
    this.#inFlight.count += count
    this.#inFlight.bytes += bytes
    this.#services.inFlight.bytes += bytes
  }

  #warn(reason: string | undefined): void {
    const { topic, index: partition } = this.#options.replica
    this.#services.log.warn('schedules could not be delivered; they are kept and retried', { topic, partition, reason })
  }

  #logBug(error: unknown): void {
    const { topic, index: partition } = this.#options.replica
    const fields = { topic, partition, error: stackOfError(error) }
    this.#services.env.log.error('scheduled delivery failed unexpectedly; please report this', fields)
  }
}

const bytesOf = (items: readonly DueSchedule[]): number => items.reduce((sum, { bytes }) => sum + bytes, 0)
