// What payload validation has found on this node since it started, by topic.

import { addFindings, noFindings, type TopicFindings } from '#foundation/base/features/payload-findings.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { PayloadResult } from './batch-check.ts'

interface TopicRef {
  readonly topicId: string
  readonly topic: string
}

export interface InspectedBatch extends TopicRef {
  readonly partition: number
  readonly baseOffset: number
  readonly records: number
  readonly atMs: number
}

const RESULTS = ['valid', 'invalid', 'skipped'] as const

export class PayloadFindings {
  readonly sinceMs: number
  /** By topic id, so that a topic's successor begins at zero. */
  readonly #byTopic = new Map<string, TopicFindings>()
  readonly #isValidated: (topicId: string) => boolean

  constructor(sinceMs: number, isValidated: (topicId: string) => boolean, metrics: Metrics) {
    this.sinceMs = sinceMs
    this.#isValidated = isValidated
    metrics.readEach(
      'counter',
      {
        name: 'chronik_payload_records_total',
        help: 'Records that this node stored in topics whose payload validation is warn, by result: valid, invalid or skipped',
        labels: ['topic', 'result'],
      },
      () =>
        this.all().flatMap((found) =>
          RESULTS.map((result) => ({ labels: [found.topic, result], value: found[result] })),
        ),
    )
    metrics.readEach(
      'counter',
      {
        name: 'chronik_payload_rejected_batches_total',
        help: 'Produced batches that payload validation rejected with INVALID_RECORD',
        labels: ['topic'],
      },
      () => this.all().map(({ topic, rejectedBatches }) => ({ labels: [topic], value: rejectedBatches })),
    )
  }

  all(): readonly TopicFindings[] {
    return [...this.#byTopic.values()]
  }

  prune(): void {
    for (const topicId of this.#byTopic.keys()) if (!this.#isValidated(topicId)) this.#byTopic.delete(topicId)
  }

  onRejected(topic: TopicRef, latestRejected: TopicFindings['latestRejected']): void {
    this.#add(topic, { rejectedBatches: 1, latestRejected })
  }

  onInspected(batch: InspectedBatch, result: PayloadResult): void {
    const { atMs, partition, baseOffset } = batch
    if (result.kind !== 'checked') {
      const latestSkipped = { atMs, partition, offset: baseOffset, message: result.message }
      return this.#add(batch, { skipped: batch.records, latestSkipped })
    }
    const { records, invalid, last } = result
    const latestInvalid =
      last === undefined ? null : { atMs, partition, offset: baseOffset + last.index, message: last.message }
    this.#add(batch, { valid: records - invalid, invalid, latestInvalid })
  }

  #add({ topicId, topic }: TopicRef, more: Partial<TopicFindings>): void {
    const known = this.#byTopic.get(topicId)
    if (known === undefined && !this.#isValidated(topicId)) return
    this.#byTopic.set(topicId, addFindings(known ?? noFindings(topic), { ...noFindings(topic), ...more }))
  }
}
