// The partition leader's side of a share group's rate and concurrency limits. A share partition's gate requests permits
// from the ledger for its waiting fetches (*askers*). Each request also reports how many permits were used and how many
// records are locked. One request is in flight at a time, and sending it gives up all unused permits. A request is for
// at most one limiter.
//
// A worker fetches from one node at a time, so its demand comes and goes. A partition that has long been refused is
// *starved*, and keeps asking while its worker is away. Otherwise the partitions whose workers always wait would get
// every permit.

import { assert } from '#foundation/base/assert.ts'
import type { TopicLimits } from '#foundation/base/config/topic/limit-configs.ts'
import type { RateLimit } from '#foundation/base/features/queue-limits.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { NO_RATE_LIMIT, type PermitGrant, type PermitRequest } from './limit-formats.ts'

export interface GatedPartition {
  readonly acquiredCount: number
  readonly limits: TopicLimits | undefined
  readonly lockMs: number
  readonly records: { backlog(): number } | undefined
  readonly source: { confirmLeadership(): Promise<ErrorCode> }
  wakeSoon(): void
}

export interface LimitGateOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly partition: GatedPartition
  readonly identity: Pick<PermitRequest, 'partition' | 'leaderEpoch' | 'gate'>
  /** Resolves with undefined if the outcome is unknown. Never rejects. */
  readonly send: (request: PermitRequest) => Promise<PermitGrant | undefined>
}

export interface PermitAsker {
  /** Called when the ledger has responded, or takes too long. */
  wake(): void
}

interface Demand {
  readonly count: number
  readonly limiter: RateLimit
  readonly key: string
  isAnswered: boolean
}

/** A report waits this long for a fetch, so that one request frees a slot and asks for it again. */
const REPORT_DELAY_MS = 5
/** Permits are kept this long for a fetch that can't use them yet, such as while its records are read. */
const HOLD_MS = 500
/** A fetch that is due waits no longer than this for the ledger. */
const RESPONSE_WAIT_MS = 500
const RETRY_AFTER_FAILURE_MS = 500
/** A partition counts as limited for this long after a refusal. This exceeds the interval at which it asks again. */
const LIMITED_MS = 3000
/** After refusals for this long, a permit may stay idle until the partition's worker returns. */
const STARVED_MS = 3000
/** How long a starved partition asks on behalf of a worker that has left. */
const ABSENCE_MS = 1000
/**
 * Locks are reported twice per lock duration, but at most this often. The ledger then keeps counting them even if its
 * own requests for a report are lost.
 */
const HEARTBEAT_MS_MIN = 2000
const INT32_MAX = 2 ** 31 - 1

/** Stands for the worker that has left a starved partition. */
const ABSENT: PermitAsker = { wake: () => undefined }

const keyOf = ({ max, durationMs }: RateLimit): string => `${max}/${durationMs}`

export class LimitGate {
  readonly #options: LimitGateOptions
  /** The number of records that were already locked when the gate was created. */
  readonly #inherited: number
  /** In arrival order. */
  readonly #demands = new Map<PermitAsker, Demand>()
  /** The refused limiters, by `keyOf`. The gate asks for them again at `#retryAtMs`, or when capacity may be free. */
  readonly #refused = new Set<string>()
  #retryAtMs = Infinity
  #refusedAtMs = -Infinity
  /** The first of the refusals since a permit was last used. */
  #waitingSinceMs = Infinity
  #absentUntilMs = 0
  /** -Infinity unless the latest request has failed. */
  #failedAtMs = -Infinity
  #permits = { count: 0, key: '', heldUntilMs: 0 }
  #used = 0
  #sequence = 0
  #reportedRunning = 0
  #heartbeatAtMs = Infinity
  #owesReport: boolean
  #request: 'none' | 'sent' | 'overdue' = 'none'
  #timer: Timer | undefined
  #timerDueMs = Infinity
  #isClosed = false

  constructor(options: LimitGateOptions) {
    this.#options = options
    this.#inherited = options.partition.acquiredCount
    // The ledger may still count the records that an earlier leader had locked.
    this.#owesReport = options.partition.limits?.concurrency !== undefined
    this.#schedule()
  }

  /** Whether a limit has recently held records back. */
  get isLimiting(): boolean {
    return this.#nowMs - this.#refusedAtMs < LIMITED_MS
  }

  /** Notes that `asker` wants `count` records until it withdraws, and returns how many it may acquire now. */
  ask(asker: PermitAsker, count: number, limiter: RateLimit = NO_RATE_LIMIT): number {
    if (!this.#demands.has(asker)) {
      this.#demands.delete(ABSENT)
      this.#demands.set(asker, { count, limiter, key: keyOf(limiter), isAnswered: false })
      this.#schedule()
    }
    return Math.min(count, this.permitsFor(limiter))
  }

  permitsFor(limiter: RateLimit = NO_RATE_LIMIT): number {
    const { count, key, heldUntilMs } = this.#permits
    // Check the expiry here too, because the timer fires late if the process was frozen.
    return key === keyOf(limiter) && this.#nowMs < heldUntilMs ? count : 0
  }

  /** Whether the ledger is about to respond to the asker's demand for the first time. The asker is woken then. */
  isAskingFor(asker: PermitAsker): boolean {
    const demand = this.#demands.get(asker)
    const isFailing = this.#request === 'overdue' || this.#failedAtMs > -Infinity
    return demand?.isAnswered === false && !isFailing && !this.#refused.has(demand.key)
  }

  withdraw(asker: PermitAsker): void {
    const demand = this.#demands.get(asker)
    if (demand === undefined) return
    this.#demands.delete(asker)
    if (this.#demands.size === 0 && this.isLimiting && this.#nowMs - this.#waitingSinceMs >= STARVED_MS) {
      this.#demands.set(ABSENT, { ...demand, count: 1 })
      this.#absentUntilMs = this.#nowMs + ABSENCE_MS
    }
    this.#schedule()
  }

  /** Call it synchronously after `ask` or `permitsFor`, with the number of records that were acquired. */
  use(count: number): void {
    assert(count <= this.#permits.count, 'records were acquired without a permit')
    this.#permits.count -= count
    this.#used += count
    this.#waitingSinceMs = Infinity
    this.#schedule()
  }

  /** Call it when locks may have ended. */
  onLocksChanged(): void {
    if (this.#running < this.#reportedRunning) this.#forgetRefusals()
    this.#schedule()
  }

  /** Call it when the ledger asks for a report, or the limits have changed. */
  reportSoon(): void {
    this.#owesReport = true
    this.#forgetRefusals()
    this.#schedule()
  }

  /** Resolves after the last report, if one is needed. */
  close(): Promise<unknown> | undefined {
    this.#isClosed = true
    this.#timer?.cancel()
    const isSettled = !this.#isReportDue && this.#request === 'none' && this.#refused.size === 0
    this.#permits.count = 0
    return isSettled ? undefined : this.#options.send(this.#nextRequest(0, NO_RATE_LIMIT))
  }

  get #nowMs(): number {
    return this.#options.env.clock.monotonicMs()
  }

  get #running(): number {
    const { partition } = this.#options
    return partition.limits?.concurrency === undefined ? 0 : partition.acquiredCount
  }

  get #isReportDue(): boolean {
    return this.#owesReport || this.#running !== this.#reportedRunning
  }

  #nextDemand(): Demand | undefined {
    const open = [...this.#demands.values()].filter(({ key }) => !this.#refused.has(key))
    return open.find(({ isAnswered }) => !isAnswered) ?? open[0]
  }

  #forgetRefusals(): void {
    if (this.#refused.size === 0) return
    this.#refused.clear()
    this.#retryAtMs = Infinity
    // If no fetch wants records any more, the report gives up the partition's place in line.
    this.#owesReport = true
    this.#options.partition.wakeSoon()
  }

  /** When the next request is due. */
  #dueMs(): number {
    const { count, key, heldUntilMs } = this.#permits
    if (count > 0 && [...this.#demands.values()].some((demand) => demand.key === key)) return heldUntilMs
    if (this.#nextDemand() !== undefined) return this.#nowMs
    return Math.min(this.#retryAtMs, this.#isReportDue ? this.#nowMs + REPORT_DELAY_MS : this.#heartbeatAtMs)
  }

  #schedule(): void {
    if (this.#isClosed || this.#request !== 'none') return
    const dueMs = Math.max(this.#dueMs(), this.#failedAtMs + RETRY_AFTER_FAILURE_MS)
    if (dueMs >= this.#timerDueMs) return
    const { timers } = this.#options.env
    const delayMs = Math.ceil(dueMs - this.#nowMs)
    const send = (): void => void this.#send()
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    this.#timer = delayMs > 0 ? timers.after(delayMs, send) : timers.soon(send)
  }

  async #send(): Promise<void> {
    const { env, partition } = this.#options
    if (this.#timerDueMs >= this.#retryAtMs) this.#forgetRefusals()
    this.#timerDueMs = Infinity
    this.#request = 'sent'
    const hasStayedAway = this.#permits.count > 0 || this.#nowMs >= this.#absentUntilMs
    if (hasStayedAway && this.#demands.delete(ABSENT)) this.#waitingSinceMs = Infinity
    this.#permits.count = 0
    this.#timer = env.timers.after(RESPONSE_WAIT_MS, () => {
      this.#request = 'overdue'
      this.#wakeAskers()
    })
    const backlog = partition.records?.backlog() ?? 0
    const { key, limiter = NO_RATE_LIMIT } = this.#nextDemand() ?? {}
    const demands = [...this.#demands.values()].filter((demand) => demand.key === key)
    const total = demands.reduce((sum, { count }) => sum + count, 0)
    const wanted = Math.min(total, backlog, INT32_MAX)
    const grant = await this.#exchange(this.#nextRequest(wanted, limiter))
    if (this.#isClosed) return
    this.#timer.cancel()
    for (const demand of demands) demand.isAnswered = true
    this.#onResponse(grant, wanted > 0 ? key : undefined)
    this.#wakeAskers()
    // An asker that waits for something else does not withdraw. It asks again when there are records.
    if (backlog === 0 && (partition.records?.backlog() ?? 0) === 0) this.#demands.clear()
    partition.wakeSoon()
    this.#request = 'none'
    this.onLocksChanged()
  }

  /** A late grant needs proof of leadership, because a successor may have counted its permits as used long ago. */
  async #exchange(request: PermitRequest): Promise<PermitGrant | undefined> {
    const { partition, send } = this.#options
    const sentAtMs = this.#nowMs
    const grant = await send(request)
    if (grant === undefined || grant.permits === 0 || this.#nowMs - sentAtMs < RESPONSE_WAIT_MS) return grant
    return (await partition.source.confirmLeadership()) === ErrorCode.NONE ? grant : undefined
  }

  /** `key` is undefined if the request was only a report. */
  #onResponse(grant: PermitGrant | undefined, key: string | undefined): void {
    const nowMs = this.#nowMs
    this.#failedAtMs = grant === undefined ? nowMs : -Infinity
    if (grant === undefined) {
      this.#owesReport = true
    } else if (key !== undefined && grant.permits > 0) {
      this.#permits = { count: grant.permits, key, heldUntilMs: nowMs + HOLD_MS }
      this.#owesReport = true
    } else if (key !== undefined) {
      this.#waitingSinceMs = this.isLimiting ? Math.min(this.#waitingSinceMs, nowMs) : nowMs
      this.#refusedAtMs = nowMs
      // The ledger has asked for a report meanwhile, so the refusal may be out of date.
      if (this.#owesReport) return
      this.#refused.add(key)
      this.#retryAtMs = Math.min(this.#retryAtMs, nowMs + grant.retryInMs)
    }
  }

  #nextRequest(wanted: number, limiter: RateLimit): PermitRequest {
    const { identity, partition } = this.#options
    this.#owesReport = false
    this.#reportedRunning = this.#running
    const heartbeatMs = this.#reportedRunning > 0 ? Math.max(partition.lockMs / 2, HEARTBEAT_MS_MIN) : Infinity
    this.#heartbeatAtMs = this.#nowMs + heartbeatMs
    return {
      ...identity,
      sequence: ++this.#sequence,
      used: this.#used,
      running: this.#reportedRunning,
      inherited: this.#inherited,
      wanted,
      limiter,
      concurrency: partition.limits?.concurrency ?? 0,
      rate: partition.limits?.rate ?? NO_RATE_LIMIT,
      lockMs: partition.lockMs,
    }
  }

  #wakeAskers(): void {
    for (const asker of [...this.#demands.keys()]) asker.wake()
  }
}
