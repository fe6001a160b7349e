// A simulated producer that retries like librdkafka or the Java client (`pipeline.ts`). A wrong broker response then causes the
// duplicated or reordered records that real users would see.

import type { Timer } from '#foundation/env/env.ts'
import { Submission, type ProduceOutcome } from '#clients/client/producer/submission.ts'
import { ProduceBatch, ProduceError, type ProducedRecordMetadata } from '#clients/client/producer/produce-batch.ts'
import { ProduceSender, type SendOutcome } from '#clients/client/producer/produce-sender.ts'
import { ProducerIdSource } from '#clients/client/producer/producer-identity.ts'
import type { ProducerOptions } from '#clients/client/producer/producer-options.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { PartitionSendQueue, type ImitatedClient } from './pipeline.ts'
import { attempt, type Client } from '../workload.ts'

/** The interval at which blocked batches are checked again. */
const LOOK_MS = 20
/** The maximum number of records per batch. It is low, so that a partition has several batches in flight. */
const RECORDS_MAX = 2

export class PipeliningProducer {
  readonly #client: Client
  readonly #options: ProducerOptions
  readonly #manner: ImitatedClient
  readonly #sender: ProduceSender
  readonly #identity: ProducerIdSource
  readonly #pipelines = new Map<string, PartitionSendQueue>()
  readonly #open = new Map<PartitionSendQueue, ProduceBatch>()
  #nextOrdinal = 0
  #wake: Timer | undefined
  #refreshing = false
  #whenEmpty: (() => void) | undefined

  constructor(client: Client, options: ProducerOptions, manner: ImitatedClient) {
    this.#client = client
    this.#options = options
    this.#manner = manner
    // Use the sender's non-idempotent mode, so that it waits for each response even after a leader change, as the imitated clients do.
    this.#sender = new ProduceSender(client.cluster, { ...options, idempotent: false })
    this.#identity = new ProducerIdSource(client.cluster, options, {
      changed: () => this.#pump(),
      refused: (error) => {
        throw error
      },
    })
  }

  send({ topic, partition = 0, key, value }: ProducerRecord): Promise<ProducedRecordMetadata> {
    const { clock, timers } = this.#client.env
    const pipeline = this.#pipelineOf(topic, partition)
    let batch = this.#open.get(pipeline)
    if (batch === undefined || batch.count >= RECORDS_MAX) {
      const createdMs = clock.monotonicMs()
      const deadlineMs = createdMs + this.#options.deliveryTimeoutMs
      const ordinal = this.#nextOrdinal++
      batch = new ProduceBatch({ topic, partition, ordinal, createdMs, deadlineMs })
      this.#open.set(pipeline, batch)
      pipeline.add(batch)
      timers.soon(() => this.#pump())
    }
    const { ordinal, deadlineMs } = batch
    return new Promise((resolve, reject) => {
      const onSettled = ([outcome]: readonly ProduceOutcome[]): void =>
        outcome instanceof ProduceError ? reject(outcome) : resolve(outcome!)
      batch.append(
        new Submission([{ topic, key, value }], { ordinal, deadlineMs, timestampMs: clock.nowMs(), onSettled }),
        0,
      )
    })
  }

  /** Resolves when every record has been acknowledged or has failed. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenEmpty = resolve
      this.#pump()
    })
  }

  #pipelineOf(topic: string, partition: number): PartitionSendQueue {
    const key = `${topic} ${partition}`
    const known = this.#pipelines.get(key)
    if (known !== undefined) return known
    const pipeline = new PartitionSendQueue({ topic, partition }, this.#manner, this.#options)
    this.#pipelines.set(key, pipeline)
    return pipeline
  }

  #pump(): void {
    const nowMs = this.#client.env.clock.monotonicMs()
    this.#open.clear()
    for (const pipeline of this.#pipelines.values()) {
      pipeline.giveUpExpired(nowMs)
      if (pipeline.hasWaiting) this.#send(pipeline, nowMs)
    }
    const pipelines = [...this.#pipelines.values()]
    if (pipelines.every(({ isEmpty }) => isEmpty)) this.#whenEmpty?.()
    else if (this.#wake === undefined && pipelines.some(({ hasWaiting }) => hasWaiting)) {
      this.#wake = this.#client.env.timers.after(LOOK_MS, () => {
        this.#wake = undefined
        this.#pump()
      })
    }
  }

  #send(pipeline: PartitionSendQueue, nowMs: number): void {
    const { topic, partition } = pipeline
    const leader = this.#client.cluster.leaderOf(topic, partition)
    const identity = this.#identity.current()
    if (leader === undefined) this.#refresh(topic)
    if (leader === undefined || identity === undefined) return
    for (;;) {
      const batch = pipeline.depart(nowMs, leader.node.id, identity)
      if (batch === undefined) return
      this.#sender.reserve(batch)
      this.#sender.send([batch], (_, outcome) => this.#settle(pipeline, batch, outcome))
    }
  }

  #refresh(topic: string): void {
    if (this.#refreshing) return
    this.#refreshing = true
    void attempt(this.#client, () => this.#client.cluster.refresh([topic])).then(() => {
      this.#refreshing = false
      this.#pump()
    })
  }

  #settle(pipeline: PartitionSendQueue, batch: ProduceBatch, outcome: SendOutcome): void {
    const { env, workload, name } = this.#client
    const { retryBackoffMs } = this.#options
    const againMs = env.clock.monotonicMs() + retryBackoffMs * (0.8 + 0.4 * env.random.float())
    switch (outcome.kind) {
      case 'written':
        pipeline.written(batch, outcome.baseOffset)
        break
      case 'retry':
        batch.uncertain ||= outcome.uncertain
        batch.lastFault = outcome.message
        pipeline.retry(batch, againMs)
        if (outcome.refreshLeader) this.#refresh(pipeline.topic)
        break
      case 'sequence':
        if (!pipeline.misplaced(batch, againMs)) break
        workload.world.report({ name: 'out-of-order', where: name, text: outcome.message })
        break
      case 'fail':
        batch.uncertain ||= outcome.uncertain
        pipeline.giveUp(batch, outcome.message)
        break
    }
    env.timers.soon(() => this.#pump())
  }
}
