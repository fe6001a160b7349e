// `chronik produce --delay`, `--at`, `--every`, `--cron` and `--deduplicate`: turns each record into a schedule for its
// topic. A queue takes a deduplicated record without a time itself.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseDuration } from '#foundation/base/text/point-in-time.ts'
import { repeatText } from '#foundation/base/text/repeat-text.ts'
import { type RepeatRule, scheduleTopicOf, SCHEDULING_HEADERS } from '#foundation/base/features/schedule-terms.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import {
  directRecordOf,
  isImmediate,
  randomScheduleId,
  scheduleRecordOf,
  type ScheduleTiming,
} from '#clients/client/admin/schedule-records.ts'
import { noDeliveryWarning } from '#clients/client/admin/schedule-warnings.ts'
import { describeScheduleTopic, ensureScheduleTopic, listScheduleTopics } from '#clients/client/admin/schedules.ts'
import { ClientError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { parseTimeOptionMs } from '#commands/cli-common/connect/cluster-access.ts'

export interface SchedulingOptions {
  readonly delay?: string
  readonly at?: string
  readonly every?: string
  readonly cron?: string
  readonly tz?: string
  readonly deduplicate?: string
  readonly id?: string
  readonly keyAsId?: boolean
  readonly partition?: string
  readonly acks?: string
}

export const isScheduling = ({ delay, at, every, cron, deduplicate }: SchedulingOptions): boolean =>
  (delay ?? at ?? every ?? cron ?? deduplicate) !== undefined

/** Throws a usage error if a `--header` asks for a schedule in a topic that would ignore it. */
export async function refuseIgnoredSchedule(
  cluster: Cluster,
  topic: string,
  headers: readonly string[] = [],
): Promise<void> {
  const name = SCHEDULING_HEADERS.find((known) => headers.some((header) => header.startsWith(`${known}=`)))
  if (name === undefined || (await listScheduleTopics(cluster)).some((known) => known.topic === topic)) return
  const advice = 'use --delay, --at, --every, --cron or --deduplicate'
  throw usageError(
    `--header ${name}: ${topic} is not a schedule topic, so the records would be delivered at once; ${advice}`,
  )
}

function durationMsOf(text: string | undefined, option: string): number | undefined {
  const duration = text === undefined ? undefined : parseDuration(text)
  if (duration?.ok === false) throw usageError(`${option}: ${duration.message}`)
  return duration?.timeMs
}

/** A time that passed longer ago is a mistake, such as today's 08:00 for tomorrow's, and a delivery can't be undone. */
const LATE_MS_MAX = 300_000

export class InputScheduler {
  readonly #context: CliContext
  readonly #options: SchedulingOptions
  readonly #target: string
  readonly #dueMs: () => number | undefined
  readonly #repeat: RepeatRule | undefined
  readonly #ttlMs: number | undefined
  #topic: string
  #isDirect = false

  private constructor(context: CliContext, options: SchedulingOptions, target: string) {
    const { clock } = context.env
    this.#context = context
    this.#options = options
    this.#target = target
    this.#topic = scheduleTopicOf(target)
    const { every, cron: pattern, tz } = options
    this.#repeat =
      (every ?? pattern) === undefined ? undefined : { everyMs: durationMsOf(every, '--every'), pattern, tz }
    this.#ttlMs = durationMsOf(options.deduplicate, '--deduplicate')
    if (options.at !== undefined) {
      const atMs = parseTimeOptionMs(options.at, '--at', context)
      // A repeating schedule may count from a past time.
      if (atMs < clock.nowMs() - LATE_MS_MAX && this.#repeat === undefined) {
        throw usageError(`--at: ${formatLocalTime(atMs)} has passed; give a later time, or --at now`)
      }
      this.#dueMs = () => atMs
    } else {
      const delayMs = durationMsOf(options.delay, '--delay')
      this.#dueMs = () => (delayMs === undefined ? undefined : Math.ceil(clock.nowMs()) + delayMs)
    }
  }

  /** Returns undefined if the options schedule nothing. Throws a usage error. */
  static of(context: CliContext, options: SchedulingOptions, topic: string): InputScheduler | undefined {
    const needsId = (options.every ?? options.cron ?? options.deduplicate) !== undefined
    if (options.tz !== undefined && options.cron === undefined) throw usageError('--tz needs --cron')
    if (needsId && (options.id ?? options.keyAsId) === undefined)
      throw usageError('--every, --cron and --deduplicate need --id or --key-as-id')
    if (!isScheduling(options)) {
      if ((options.id ?? options.keyAsId) !== undefined)
        throw usageError('--id and --key-as-id need --delay or --at, or else --every, --cron or --deduplicate')
      return undefined
    }
    if (options.partition !== undefined)
      throw usageError("a scheduled record's partition follows from its key; omit --partition")
    return new InputScheduler(context, options, topic)
  }

  get dueText(): string {
    const { delay, at, deduplicate } = this.#options
    return [
      ...(at === undefined ? [] : [`due at ${formatLocalTime(this.#dueMs()!)}`]),
      ...(delay === undefined ? [] : [`due in ${delay}`]),
      ...(this.#repeat === undefined ? [] : [`repeating ${repeatText(this.#repeat, formatLocalTime)}`]),
      ...(deduplicate === undefined ? [] : [`deduplicated for ${deduplicate}`]),
    ].join(', ')
  }

  #timingOf(id: Uint8Array): ScheduleTiming {
    const ttlMs = this.#ttlMs
    return {
      dueMs: this.#dueMs(),
      repeat: this.#repeat,
      deduplication: ttlMs === undefined ? undefined : { id, ttlMs },
    }
  }

  /** Finds the schedule topic, and creates it if necessary. The named topic may itself be one. */
  async open(cluster: Cluster): Promise<void> {
    const known = await listScheduleTopics(cluster)
    const isScheduleTopic = known.some(({ topic }) => topic === this.#target)
    await cluster.refresh([this.#target], { autoCreate: true })
    // With acks=0, the producer would not learn that a duplicate has had its batch refused.
    const mayBeDirect = !isScheduleTopic && this.#options.acks !== '0' && isImmediate(this.#timingOf(new Uint8Array(0)))
    this.#isDirect = mayBeDirect && (await describeJobIds(cluster, { topic: this.#target, partition: 0 })) !== undefined
    if (this.#isDirect) return
    this.#topic = isScheduleTopic ? this.#target : await ensureScheduleTopic(cluster, this.#target)
    if (known.some(({ topic, isPaused }) => topic === this.#topic && isPaused)) {
      this.#context.say(`warning: ${noDeliveryWarning(this.#topic, 'paused')}`)
    }
  }

  /**
   * Call this after the last record. Throws if an ordinary topic has replaced the schedule topic, and so acknowledged
   * the records.
   */
  async confirm(cluster: Cluster): Promise<void> {
    if (!this.#isDirect) await describeScheduleTopic(cluster, this.#topic)
  }

  /** Returns a function for one pass over the input, which throws Failure for a record that cannot be scheduled. */
  converter(): (record: ProducerRecord) => ProducerRecord {
    const { id: givenId, keyAsId } = this.#options
    let count = 0
    return (record) => {
      const wrong = (problem: string): Failure => new Failure(`record ${count}: ${problem}`)
      if (++count > 1 && givenId !== undefined) throw wrong('--id is for a single record; use --key-as-id for several')
      if (keyAsId === true && record.key === null) throw wrong('--key-as-id needs a key')
      if ((record.partition ?? record.timestampMs) !== undefined)
        throw wrong('a scheduled record cannot have a partition or a timestamp')
      const id =
        givenId === undefined
          ? keyAsId === true
            ? record.key!
            : randomScheduleId(this.#context.env.random)
          : Buffer.from(givenId)
      // Deduplication lasts only for a period. A record with the same deduplication id in a later period must not
      // replace one that is still pending.
      const scheduleId = this.#ttlMs === undefined ? id : randomScheduleId(this.#context.env.random)
      try {
        const schedule = scheduleRecordOf({ topic: this.#topic, id: scheduleId }, this.#timingOf(id), record)
        return this.#isDirect ? directRecordOf(this.#target, id, schedule) : schedule
      } catch (error) {
        throw error instanceof ClientError ? wrong(error.message) : error
      }
    }
  }
}
