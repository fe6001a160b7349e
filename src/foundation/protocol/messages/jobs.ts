// Chronik's own APIs that tell a share group's progress with its jobs, and act on one. `base/features/unique-job-terms.ts`
// describes how a job takes an id and reaches its queue.
//
// A job's `progress` is `delayed`, `waiting`, `active`, `failed` or `finished`, or else `gone` if it was cancelled,
// deleted or skipped.

import { defineApi } from '../message.ts'
import { array, bool, bytes, field, int16, int32, int64, nullable, string, struct } from '../schema.ts'

const STATUS = [
  field('throttleTimeMs', int32, { default: 0 }),
  field('errorCode', int16),
  field('errorMessage', nullable(string)),
] as const

const JOB_OF_GROUP = [
  field('topic', string),
  field('partition', int32),
  field('groupId', string),
  field('offset', int64),
] as const

/** To the leader of a schedule topic's partition. */
export const findScheduledJobsApi = defineApi({
  name: 'FindScheduledJobs',
  versions: [0, 0],
  request: struct([
    field('topic', string),
    field('partition', int32),
    field('groupId', string),
    /** Finds the pending schedule with this key, and the job that holds it as its job id. */
    field('key', bytes),
    /** Finds the job that holds this deduplication id. */
    field('deduplicationId', bytes),
  ]),
  /** Each job with the key of its schedule. */
  response: struct([...STATUS, field('jobs', array(struct([field('key', bytes), field('progress', string)])))]),
})

/** To the leader of a queue's partition. It needs `FeatureLevel.KEYS_AND_JOBS`. */
export const cancelJobApi = defineApi({
  name: 'CancelJob',
  versions: [0, 0],
  request: struct([
    ...JOB_OF_GROUP,
    /** If false, a job that a worker holds is left alone. */
    field('includesActive', bool),
  ]),
  /** A `CancelOutcome`, or `unread` if the group has to join the queue first, and no other group reads it. */
  response: struct([...STATUS, field('outcome', string)]),
})

/** To any node. */
export const describeJobApi = defineApi({
  name: 'DescribeJob',
  versions: [0, 0],
  request: struct([
    ...JOB_OF_GROUP,
    /** Asks for `run`, with this many offsets from `offset` on. It needs `FeatureLevel.KEYS_AND_JOBS`. */
    field('runLength', int32, { tag: 0, default: 0 }),
  ]),
  response: struct([
    ...STATUS,
    field('progress', string),
    /** Unlike `progress`, it says `publishing` for a finished job whose outcome is not in the events topic yet. */
    field('run', array(string), { tag: 0, default: [] }),
    /** With `run`: whether the queue has `chronik.queue.results`, and whether it has an events topic. */
    field('storesResults', bool, { tag: 1, default: false }),
    field('hasEventsTopic', bool, { tag: 2, default: false }),
  ]),
})

const STARTED_JOBS = array(
  struct([
    field('offset', int64),
    field('state', string),
    field('deliveryCount', int16),
    field('memberId', string),
    field('dueAtMs', int64),
    field('error', string),
    field('behind', int64),
  ]),
)

/** To a partition's leader whose build supports `FeatureLevel.JOB_ACTIONS`. */
export const listStartedJobsApi = defineApi({
  name: 'ListStartedJobs',
  versions: [0, 0],
  request: struct([field('topic', string), field('partition', int32), field('groupId', string), field('limit', int32)]),
  response: struct([
    ...STATUS,
    field('active', STARTED_JOBS),
    field('retrying', STARTED_JOBS),
    /** The failed jobs that later ones with their key wait for. */
    field('blocking', STARTED_JOBS),
    /** The jobs that wait for their dead letter. */
    field('failingCount', int64),
    field('blockedKeyCount', int64),
    field('hasReadAllKeys', bool),
  ]),
})

/** To a partition's leader. It needs `FeatureLevel.JOB_ACTIONS`. */
export const actOnJobApi = defineApi({
  name: 'ActOnJob',
  versions: [0, 0],
  request: struct([
    ...JOB_OF_GROUP,
    /** A `JobAction`. */
    field('action', string),
    /** If false, a job that a worker holds is not given up. */
    field('includesActive', bool),
  ]),
  /** A `JobActionOutcome`. */
  response: struct([...STATUS, field('outcome', string)]),
})

/** To any node whose build supports `FeatureLevel.JOB_ACTIONS`. The group need not exist. */
export const describeShareSettingsApi = defineApi({
  name: 'DescribeShareSettings',
  versions: [0, 0],
  request: struct([field('topic', string), field('groupId', string)]),
  response: struct([
    ...STATUS,
    field('isQueue', bool),
    field('isPaused', bool),
    /** Each is a `ShareSetting`. Empty without DescribeConfigs on both the topic and the group. */
    field(
      'settings',
      array(
        struct([
          field('name', string),
          field('value', string),
          field('source', string),
          field('config', string),
          field('groupConfig', string),
        ]),
      ),
    ),
  ]),
})
