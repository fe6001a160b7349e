// Runs the days of one seed. Returns what Prometheus would have scraped, beside the duty of each group's alerts.

import assert from 'node:assert/strict'
import type { GroupTracker } from '#kafka/lag/group-tracker.ts'
import { Application } from './application.ts'
import { Judge, type Tally } from './judge.ts'
import { ModelCluster } from './model-cluster.ts'
import { type ClusterEvent, drawPlan, HOUR, MINUTE, STEP } from './plan.ts'

export const SCRAPE_INTERVAL = MINUTE

export interface Outcome {
  /** By series, one value per scrape. A scrape without the series leaves a hole. */
  readonly series: Map<string, (number | undefined)[]>
  /** The first of each group. */
  readonly problems: Map<string, string>
}

export const timeText = (seconds: number): string => `second ${seconds}`

/** Stops at second `end`. `trace` names a group whose every change is printed. */
export async function runDays(
  seed: number,
  tally: Tally,
  { end, trace }: { end: number; trace: string | undefined },
): Promise<Outcome> {
  const plan = drawPlan(seed)
  const cluster = new ModelCluster()
  const outcome: Outcome = { series: new Map(), problems: new Map() }
  let now = 0
  const judged = plan.applications.map((applicationPlan) => {
    const { name } = applicationPlan
    const application = new Application(applicationPlan, cluster)
    cluster.applications.push(application)
    const report = (problem: string): void => {
      if (!outcome.problems.has(name)) outcome.problems.set(name, `${name} at ${timeText(now)}: ${problem}`)
    }
    if (name === trace) console.log({ ...applicationPlan, events: undefined })
    return { application, judge: new Judge(application, tally, report), report, traced: '', chartPoints: 0 }
  })
  const record = (series: string, value: number): void => {
    if (!outcome.series.has(series)) outcome.series.set(series, [])
    outcome.series.get(series)![now / SCRAPE_INTERVAL] = value
  }
  cluster.start({ keepsLogs: false, isInherited: false })
  let outage: { readonly kind: ClusterEvent; readonly until: number } | undefined
  let snapshot = { at: 0, restore: cluster.snapshot() }
  const progressOf = ({ group }: Application, includeHistory = false) =>
    (cluster.monitor?.trackerOf(group) as GroupTracker | undefined)?.progress(includeHistory)
  const chartPointsOf = (application: Application): number =>
    progressOf(application, true)?.history[0]?.lags.filter((lag) => lag !== null).length ?? 0

  for (; now < end; now += STEP) {
    const event = plan.events.get(now)
    if (event !== undefined) {
      for (const one of judged) one.chartPoints = event.kind === 'restart' ? chartPointsOf(one.application) : 0
      await cluster.stop(event.kind)
      outage = { kind: event.kind, until: now + event.downSeconds }
      if (event.kind === 'restore-snapshot') snapshot.restore()
      for (const { application, judge } of judged) {
        judge.noteOutage(now, event.downSeconds)
        if (event.kind !== 'restore-snapshot') continue
        application.loseSince(snapshot.at)
        application.runs = 0
        judge.noteUpheaval(now)
      }
      if (trace !== undefined) console.log(now, event)
    }
    if (outage?.until === now) {
      cluster.start({ keepsLogs: outage.kind === 'move-coordinator', isInherited: true })
      outage = undefined
    }
    if (now % HOUR === 0 && outage === undefined) snapshot = { at: now, restore: cluster.snapshot() }
    if (outage === undefined) for (const { application, judge } of judged) step(application, judge, cluster, now, trace)
    await cluster.time.advance(STEP * 1000)
    for (const one of judged) {
      const { application, judge } = one
      const { name } = application.plan
      const duty = judge.duty(now)
      const rows = progressOf(application)?.partitions ?? []
      if (rows.length > 0) judge.check(now + STEP, rows, duty)
      if (rows.length > 0 && one.chartPoints > 0) {
        if (chartPointsOf(application) < one.chartPoints - 10) one.report('its chart has not survived the restart')
        one.chartPoints = 0
      }
      if (duty !== undefined && now % SCRAPE_INTERVAL === 0) record(`duty{group="${name}"}`, duty)
      if (application.incident?.trouble === 'slow' && now % SCRAPE_INTERVAL === 0) record(`is_slow{group="${name}"}`, 1)
      if (name !== trace) continue
      const verdicts = rows.map(({ status, cause, retentionRisk }) => `${status}/${cause?.kind}/${retentionRisk?.by}`)
      const line = `${application.incident?.trouble} duty ${duty} ${verdicts.join(' ')}`
      if (line !== one.traced) console.log(now, line, `lag ${application.lag} for ${rows[0]?.lagSeconds} s`)
      one.traced = line
    }
    if (now % SCRAPE_INTERVAL === 0) for (const [series, value] of cluster.scrape()) record(series, value)
  }
  assert.deepEqual(cluster.log.lines, [])
  return outcome
}

function step(application: Application, judge: Judge, cluster: ModelCluster, now: number, trace?: string): void {
  const { name, events, producer } = application.plan
  const event = events.get(now)
  if (event !== undefined && application.apply(event, now)) {
    if (event === 'move-leader') judge.noteOutage(now, 0)
    if (event === 'recreate' || event === 'accept-loss') judge.noteUpheaval(now)
    if (event === 'trim') judge.noteTrim(now)
    if (name === trace) console.log(now, event)
  }
  if (now === producer.growsAt) judge.noteGrowth()
  application.produce(now)
  for (const [index, log] of application.logs.entries()) {
    const { committed } = application.cursors[index]!
    const wasKept = committed >= log.start
    log.applyRetention(cluster.time.nowMs())
    if (wasKept && committed < log.start && now < application.plan.unsubscribesAt) judge.checkLoss(now, index)
  }
  application.consume(now)
}
