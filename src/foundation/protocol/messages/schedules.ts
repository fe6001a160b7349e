// Chronik's own APIs that list schedule topics and their pending schedules.

import { defineApi } from '../message.ts'
import { array, bool, bytes, field, int8, int16, int32, int64, nullable, string, struct } from '../schema.ts'

const THROTTLE = field('throttleTimeMs', int32, { default: 0 })

export const listScheduleTopicsApi = defineApi({
  name: 'ListScheduleTopics',
  versions: [0, 0],
  /** Null asks for all schedule topics. */
  request: struct([field('topic', nullable(string))]),
  response: struct([
    THROTTLE,
    field('errorCode', int16),
    field(
      'topics',
      array(
        struct([field('topic', string), field('target', string), field('partitions', int32), field('isPaused', bool)]),
      ),
    ),
  ]),
})

export const describeSchedulesApi = defineApi({
  name: 'DescribeSchedules',
  versions: [0, 0],
  request: struct([
    field('topic', string),
    field('partition', int32),
    /** 0 asks for the counts alone. */
    field('limit', int32),
    /** The list begins after this due time and offset. */
    field('afterDueMs', int64),
    field('afterOffset', int64),
    /** Lists only the schedule with this id. */
    field('id', nullable(bytes)),
    field('onlyRepeating', bool, { tag: 0, default: false }),
    /**
     * With a limit of 0 and an id, asks for `schedulerForm`. That is a bit set which tells the queue library how an
     * earlier version has stored this repeating schedule.
     */
    field('includeSchedulerForm', bool, { tag: 1, default: false }),
  ]),
  response: struct([
    THROTTLE,
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
    /** `active`, or why nothing is delivered: `paused`, `linked`, `restoring` or `clock-skew`. */
    field('state', string),
    field('pending', int32),
    field('overdue', int32),
    field('retrying', int32),
    /** -1 if nothing is pending. */
    field('oldestDueMs', int64),
    /** The first offset of the oldest open transaction, or -1. Schedules from there on wait until it ends. */
    field('heldBackFrom', int64),
    field('heldBackOffsets', int64),
    field('problem', nullable(string)),
    field('hasMore', bool),
    field(
      'schedules',
      array(
        struct([
          field('id', bytes),
          field('offset', int64),
          field('dueMs', int64),
          field('state', string),
          field('reason', nullable(string)),
          /** The key that the copy gets. The schedule's own key is its id. */
          field('targetKey', nullable(bytes)),
          field('valueBytes', int32),
          /** Empty unless the schedule repeats. */
          field('repeatHeaders', array(struct([field('name', string), field('value', string)])), {
            tag: 0,
            default: [],
          }),
        ]),
      ),
    ),
    field('repeating', int32, { tag: 0, default: 0 }),
    /** See `base/features/scheduler-form.ts`. -1 unless it was asked for. */
    field('schedulerForm', int8, { tag: 1, default: -1 }),
  ]),
})
