// Monitoring operations: node statistics, cluster events, and a stream of both.

import * as z from 'zod/mini'
import { AclOperation } from '../../../security/rights.ts'
import { EVENT_KINDS } from '../../watch/event-log.ts'
import { about, index, named, whole } from '../fields.ts'
import type { Operation } from '../operation.ts'

const milliseconds = z.nullable(z.number().check(z.gte(0)))
const times = named(
  'Times',
  about(
    'Latencies over the last five seconds, in milliseconds; null if there were no samples.',
    z.strictObject({ p50: milliseconds, p99: milliseconds, max: milliseconds }),
  ),
)

const work = named(
  'NodeWork',
  z.strictObject({
    nodeId: index(),
    atMs: about('Milliseconds since 1970, by the clock of the node.', whole()),
    up: z.literal(true),
    producedBytes: about(
      'Bytes that the node accepted as partition leader. All counters count from the start of the node.',
      whole(),
    ),
    producedRecords: whole(),
    fetchedBytes: about('Bytes sent to consumers.', whole()),
    requests: whole(),
    requestErrors: whole(),
    produceMs: times,
    fetchMs: about('Fetch latency, including the wait for records.', times),
    commitMs: about('The time from an append until a majority holds it.', times),
    syncMs: about('The fsync latency of the journal.', times),
    connections: about('Open connections from Kafka clients.', whole()),
    memoryBytes: whole(),
    cpuSeconds: z.number(),
    eventLoopMs: about('The p99 of the event loop delay.', z.number()),
    diskFreeBytes: z.nullable(whole()),
    diskSizeBytes: z.nullable(whole()),
    logBytes: about('The total size of all replicas on the node.', whole()),
    leaders: about('The number of partitions that the node leads.', whole()),
    uptimeSeconds: whole(),
  }),
)

const nodeStats = named(
  'NodeStats',
  z.discriminatedUnion('up', [
    work,
    z.strictObject({
      nodeId: index(),
      atMs: whole(),
      up: about('The node is down or does not respond.', z.literal(false)),
    }),
  ]),
)

const event = named(
  'Event',
  z.strictObject({
    id: about('The event id, which stays the same when the event repeats and its count rises.', z.string()),
    atMs: about('When the event first happened, by the clock of the node.', whole()),
    nodeId: about('The node that reports the event.', index()),
    level: z.enum(['info', 'warn', 'error']),
    kind: z.enum(EVENT_KINDS),
    message: z.string(),
    fields: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])),
    count: about('How often the event happened; absent if it happened only once.', z.optional(whole(2))),
  }),
)

export const watchOperations = {
  stats: {
    method: 'GET',
    path: '/stats',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Watching',
    summary: 'Returns the statistics of each node',
    details: 'Counters only grow; for a rate, take the difference between two responses.',
    answer: z.strictObject({ nodes: z.array(nodeStats) }),
  },
  statsHistory: {
    method: 'GET',
    path: '/stats/history',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Watching',
    summary: 'Returns the recent statistics of each node',
    query: z.strictObject({
      seconds: about('How many seconds of statistics to return; at most 15 minutes.', z._default(whole(1, 900), 900)),
    }),
    answer: z.strictObject({
      intervalSeconds: whole(),
      nodes: z.array(z.strictObject({ nodeId: index(), samples: z.array(work) })),
    }),
  },
  events: {
    method: 'GET',
    path: '/events',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Watching',
    summary: 'Lists cluster events, newest last',
    details:
      'Each node keeps its last 1,000 events in memory. An event that repeats is returned again, with the same id and a higher count.',
    query: z.strictObject({
      after: about(
        'Pass the `next` value of an earlier response to get only the events since that response.',
        z.optional(z.string().check(z.regex(/^(\d{1,10}:\d{1,15}(,\d{1,10}:\d{1,15})*)?$/))),
      ),
      limit: about('The maximum number of events; default 200.', z._default(whole(1, 3000), 200)),
    }),
    answer: z.strictObject({
      events: z.array(event),
      next: about('Pass this value as the `after` parameter, now or later, to get the events that follow.', z.string()),
    }),
  },
  stream: {
    method: 'GET',
    path: '/stream',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Watching',
    summary: 'Streams statistics, events and cluster changes',
    details: [
      'The stream has three types of server-sent events: `cluster` carries the state of the cluster, at the start and on ' +
        'every change; `stats` carries `{"nodes": […]}` every two',
      'seconds; `event` carries one cluster event. A client that falls behind the event stream is disconnected.',
    ].join('\n'),
    text: 'text/event-stream',
    errors: ['TOO_MANY_STREAMS'],
  },
} as const satisfies Readonly<Record<string, Operation>>
