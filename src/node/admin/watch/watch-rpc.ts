// The RPC by which a node asks another for its statistics or its events.

import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody, jsonBodyFor } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import type { NodeEvent } from './event-log.ts'
import type { NodeStats } from './node-stats.ts'

const { number } = json
const numberOrNull = json.nullable(number)
const times = json.object({ p50: numberOrNull, p99: numberOrNull, max: numberOrNull })

const stats: json.Type<NodeStats> = json.object({
  nodeId: json.integer,
  atMs: number,
  up: json.oneOf(true),
  producedBytes: number,
  producedRecords: number,
  fetchedBytes: number,
  requests: number,
  requestErrors: number,
  produceMs: times,
  fetchMs: times,
  commitMs: times,
  syncMs: times,
  connections: number,
  memoryBytes: number,
  cpuSeconds: number,
  eventLoopMs: number,
  diskFreeBytes: numberOrNull,
  diskSizeBytes: numberOrNull,
  logBytes: number,
  leaders: number,
  uptimeSeconds: number,
})

/** A notable entry of a node's log. If it repeats, `count` and `sequence` rise, and `first` keeps its first number. */
const event: json.Type<NodeEvent> = json.object({
  sequence: number,
  first: number,
  atMs: number,
  level: json.oneOf('info', 'warn', 'error'),
  // Accept any string, so that an event kind from a newer version does not make the whole response invalid.
  kind: json.string as json.Type<NodeEvent['kind']>,
  message: json.string,
  fields: json.record(json.union(json.string, numberOrNull, json.boolean)),
  count: number,
})

const question = json.variants({
  stats: json.object({}),
  history: json.object({ seconds: number }),
  events: json.object({ limit: number, after: json.optional(number) }),
})

const ANSWERS = { stats, history: json.array(stats), events: json.array(event) }

export type MonitoringQuery = json.Infer<typeof question>
export type MonitoringResponses = json.ObjectOf<typeof ANSWERS>

export const MONITORING_RPC = defineRpc({
  name: 'WATCH',
  request: jsonBody(question),
  response: jsonBodyFor<MonitoringResponses[keyof MonitoringResponses], MonitoringQuery>(({ kind }) => ANSWERS[kind]),
})
