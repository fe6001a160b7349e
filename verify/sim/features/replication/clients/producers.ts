// Simulated producers: idempotent or not, alone or pipelined, with small records and with batches large enough to go
// straight to a segment.

import { Producer } from '#clients/client/producer/producer.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { PRODUCER_DEFAULTS, type ProducerOptions } from '#clients/client/producer/producer-options.ts'
import type { CallOutcome, ProduceHistoryOperation, SentRecord } from '#commands/testbed/history/history.ts'
import { PipeliningProducer } from './pipelined-producer.ts'
import type { ProducerPlan } from '../../../cluster/plan.ts'
import { pause, TOPIC, type Client } from '../workload.ts'

const LARGE_BYTES_MAX = 200_000
const SMALL_BYTES_MAX = 600
export const DELIVERY_TIMEOUT_MS = 6_000

/** The possible numbers of records that are sent together. */
const COUNTS = [1, 1, 2, 5] as const
/** Larger but rarer bursts at the same average rate, so that a partition has several batches in flight. */
const BURSTS = [4, 6, 8] as const
const BURST_FACTOR = 8 / 3

type Settings = Pick<ProducerPlan, 'acks' | 'idempotent' | 'codec' | 'lingerMs'>

export function makeProducer(client: Client, settings: Settings): Producer {
  return new Producer(client.cluster, optionsOf(settings))
}

function optionsOf(plan: Settings): ProducerOptions {
  return {
    ...PRODUCER_DEFAULTS,
    acks: plan.acks,
    idempotent: plan.idempotent,
    codec: plan.codec,
    level: 1,
    lingerMs: plan.lingerMs,
    batchBytes: 300_000,
    deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
    requestTimeoutMs: 1_500,
    retryBackoffMs: 50,
    retryBackoffMaxMs: 300,
    autoCreateTopics: false,
  }
}

export async function runProducer(client: Client, plan: ProducerPlan): Promise<void> {
  const isCareful = plan.manner === 'chronik'
  const producer = isCareful ? makeProducer(client, plan) : new PipeliningProducer(client, optionsOf(plan), plan.manner)
  const lane = isCareful ? plan : { ...plan, pauseMs: plan.pauseMs * BURST_FACTOR }
  const counts = isCareful ? COUNTS : BURSTS
  const counter = { next: 0 }
  const lanes = Array.from({ length: plan.lanes }, () => runLane(client, producer, lane, { counter, counts }))
  await Promise.all(lanes)
  await producer.close()
}

async function runLane(
  client: Client,
  producer: Pick<Producer, 'send'>,
  plan: ProducerPlan,
  { counter, counts }: { readonly counter: { next: number }; readonly counts: readonly number[] },
): Promise<void> {
  const { workload, chance } = client
  while (workload.phase === 'working' || workload.phase === 'healed') {
    const partitions = chance.chance(0.8) ? [chance.below(workload.partitions)] : undefined
    const count = chance.pick(counts)
    const places = Array.from({ length: count }, () => ({
      topic: TOPIC,
      incarnation: TOPIC,
      partition: partitions?.[0] ?? chance.below(workload.partitions),
      token: `${client.name}/${counter.next++}`,
      bytes: chance.chance(plan.largeShare)
        ? chance.between(70_000, LARGE_BYTES_MAX)
        : chance.between(10, SMALL_BYTES_MAX),
    }))
    const outcomes = await produce(client, producer, plan, places)
    if (outcomes.includes('ok')) workload.progressed(client)
    await pause(client, plan.pauseMs * plan.lanes * (0.3 + 1.4 * chance.float()))
  }
}

export interface NewRecord {
  readonly topic: string
  /** The topic's name in the history (`incarnationOf`). */
  readonly incarnation: string
  readonly partition: number
  readonly token: string
  readonly bytes: number
}

/** Sends the records as one operation, waits for all of them, and records each outcome in the history. */
export async function produce(
  { name, workload }: Client,
  producer: Pick<Producer, 'send'>,
  plan: Pick<ProducerPlan, 'acks' | 'idempotent'>,
  records: readonly NewRecord[],
): Promise<CallOutcome[]> {
  const { acks, idempotent } = plan
  const sending: ProducerRecord[] = []
  const unsure = records.map(({ topic, incarnation, partition, token, bytes }): SentRecord => {
    const { key, value, crc } = workload.content.make(token, bytes)
    sending.push({ topic, partition, key, value })
    return { topic: incarnation, partition, value: token, crc, outcome: 'indeterminate', offset: -1 }
  })
  const body = (
    sent: readonly SentRecord[],
  ): Omit<ProduceHistoryOperation, 'process' | 'invoked' | 'completed' | 'invokedMs'> => ({
    kind: 'produce',
    acks,
    idempotent,
    ordered: idempotent,
    records: sent,
  })
  const begun = workload.recorder.begin(name, body(unsure))
  const results = await Promise.allSettled(sending.map((record) => producer.send(record)))
  const sent = results.map((result, i): SentRecord => {
    const record = unsure[i]
    if (record === undefined) throw new Error('as many results as records')
    if (result.status === 'fulfilled') {
      // With acks=0, success only means that the record was sent.
      return acks === 0 ? record : { ...record, outcome: 'ok', offset: result.value.offset }
    }
    const error: unknown = result.reason
    if (!(error instanceof ProduceError)) throw error
    return { ...record, outcome: error.outcome === 'refused' ? 'fail' : 'indeterminate' }
  })
  workload.recorder.end(begun, body(sent))
  return acks === 0 ? sent.map(() => 'ok') : sent.map(({ outcome }) => outcome)
}
