// The RPC by which a group's coordinator sends probes to the partitions' leaders, to compute the group's lag in time.

import { json } from '#foundation/protocol/json.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'

const probe = json.object({
  topicId: json.string,
  partition: json.integer,
  /** -1 stands for the high watermark. */
  offset: json.number,
  /** The offset of the last probe, if the group has moved since. */
  previous: json.optional(json.number),
  /** An earlier probe has found a record at `offset`, so the log need not be read again. */
  isRecord: json.optional(json.boolean),
  /** Asks for `readers` and `lowestFetched` in the answer. */
  wantsReaders: json.optional(json.boolean),
  wantsFirstFetches: json.optional(json.boolean),
})

const backlog = json.object({
  start: json.number,
  end: json.number,
  /** The oldest unread record, after markers and aborted, compacted or deleted records. At least `end` if none. */
  next: json.number,
  isRecord: json.optional(json.boolean),
  /** How long ago `next` was appended. */
  waitMs: json.number,
  /** The append time is not known exactly, so the real wait may be longer than `waitMs`. */
  isLowerBound: json.optional(json.boolean),
  /** The deleted records from `offset` on. */
  deleted: json.optional(json.number),
  /** The deleted records that a consumer has skipped between `previous` and `offset`. Absent if none is deleted. */
  skipped: json.optional(json.number),
  /** The leader had no room for all skips, so `skipped` may be too low. */
  hasDroppedSkips: json.optional(json.boolean),
  /** The last client ids that have fetched the partition's first record, each with the milliseconds since. */
  readers: json.optional(json.array(json.tuple(json.string, json.number))),
  /** The lowest offset that this leader was asked for. */
  lowestFetched: json.optional(json.number),
  /** The same for each connection. Absent unless the leader remembers all of them. */
  firstFetches: json.optional(
    json.array(json.object({ offset: json.number, clientId: json.string, groupId: json.optional(json.string) })),
  ),
  /** For each consumer behind `skipped`: the log start offset at the time, and the offset at which it went on. */
  resumes: json.optional(
    json.array(
      json.object({
        start: json.number,
        offset: json.number,
        clientId: json.string,
        groupId: json.optional(json.string),
      }),
    ),
  ),
  /** Some offsets hold no record to read, because the log is compacted or has transactions. */
  hasGaps: json.optional(json.boolean),
  /** Whether `next` is the first offset of an open transaction. */
  isHeld: json.optional(json.boolean),
  /** How soon retention may delete `next`, and which of its limits would do so. */
  retention: json.optional(json.object({ secondsLeft: json.number, by: json.oneOf('age', 'size') })),
})

const throttledConsumer = json.object({
  user: json.string,
  clientId: json.string,
  topicId: json.string,
  quota: json.string,
})

export type ThrottledReader = json.Infer<typeof throttledConsumer>
export type Probe = json.Infer<typeof probe>
export type ProbedBacklog = json.Infer<typeof backlog>

export const LAG_PROBE_RPC = defineRpc({
  name: 'LAG_PROBE',
  request: jsonBody(json.array(probe)),
  response: jsonBody(
    json.object({
      /** One for each probe: null if the node does not lead the partition, or is still loading it. */
      backlogs: json.array(json.nullable(backlog)),
      /** Always empty. Nodes of 0.8.0 refuse a response without it. */
      throttled: json.array(json.tuple(json.string, json.string)),
      /** The consumers of the probed topics that the node has throttled lately. */
      throttledReaders: json.optional(json.array(throttledConsumer)),
      /** Only in response to an empty request: the ids of the topics that have had appends lately. */
      activeTopics: json.array(json.string),
    }),
  ),
})
