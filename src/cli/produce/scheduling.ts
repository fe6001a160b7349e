// `chronik produce --delay` and `--at`: turns each record into a schedule for its topic.

import { Failure, usageError } from '../../base/failure.ts'
import { parseDuration } from '../../base/point-in-time.ts'
import { scheduleTopicOf } from '../../base/schedule-terms.ts'
import { randomScheduleId, scheduleRecordOf } from '../../client/admin/schedule-records.ts'
import { noDeliveryWarning } from '../../client/admin/schedule-warnings.ts'
import { describeScheduleTopic, ensureScheduleTopic, listScheduleTopics } from '../../client/admin/schedules.ts'
import { ClientError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import type { ProducerRecord } from '../../client/producer/record-partitioner.ts'
import { formatLocalTime } from '../../env/node/dates.ts'
import type { CliContext } from '../cli-context.ts'
import { parseTimeOptionMs } from '../connect/cluster-access.ts'

export interface SchedulingOptions {
  readonly delay?: string
  readonly at?: string
  readonly id?: string
  readonly keyAsId?: boolean
  readonly partition?: string
}

export class InputScheduler {
  readonly #world: CliContext
  readonly #given: SchedulingOptions
  readonly #target: string
  readonly #dueMs: () => number
  #topic: string

  private constructor(world: CliContext, given: SchedulingOptions, target: string) {
    const { clock } = world.env
    this.#world = world
    this.#given = given
    this.#target = target
    this.#topic = scheduleTopicOf(target)
    if (given.delay === undefined) {
      const atMs = parseTimeOptionMs(given.at!, '--at', world)
      if (atMs < clock.nowMs()) world.say(`warning: ${formatLocalTime(atMs)} has passed, so the records are due now`)
      this.#dueMs = () => atMs
    } else {
      const delay = parseDuration(given.delay)
      if (!delay.ok) throw usageError(`--delay: ${delay.message}`)
      this.#dueMs = () => Math.ceil(clock.nowMs()) + delay.timeMs
    }
  }

  /** Returns undefined if the options schedule nothing. Throws a usage error. */
  static of(world: CliContext, given: SchedulingOptions, topic: string): InputScheduler | undefined {
    if ((given.delay ?? given.at) === undefined) {
      if ((given.id ?? given.keyAsId) !== undefined) throw usageError('--id and --key-as-id need --delay or --at')
      return undefined
    }
    if (given.partition !== undefined)
      throw usageError("a scheduled record's partition follows from its key; omit --partition")
    return new InputScheduler(world, given, topic)
  }

  get dueText(): string {
    return this.#given.delay === undefined ? `due at ${formatLocalTime(this.#dueMs())}` : `due in ${this.#given.delay}`
  }

  /** Finds the schedule topic, and creates it if necessary. The named topic may itself be one. */
  async open(cluster: Cluster): Promise<void> {
    const known = await listScheduleTopics(cluster)
    const isScheduleTopic = known.some(({ topic }) => topic === this.#target)
    await cluster.refresh([this.#target], { autoCreate: true })
    this.#topic = isScheduleTopic ? this.#target : await ensureScheduleTopic(cluster, this.#target)
    if (known.some(({ topic, isPaused }) => topic === this.#topic && isPaused)) {
      this.#world.say(`warning: ${noDeliveryWarning(this.#topic, 'paused')}`)
    }
  }

  /** Call this after the last record. Throws if an ordinary topic has replaced the schedule topic, and so acknowledged the records. */
  async confirm(cluster: Cluster): Promise<void> {
    await describeScheduleTopic(cluster, this.#topic)
  }

  /** Returns a function for one pass over the input, which throws Failure for a record that cannot be scheduled. */
  converter(): (record: ProducerRecord) => ProducerRecord {
    const { id: givenId, keyAsId } = this.#given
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
            : randomScheduleId(this.#world.env.random)
          : Buffer.from(givenId)
      try {
        return scheduleRecordOf({ topic: this.#topic, id }, this.#dueMs(), record)
      } catch (error) {
        throw error instanceof ClientError ? wrong(error.message) : error
      }
    }
  }
}
