// A node's report of its recent traffic, and the RPC that asks for it. The amounts are sums over the rate window of
// `rate-counter.ts`.

import type { RateCounter, TrafficAmount } from '#foundation/base/metrics/rate-counter.ts'
import { forEachInTurns, type PassEnv } from '#foundation/env/turns.ts'
import { json } from '#foundation/protocol/json.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import type { FlowTable } from '#kafka/broker/traffic/flow-table.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'

/** The size of each of a report's four lists as JSON. That is about 2,500 rows. */
export const LIST_BYTES_MAX = 256 * 1024

const { number, string } = json
const inAndOut = { bytesIn: number, recordsIn: number, bytesOut: number, recordsOut: number }
const flowRow = json.object({ topic: string, user: string, clientId: string, bytes: number, records: number })
const flowList = json.object({ rows: json.array(flowRow), isComplete: json.boolean })
const trafficQuery = json.object({ topic: json.nullable(string), sort: json.oneOf('bytes', 'records') })
/** `omittedMax` is the weight of the busiest row that did not fit into its list, or 0. */
const trafficReport = json.object({
  topics: json.object({ rows: json.array(json.object({ topic: string, ...inAndOut })), omittedMax: number }),
  partitions: json.object({
    rows: json.array(json.object({ topic: string, partition: json.integer, ...inAndOut })),
    omittedMax: number,
  }),
  producers: flowList,
  consumers: flowList,
})

export type TrafficQuery = json.Infer<typeof trafficQuery>
export type TrafficReport = json.Infer<typeof trafficReport>
export type FlowRow = json.Infer<typeof flowRow>
export type InAndOut = Record<keyof typeof inAndOut, number>

export const TRAFFIC_RPC = defineRpc({
  name: 'TRAFFIC',
  request: jsonBody(trafficQuery),
  response: jsonBody(trafficReport),
})

export const NO_TRAFFIC: Readonly<InAndOut> = { bytesIn: 0, recordsIn: 0, bytesOut: 0, recordsOut: 0 }

export function addTraffic(sum: InAndOut, added: InAndOut): void {
  sum.bytesIn += added.bytesIn
  sum.recordsIn += added.recordsIn
  sum.bytesOut += added.bytesOut
  sum.recordsOut += added.recordsOut
}

/** What topics and partitions are ranked by. */
export const weightOf = (row: InAndOut, sort: TrafficQuery['sort']): number =>
  sort === 'bytes' ? row.bytesIn + row.bytesOut : row.recordsIn + row.recordsOut

/** Spreads the rows over several turns of the event loop, so that a long list does not delay requests. */
export const visitInTurns = <Row>(env: PassEnv, rows: Iterable<Row>, visit: (row: Row) => void): Promise<void> =>
  new Promise((resolve) => forEachInTurns(env, rows, visit, resolve))

export async function reportTraffic(
  env: PassEnv,
  broker: Pick<Broker, 'partitions' | 'traffic'>,
  query: TrafficQuery,
): Promise<TrafficReport> {
  const topics = new Map<string, InAndOut & { topic: string }>()
  const partitions: (InAndOut & { topic: string; partition: number })[] = []
  await visitInTurns(env, broker.partitions.all(), ({ topic, index, producedRate, fetchedRate }) => {
    if (query.topic !== null && topic !== query.topic) return
    const { bytes: bytesIn, records: recordsIn } = amountOf(env, producedRate)
    const { bytes: bytesOut, records: recordsOut } = amountOf(env, fetchedRate)
    if (bytesIn + bytesOut === 0) return
    const row = { topic, partition: index, bytesIn, recordsIn, bytesOut, recordsOut }
    partitions.push(row)
    const ofTopic = topics.getOrInsertComputed(topic, () => ({ topic, ...NO_TRAFFIC }))
    addTraffic(ofTopic, row)
  })
  return {
    topics: busiestThatFit([...topics.values()], (row) => weightOf(row, query.sort)),
    partitions: busiestThatFit(partitions, (row) => weightOf(row, query.sort)),
    producers: await reportFlows(env, broker.traffic.producers, query),
    consumers: await reportFlows(env, broker.traffic.consumers, query),
  }
}

async function reportFlows(env: PassEnv, table: FlowTable, query: TrafficQuery): Promise<TrafficReport['producers']> {
  const active: FlowRow[] = []
  await visitInTurns(env, table.flows, ({ topic, principal, clientId, counter }) => {
    if (query.topic !== null && topic !== query.topic) return
    const { bytes, records } = amountOf(env, counter)
    if (bytes + records > 0) active.push({ topic, user: principalText(principal), clientId, bytes, records })
  })
  const { rows } = busiestThatFit(active, (row) => row[query.sort])
  return { rows, isComplete: table.isComplete && rows.length === active.length }
}

/** Rounded, to keep the JSON short. */
function amountOf({ clock }: PassEnv, counter: RateCounter | undefined): TrafficAmount {
  const { bytes = 0, records = 0 } = counter?.inWindow(clock.monotonicMs()) ?? {}
  return { bytes: Math.round(bytes), records: Math.round(records * 10) / 10 }
}

function busiestThatFit<Row>(rows: Row[], weigh: (row: Row) => number): { rows: Row[]; omittedMax: number } {
  rows.sort((a, b) => weigh(b) - weigh(a))
  let freeBytes = LIST_BYTES_MAX - 1
  const firstOmitted = rows.findIndex((row) => (freeBytes -= Buffer.byteLength(JSON.stringify(row)) + 1) < 0)
  if (firstOmitted < 0) return { rows, omittedMax: 0 }
  return { rows: rows.slice(0, firstOmitted), omittedMax: weigh(rows[firstOmitted]!) }
}
