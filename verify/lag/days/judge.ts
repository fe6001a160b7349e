// Compares what the monitor says of one application with what the model knows, and states what the alerts must do.

import { firstSuspectOffset, type PartitionProgress } from '#foundation/base/features/group-progress.ts'
import type { Application } from './application.ts'
import { HOUR, type Incident, MINUTE, STEP } from './plan.ts'

/** What the alerts of a group must do: be silent, not resolve once they fire, or fire. */
export const Duty = { silent: 0, stay: 1, fire: 2 } as const

const ALERT_WITHIN = 10 * MINUTE
/** A verdict is one round old, and a quiet group is sampled less often. */
const STALE = 4 * STEP
/** How long alerts may go on after a group has caught up, and after it has missed or skipped records. */
const AFTERMATH = { recovery: 15 * MINUTE, omission: 75 * MINUTE }

export interface Tally {
  incidents: number
  healthyHours: number
  losses: number
  omissions: number
}

interface Forecast {
  readonly at: number
  readonly lossAt: number
}

export class Judge {
  readonly #application: Application
  readonly #report: (problem: string) => void
  readonly #tally: Tally
  #incident: Incident | undefined
  /** Since when the incident has shown in the offsets, and the time that outages add to its deadline. */
  #visibleAt: number | undefined
  #excused = 0
  #isCounted = false
  #hasBegunCleanly = false
  #isRecovering = false
  #silentFrom = 0
  #outageAt = -Infinity
  #lostAt = -Infinity
  #judgedOmissions = 0
  /** By partition: the forecast for its committed offset that promises the latest loss. */
  readonly #forecasts = new Map<number, Forecast & { readonly offset: number }>()

  constructor(application: Application, tally: Tally, report: (problem: string) => void) {
    this.#application = application
    this.#tally = tally
    this.#report = report
  }

  /** The nodes are down, or a leader or the coordinator moves. */
  noteOutage(now: number, seconds: number): void {
    this.#outageAt = now + seconds
    this.#excused += seconds
  }

  /** An operator or a disaster has changed the backlog, so the incident must show itself again. */
  noteUpheaval(now: number): void {
    this.#visibleAt = undefined
    this.#hasBegunCleanly = false
    this.#isRecovering = true
    this.#lostAt = now
    this.#forecasts.clear()
  }

  /** A slow consumer that is left with less than a batch may catch up before the next, as a healthy one does. */
  noteTrim(now: number): void {
    const { incident, plan, logs, cursors } = this.#application
    const batch = plan.producer.rate * plan.producer.period
    const isRelieved = logs.every(({ start, end }, index) => start > cursors[index]!.position && end - start < batch)
    if (incident?.trouble === 'slow' && isRelieved) this.noteUpheaval(now)
  }

  /** Undefined while the alerts may do either. */
  duty(now: number): number | undefined {
    const { plan, incident, logs, cursors, omissions, runs, hasOnlyFailed } = this.#application
    if (incident !== this.#incident) {
      this.#hasBegunCleanly = !this.#isRecovering && now >= this.#silentFrom
      this.#incident = incident
      this.#visibleAt = undefined
      this.#isCounted = false
    }
    const isLosing = cursors.some(({ committed }, index) => committed >= 0 && committed < logs[index]!.start)
    if (now >= plan.unsubscribesAt) return now >= this.#silentFrom && !this.#isRecovering ? Duty.silent : undefined
    if (isLosing || omissions.at(-1)?.at === now) {
      if (isLosing || omissions.at(-1)?.by !== 'reset') this.#silentFrom = now + AFTERMATH.omission
      // A jump ends a slow consumer's backlog, even before it is committed.
      const hasJumped = !isLosing || cursors.every(({ position }, index) => position >= logs[index]!.end)
      if (hasJumped && incident?.trouble === 'slow') this.noteUpheaval(now)
    }
    if (incident !== undefined) return this.#dutyIn(incident, now)
    // A periodic job looks stopped until it has shown its schedule.
    this.#isRecovering ||= plan.client === 'periodic' && runs < 4
    if (this.#isRecovering) {
      this.#silentFrom = Math.max(this.#silentFrom, now + AFTERMATH.recovery)
      this.#isRecovering = hasOnlyFailed || cursors.some(({ position }, index) => position < logs[index]!.end)
    }
    if (now < this.#silentFrom) return undefined
    this.#tally.healthyHours += STEP / HOUR
    return Duty.silent
  }

  #dutyIn(incident: Incident, now: number): number | undefined {
    const { client, interval } = this.#application.plan
    this.#isRecovering = true
    if (this.#visibleAt === undefined && this.#isVisible(incident, now)) [this.#visibleAt, this.#excused] = [now, 0]
    if (this.#visibleAt === undefined) return undefined
    // Nothing can be seen sooner than the next commit, and growth takes several.
    const commits = incident.trouble === 'slow' ? 5 : 2
    const allowance = client === 'periodic' ? 1.25 * interval : interval > 30 ? commits * interval : 0
    if (now < this.#visibleAt + ALERT_WITHIN + allowance + this.#excused)
      return this.#hasBegunCleanly ? Duty.stay : undefined
    if (!this.#isCounted) this.#tally.incidents++
    this.#isCounted = true
    return Duty.fire
  }

  #isVisible({ trouble, from }: Incident, now: number): boolean {
    const { plan, logs, cursors, batches } = this.#application
    const { period } = plan.producer
    // One large batch is no incident. It takes the next to show that the consumer is too slow, or two small ones.
    if (trouble === 'slow' && period > 0)
      return batches.filter((at) => at >= Math.max(from, this.#lostAt)).length >= (period >= HOUR ? 2 : 3)
    if (trouble === 'fail')
      return cursors.some(
        ({ position }, index) => (logs[index]!.appendedAt(position - 5) ?? 0) > Math.max(from, this.#lostAt),
      )
    // Without any offset, only a crash loop tells a broken consumer from one that keeps its offsets elsewhere.
    if (trouble === 'crash-loop' && from === 0) return now > 0
    return cursors.some(
      ({ committed, position }, index) => committed >= 0 && Math.max(committed + 1, position) < logs[index]!.end,
    )
  }

  /** Call with the monitor's last verdicts, before the next step changes the model. */
  check(now: number, rows: readonly PartitionProgress[], duty: number | undefined): void {
    const { incident, plan, logs, cursors } = this.#application
    if (rows.length !== logs.length) return
    const isStill = duty === Duty.fire && incident?.trouble !== 'slow'
    if (isStill && rows.every(({ status }) => status === 'ok')) this.#report(`it is ok during "${incident?.trouble}"`)
    for (const row of rows) {
      const { partition, cause, status, oldestUnreadOffset } = row
      const { committed, blocker } = cursors[partition]!
      if (cause?.kind === 'unsubscribed' && now < plan.unsubscribesAt) this.#report('it has not unsubscribed')
      if (cause?.kind === 'failing' && duty === Duty.silent) this.#report('its jobs do not fail')
      if (oldestUnreadOffset !== committed) continue
      this.#checkWait(now, row, isStill && incident?.trouble !== 'trickle' && incident?.trouble !== 'fail')
      if (
        status === 'stuck' &&
        plan.client !== 'share' &&
        (blocker ?? Infinity) < firstSuspectOffset({ committed, oldestUnreadOffset })
      )
        this.#report(`the record that blocks it, ${blocker}, is not among the suspects`)
      const lossAt = now - STALE + (row.retentionRisk?.secondsLeft ?? NaN)
      const known = this.#forecasts.get(partition)
      if (!Number.isNaN(lossAt) && this.#isPredictable(now) && (known?.offset !== committed || lossAt > known.lossAt))
        this.#forecasts.set(partition, { at: now, lossAt, offset: committed })
    }
    this.#checkOmissions(now, rows)
  }

  #checkWait(
    now: number,
    { partition, lagSeconds, isLagSecondsLowerBound }: PartitionProgress,
    isStill: boolean,
  ): void {
    const { logs, cursors } = this.#application
    const wait = now - (logs[partition]!.appendedAt(cursors[partition]!.committed) ?? now)
    const slack = STALE + 0.08 * wait
    if (lagSeconds === null || now - this.#lostAt < HOUR) return
    // What a coordinator has known of a group that stands still, the next one must know too.
    const least = isLagSecondsLowerBound
      ? isStill
        ? 0.8 * Math.min(wait, now - this.#visibleAt!) - 5 * MINUTE
        : 0
      : wait - slack
    if (lagSeconds > wait + slack || lagSeconds < least)
      this.#report(`its lag in time is ${wait} s, not ${lagSeconds} s`)
  }

  /** Whether the partition's past shows how it will grow: two batches, at the size that records will have. */
  #isPredictable(now: number): boolean {
    const { plan, batches } = this.#application
    const { period, growsAt, writeSeconds } = plan.producer
    if (plan.retention.bytes < 0) return true
    const since = Math.max(this.#lostAt, now >= growsAt ? growsAt : 0)
    if (period === 0) return now - since >= STALE && now - this.#outageAt >= STALE
    return batches.filter((at) => at > since && at + writeSeconds + STALE < now).length >= 2
  }

  /** Call when retention has deleted the record at a committed offset. */
  checkLoss(now: number, partition: number): void {
    const { plan, cursors, incident, logs } = this.#application
    const { committed } = cursors[partition]!
    const forecast = this.#forecasts.get(partition)
    const { growsAt } = plan.producer
    const hasStoodStill = incident !== undefined && incident.trouble !== 'slow' && incident.trouble !== 'trickle'
    const isOwed =
      hasStoodStill && now - Math.max(incident.from, logs[partition]!.appendedAt(committed)!) > ALERT_WITHIN
    if (forecast?.offset !== committed) {
      if (isOwed && this.#isPredictable(now - ALERT_WITHIN) && !(growsAt <= now && growsAt > incident.from))
        this.#report('it lost records to retention without a warning')
      return
    }
    this.#tally.losses++
    const hasGrownSince = plan.retention.bytes >= 0 && growsAt > forecast.at && growsAt <= now
    if (forecast.lossAt > now && !hasGrownSince)
      this.#report(`it was promised ${forecast.lossAt - forecast.at} s until retention, but had ${now - forecast.at} s`)
  }

  /** The producer's records have grown, so the earlier forecasts are void. */
  noteGrowth(): void {
    this.#forecasts.clear()
  }

  #checkOmissions(now: number, rows: readonly PartitionProgress[]): void {
    const { omissions, plan, cursors } = this.#application
    for (const { partition, skipped } of rows) {
      if (skipped === null) continue
      const real = omissions.filter((one) => one.partition === partition && one.by === skipped.by)
      // No broker sees which of its fetches a consumer had processed before it was restarted.
      const isRestarted = real.some(({ committedAt }) => committedAt === Infinity)
      // Nor does a new coordinator know whether an added partition's earlier readers were members.
      const isInherited = partition > 0 && real.length > 0 && this.#outageAt >= cursors[partition]!.addedAt
      const isBound = skipped.isUpperBound && (isRestarted || isInherited)
      if (!isBound && skipped.records > real.reduce((sum, one) => sum + one.skipped, 0))
        this.#report(`${skipped.by} has not skipped ${skipped.records} records`)
    }
    const omission = omissions[this.#judgedOmissions]
    if (omission?.committedAt === undefined) return
    if (omission.committedAt < Infinity && now < omission.committedAt + 2 * STALE) return
    this.#judgedOmissions++
    const { at, committedAt, partition, deleted, skipped, by } = omission
    const row = rows[partition]
    // Only the leader has seen the fetches, and only a commit shows where the consumer is.
    const since = deleted > 0 || by === 'reset' ? at : (cursors[partition]?.addedAt ?? 0)
    const isForgotten = Math.max(this.#outageAt, this.#lostAt) >= since - STEP
    const isCommitted = committedAt < Infinity && (cursors[partition]?.committed ?? -1) >= 0
    if (row === undefined || isForgotten || !isCommitted || now >= plan.unsubscribesAt) return
    this.#tally.omissions++
    if (skipped > 0 && (row.skipped?.by !== by || row.skipped.records < skipped))
      this.#report(`${by} has skipped ${skipped} records, but it shows ${JSON.stringify(row.skipped)}`)
    if (row.missedRecords < deleted) this.#report(`it has missed ${deleted} records, not ${row.missedRecords}`)
    if (by === 'reset' && row.status === 'missed' && now >= this.#silentFrom)
      this.#report('a reset counts as an accident')
  }
}
