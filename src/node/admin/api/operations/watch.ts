// Monitoring operations: node statistics, cluster events, and a stream of both.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { EVENT_KINDS } from '../../watch/event-log.ts'
import { withDescription, nodeIdOrPartitionField, namedSchema, integerField } from '../fields.ts'
import type { Operation } from '../operation.ts'

const milliseconds = z.nullable(z.number().check(z.gte(0)))
const times = namedSchema(
  'Times',
  withDescription(
    'Latencies over the last five seconds, in milliseconds; null if there were no samples.',
    z.strictObject({ p50: milliseconds, p99: milliseconds, max: milliseconds }),
  ),
)

const work = namedSchema(
  'NodeWork',
  z.strictObject({
    nodeId: nodeIdOrPartitionField(),
    atMs: withDescription('Milliseconds since 1970, by the clock of the node.', integerField()),
    up: z.literal(true),
    producedBytes: withDescription(
      'Bytes that the node accepted as partition leader. All counters count from the start of the node.',
      integerField(),
    ),
    producedRecords: integerField(),
    fetchedBytes: withDescription('Bytes sent to consumers.', integerField()),
    requests: integerField(),
    requestErrors: integerField(),
    produceMs: times,
    fetchMs: withDescription('Fetch latency, including the wait for records.', times),
    commitMs: withDescription('The time from an append until a majority holds it.', times),
    syncMs: withDescription('The fsync latency of the journal.', times),
    connections: withDescription('Open connections from Kafka clients.', integerField()),
    memoryBytes: integerField(),
    cpuSeconds: z.number(),
    eventLoopMs: withDescription('The p99 of the event loop delay.', z.number()),
    diskFreeBytes: z.nullable(integerField()),
    diskSizeBytes: z.nullable(integerField()),
    logBytes: withDescription(
      'The total size of all replicas on the node. It is up to 5 s old for every 4,000 replicas.',
      integerField(),
    ),
    leaders: withDescription('Partitions that the node leads. It is as old as `logBytes`.', integerField()),
    uptimeSeconds: integerField(),
  }),
)

const nodeStats = namedSchema(
  'NodeStats',
  z.discriminatedUnion('up', [
    work,
    z.strictObject({
      nodeId: nodeIdOrPartitionField(),
      atMs: integerField(),
      up: withDescription('The node is down or does not respond.', z.literal(false)),
    }),
  ]),
)

const event = namedSchema(
  'Event',
  z.strictObject({
    id: withDescription('It stays the same when the event repeats.', z.string()),
    atMs: withDescription('When the event first happened, by the clock of the node.', integerField()),
    nodeId: withDescription('The node that reports the event.', nodeIdOrPartitionField()),
    level: z.enum(['info', 'warn', 'error']),
    kind: z.enum(EVENT_KINDS),
    message: z.string(),
    fields: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])),
    count: withDescription(
      'How often the event happened; absent if it happened only once.',
      z.optional(integerField(2)),
    ),
  }),
)

export const monitoringOperations = {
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
      seconds: withDescription(
        'How many seconds of statistics to return; at most 15 minutes.',
        z._default(integerField(1, 900), 900),
      ),
    }),
    answer: z.strictObject({
      intervalSeconds: integerField(),
      nodes: z.array(z.strictObject({ nodeId: nodeIdOrPartitionField(), samples: z.array(work) })),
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
      'Each node keeps its last 1,000 events in memory. An event that repeats is returned again, with the same id ' +
      'and a higher count.',
    query: z.strictObject({
      after: withDescription(
        'The `next` of an earlier response.',
        z.optional(z.string().check(z.regex(/^(\d{1,10}:\d{1,15}(,\d{1,10}:\d{1,15})*)?$/))),
      ),
      limit: withDescription('The maximum number of events; default 200.', z._default(integerField(1, 3000), 200)),
    }),
    answer: z.strictObject({
      events: z.array(event),
      next: withDescription(
        'Pass this value as the `after` parameter, now or later, to get the events that follow.',
        z.string(),
      ),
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
      'The server-sent event `cluster` carries the state of the cluster, at the start and on every change; `stats` ' +
        'carries `{"nodes": […]}` every two',
      'seconds; `event` carries one cluster event. A client that falls behind is disconnected.',
    ].join('\n'),
    text: 'text/event-stream',
    errors: ['TOO_MANY_STREAMS'],
  },
} as const satisfies Readonly<Record<string, Operation>>
