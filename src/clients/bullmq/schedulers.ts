// BullMQ's job schedulers, as repeating schedules of the brokers. In BullMQ, a worker adds a scheduler's next job when it
// takes one, so that a crash between two writes would end the series here. That next job is instead only reported.

import { sentPatternOf } from '#foundation/base/features/cron-days.ts'
import { REPEAT_EVERY_MS_MIN } from '#foundation/base/features/schedule-terms.ts'
import { findScheduleTopic, listSchedules } from '#clients/client/admin/schedules.ts'
import type { JobScheduler, RepeatOptions } from '#clients/queue/types.ts'
import { poll } from '#foundation/env/retry.ts'
import { BULLMQ_HEADER, envelopeOf, type JobEnvelope } from './job-form.ts'
import type { QueueStore } from './queue-store.ts'
import { unsupported } from './refusals.ts'
import type { BullJobOptions, BullRepeat, JobJson } from './types.ts'

export interface SchedulerUpsert {
  readonly id: string
  readonly name: string
  readonly data: string
  readonly template: BullJobOptions
  readonly times: BullRepeat & { readonly startDate?: number; readonly endDate?: number }
  /** When BullMQ expects the first job of a pattern. */
  readonly nextMs: number | undefined
  /** The time of the call, by BullMQ's clock. */
  readonly nowMs: number
}

type Scheduler = JobScheduler<string>

/** The brokers count a scheduler's jobs from its last upsert, and BullMQ from its first. */
type SchedulerEnvelope = JobEnvelope & { readonly earlierCount?: number | undefined }

/** How long `promote` waits for the brokers to add the job. */
const PROMOTION = { delay: { firstMs: 2, maxMs: 100 }, timeoutMs: 5000 }

const nextJobIdOf = ({ key, next }: Pick<Scheduler, 'key' | 'next'>): string => `repeat:${key}:${next}`

/** Undefined unless the id is that of a scheduler's job. */
export const schedulerIdOf = (jobId: string): string | undefined => /^repeat:(.+):\d+$/s.exec(jobId)?.[1]

/** For these forms, BullMQ's cron library chooses other days than cron does. Throws TypeError. */
export function refuseAmbiguousDays(pattern: string): void {
  const [day = '*', , weekday = '*'] = pattern.trim().split(/\s+/).slice(-3)
  const [, first, last = '31'] = /^(\d+)(?:-(\d+)(?:\/1)?|\/1)$/.exec(day) ?? []
  const days = /^([*?]|\*\/1)$/.test(day) ? 31 : Number(last) - Number(first ?? last) + 1
  const isAmbiguous =
    /[^*]\//.test(weekday) ||
    (days < 31 && (weekday.includes('#') || weekday === '1-7' || (days >= 28 && !/^[*?]$/.test(weekday))))
  if (!isAmbiguous) return
  throw new TypeError(
    `BullMQ reads the days of "${pattern}" in a way of its own; list the weekdays, and use * for the day or the weekday`,
  )
}

/** An unchanged interval keeps its next job. A new or changed one begins at its start or its offset, or else now. */
function intervalOf(
  { times, nowMs }: SchedulerUpsert,
  existing: Scheduler | undefined,
): [RepeatOptions, firstMs: number] {
  const { startDate = 0, offset } = times
  const every = Number(times.every)
  if (every < REPEAT_EVERY_MS_MIN) throw unsupported(`a scheduler with every below ${REPEAT_EVERY_MS_MIN} ms`)
  if (existing?.every === every)
    return [{ every, ...(existing.next > nowMs && { startDate: existing.next }) }, existing.next]
  const slotMs = offset && !startDate ? Math.floor(nowMs / every) * every + offset : undefined
  const firstMs = slotMs === undefined ? startDate : slotMs + (slotMs <= nowMs ? every : 0)
  return firstMs > nowMs
    ? [{ every, startDate: firstMs }, firstMs]
    : [{ every, immediately: existing !== undefined }, nowMs]
}

function patternOf({ times, nextMs, nowMs }: SchedulerUpsert, timeZone: string): [RepeatOptions, firstMs: number] {
  refuseAmbiguousDays(times.pattern!)
  const { startDate = 0, tz = timeZone } = times
  const rule = { pattern: sentPatternOf(times.pattern!, true).pattern, tz }
  if (nextMs! <= nowMs) return [{ ...rule, immediately: true }, nowMs]
  // BullMQ looks for the first match after the start.
  return [{ ...rule, ...(startDate > nowMs && { startDate: startDate + 1 }) }, nextMs!]
}

const envelopeOfScheduler = ({ template }: Scheduler): SchedulerEnvelope => {
  const { headers = {}, ...own } = template?.opts ?? {}
  return BULLMQ_HEADER in headers ? envelopeOf(headers) : { opts: own as BullJobOptions }
}

/** The jobs that it has added. */
const addedCountOf = (scheduler: Scheduler): number =>
  (envelopeOfScheduler(scheduler).earlierCount ?? 0) + scheduler.iterationCount - 1

export class JobSchedulers {
  readonly #store: QueueStore

  constructor(store: QueueStore) {
    this.#store = store
  }

  /** Resolves with the id and the delay of the next job. If its times change, it first awaits `onChange`. */
  async upsert(call: SchedulerUpsert, onChange: () => Promise<unknown>): Promise<[string, number]> {
    const { queue, env } = this.#store
    const { id, name, data, template, times, nowMs } = call
    const existing = await queue.getJobScheduler(id)
    const [rule, firstMs] = times.every ? intervalOf(call, existing) : patternOf(call, env.timeZone?.() ?? 'UTC')
    if (existing !== undefined && (existing.every !== rule.every || existing.pattern !== rule.pattern)) await onChange()
    const offset = times.offset || (times.every ? firstMs % times.every : 0)
    const earlierCount = (existing && addedCountOf(existing)) || undefined
    const envelope: SchedulerEnvelope = { opts: template, timestamp: nowMs, repeat: { ...times, offset }, earlierCount }
    const opts = { priority: template.priority, headers: { [BULLMQ_HEADER]: JSON.stringify(envelope) } }
    // As in BullMQ, no jobs pile up while no worker runs.
    const repeat = { ...rule, limit: times.limit, endDate: times.endDate, skipIfWaiting: true }
    await queue.upsertJobScheduler(id, repeat, { name, data, opts })
    const [jobId, delay] = [nextJobIdOf({ key: id, next: firstMs }), Math.max(0, firstMs - nowMs)]
    if (delay > 0) await this.#store.publish({ event: 'delayed', jobId, delay: firstMs })
    return [jobId, delay]
  }

  /** Adds the next job now. An interval then counts from now, and a pattern skips the time of that job. */
  async promote(id: string): Promise<boolean> {
    const { queue, env } = this.#store
    const promoted = await queue.getJobScheduler(id)
    if (promoted === undefined) return false
    await this.#rewrite(promoted, { immediately: true })
    const promotedMs = env.clock.nowMs()
    if (promoted.pattern === undefined || promoted.next <= promotedMs) return true
    const until = (stored: Scheduler | undefined): boolean => stored === undefined || stored.next > promotedMs
    const later = await poll(env, { ...PROMOTION, until }, () => queue.getJobScheduler(id))
    // Without proof that the job was added, the time is not skipped.
    if (later?.next !== promoted.next || addedCountOf(later) <= addedCountOf(promoted)) return true
    if (later.next >= (later.endDate ?? Infinity)) await queue.removeJobScheduler(id)
    else await this.#rewrite(later, { startDate: later.next + 1 })
    return true
  }

  /** Moves the next job, and keeps the count and what is left of the limit. */
  async #rewrite(scheduler: Scheduler, first: Pick<RepeatOptions, 'immediately' | 'startDate'>): Promise<void> {
    const { key, name, template, every, pattern, tz, limit, endDate, iterationCount } = scheduler
    const repeat = { every, pattern, tz, endDate, limit: limit && limit - iterationCount + 1, skipIfWaiting: true }
    const { headers = {} } = template?.opts ?? {}
    const envelope = JSON.stringify({
      ...envelopeOfScheduler(scheduler),
      timestamp: Math.floor(this.#store.env.clock.nowMs()),
      earlierCount: addedCountOf(scheduler),
    })
    const opts = {
      ...template?.opts,
      headers: { ...headers, ...(BULLMQ_HEADER in headers && { [BULLMQ_HEADER]: envelope }) },
    }
    await this.#store.queue.upsertJobScheduler(key, { ...repeat, ...first }, { name, data: '{}', ...template, opts })
  }

  /** In the form of BullMQ's hash in Redis. Undefined if there is no such scheduler. */
  async describe(id: string): Promise<{ fields: Record<string, string>; next: number } | undefined> {
    const scheduler = await this.#store.queue.getJobScheduler(id)
    if (scheduler === undefined) return undefined
    const { name = id, next, template, every, pattern, tz, limit, startDate, endDate } = scheduler
    const { opts, repeat = { every, pattern, tz, limit, startDate, endDate } } = envelopeOfScheduler(scheduler)
    const all = { ...repeat, name, ic: addedCountOf(scheduler) + 1, data: template?.data, opts: JSON.stringify(opts) }
    const given = Object.entries(all).filter(
      ([field, value]) => (value ?? undefined) !== undefined && (value !== '{}' || field === 'name'),
    )
    return { fields: Object.fromEntries(given.map(([field, value]) => [field, String(value)])), next }
  }

  async count(): Promise<number> {
    const { cluster, topic } = this.#store
    const schedules = await findScheduleTopic(cluster, topic)
    return schedules === undefined ? 0 : (await listSchedules(cluster, schedules, { limit: 0 })).repeating
  }

  async listNextJobs(): Promise<{ id: string; atMs: number }[]> {
    return (await this.#store.queue.getJobSchedulers()).map((scheduler) => ({
      id: nextJobIdOf(scheduler),
      atMs: scheduler.next,
    }))
  }

  /** Undefined unless the id is that of a scheduler's next job. */
  async nextJob(id: string): Promise<JobJson | undefined> {
    const key = schedulerIdOf(id)
    const scheduler = key === undefined ? undefined : await this.#store.queue.getJobScheduler(key)
    if (scheduler === undefined || nextJobIdOf(scheduler) !== id) return undefined
    const { name = key!, template, next, iterationCount: count } = scheduler
    const { opts, repeat } = envelopeOfScheduler(scheduler)
    const timestamp = Math.floor(this.#store.env.clock.nowMs())
    const delay = Math.max(0, next - timestamp)
    const job: Partial<JobJson> = {
      id,
      name,
      data: template?.data ?? '{}',
      opts: { ...opts, jobId: id, delay, timestamp, prevMillis: next, repeat: { ...repeat, count } },
      timestamp,
      delay,
      priority: opts.priority ?? 0,
      repeatJobKey: key!,
    }
    return job as JobJson
  }
}
