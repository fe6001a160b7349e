// Chronik's own APIs for `chronik link` (decision 0052). Every write names a topic by id and carries the link's
// generation.
//
// A link is a process that copies topics from a source cluster. Its generation fences earlier link processes. A linked
// topic is read-only until its promotion, which seals each log by appending a marker for every open transaction.

import { defineApi } from '../message.ts'
import {
  array,
  bool,
  field,
  int8,
  int16,
  int32,
  int64,
  nullable,
  records,
  string,
  struct,
  uint32,
  uuid,
} from '../schema.ts'
import { copiedShareState } from '../share-state-port.ts'

/** The wire format of a `PartitionLink`, also used in the metadata log. */
const partitionLink = struct([
  field('index', int32),
  // The destination's log end offset at the last report. After promotion, where locally produced records begin.
  field('end', int64),
  field('sourceEnd', int64),
  // The number of offsets that the source deleted before they were copied.
  field('missed', int64),
  // True if the source compacted records while the link lagged by more than `delete.retention.ms`.
  field('mayLackTombstones', bool),
  // Why copying has stopped, or null.
  field('stopped', nullable(string)),
  // The source's latest leader epochs, by which a restarted link detects a truncation.
  field('epochs', array(struct([field('epoch', int32), field('startOffset', int64)]))),
  // A copied batch that serves as a fingerprint of the source's log.
  field('anchor', nullable(struct([field('offset', int64), field('crc', uint32), field('recordCount', int32)]))),
  // The first offset that was not copied, or -1 before promotion. Sealing's markers lie between it and `end`.
  field('copiedEnd', int64, { tag: 0, default: -1 }),
])

/** The wire format of a `TopicLink`, also used in the metadata log. */
export const TOPIC_LINK_FIELDS = [
  field('topicId', uuid),
  field('sourceClusterId', string),
  field('sourceTopicId', uuid),
  field('generation', int32),
  // Orders the reports and updates of one generation.
  field('sequence', int64),
  // A `LinkPhase`: linked, promoting or promoted.
  field('phase', int8),
  field('reportedAtMs', int64),
  // The link process's next report is due within this time. 0 once it has released the topic.
  field('leaseMs', int32),
  field('caughtUpAtMs', int64),
  field('partitions', array(partitionLink)),
  field('createdAtMs', int64, { tag: 0, default: -1 }),
] as const

/** The wire form of a list of `LinkProblemSummary`. Each says what the link could not copy, and why. */
const PROBLEMS = field(
  'problems',
  array(
    struct([
      field('kind', string),
      field('severity', string),
      field('message', string),
      field('names', array(string)),
      field('count', int32),
    ]),
  ),
)

/** The wire format of a `LinkReport`, also used in the metadata log. */
export const LINK_REPORT_FIELDS = [
  field('sourceClusterId', string),
  // Identifies the set of topics that the link copies.
  field('selection', string),
  field('reportedAtMs', int64),
  field('leaseMs', int32),
  PROBLEMS,
] as const

const THROTTLE = field('throttleTimeMs', int32, { default: 0 })
const ERROR = [field('errorCode', int16), field('errorMessage', nullable(string))] as const

export const describeLinksApi = defineApi({
  name: 'DescribeLinks',
  versions: [0, 0],
  request: struct([field('includePartitions', bool)]),
  response: struct([
    THROTTLE,
    field('errorCode', int16),
    field('topics', array(struct([field('name', string), field('partitionCount', int32), ...TOPIC_LINK_FIELDS]))),
    field('reports', array(struct(LINK_REPORT_FIELDS)), { tag: 0 }),
  ]),
})

export const LinkAction = {
  /** Creates a linked topic, which no link process owns yet. */
  create: 0,
  /** Makes the calling link process the topic's owner, by incrementing the given generation. */
  claim: 1,
  /** Adds partitions and replaces the configs. */
  update: 2,
  report: 3,
  /** Starts promotion, which fences the writes of all link processes. */
  beginPromotion: 4,
  /** Makes the topic writable. `partitions` has the end of each sealed log. */
  finishPromotion: 5,
  /** Stores the `copiedEnd` of `partitions` before their logs are sealed. A value that is already stored is kept. */
  endCopy: 6,
  /** Replaces the stored problem report of a link process. Applies to no particular topic. */
  reportProblems: 7,
} as const

/** One change in an AlterLinks request. Each action reads only the fields that it needs. */
export const linkChange = struct([
  field('action', int8),
  field('name', string),
  field('topicId', uuid),
  field('generation', int32),
  field('sequence', int64),
  field('sourceClusterId', string),
  field('sourceTopicId', uuid),
  field('partitionCount', int32),
  field('replicationFactor', int16),
  field('configs', array(struct([field('name', string), field('value', string)]))),
  field('leaseMs', int32),
  /** The link's lag, or -1 if unknown. It is sent as a duration so that the link's clock does not matter. */
  field('lagMs', int64),
  field('partitions', array(partitionLink)),
  field('report', nullable(struct([field('selection', string), PROBLEMS])), { tag: 0, default: null }),
])

export const alterLinksApi = defineApi({
  name: 'AlterLinks',
  versions: [0, 0],
  request: struct([field('changes', array(linkChange))]),
  /** The results are in request order, here and in the APIs below. */
  response: struct([THROTTLE, field('results', array(struct(ERROR)))]),
})

const FENCED_PARTITION = [field('topicId', uuid), field('partition', int32), field('generation', int32)] as const

export const writeLinkedApi = defineApi({
  name: 'WriteLinked',
  versions: [0, 0],
  request: struct([
    field(
      'writes',
      array(
        struct([
          ...FENCED_PARTITION,
          // The base offset of `records`, or `LOG_END_QUERY_SENTINEL` to ask only for the log end.
          field('at', int64),
          field('logStart', int64),
          field('records', nullable(records)),
          /** The producers whose open transactions sealing commits, with the epoch of the source's marker. */
          field('commits', array(struct([field('producerId', int64), field('producerEpoch', int16)])), { tag: 0 }),
        ]),
      ),
    ),
  ]),
  response: struct([
    THROTTLE,
    field('results', array(struct([...ERROR, field('logStart', int64), field('end', int64)]))),
  ]),
})

export const commitLinkedOffsets = defineApi({
  name: 'CommitLinkedOffsets',
  versions: [0, 0],
  request: struct([
    field('groupId', string),
    field('isShareGroup', bool),
    field(
      'offsets',
      array(
        struct([
          ...FENCED_PARTITION,
          field('offset', int64),
          field('metadata', nullable(string)),
          // What a share group has finished or retried above the offset.
          field('shareState', copiedShareState, { tag: 0 }),
        ]),
      ),
    ),
  ]),
  response: struct([THROTTLE, field('results', array(struct([field('errorCode', int16)])))]),
})
