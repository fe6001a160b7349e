// The events of BullMQ's `QueueEvents`. `added` and `waiting` are derived from the queue's own records, so that they cost
// a producer nothing. The others are in the history: the brokers write the outcomes, and BullMQ's clients the rest.
//
// An event's id is `H-Q`: the next offsets in the history and in the queue's first partition.

import { parseJobEvent } from '#foundation/base/features/job-events.ts'
import type { JobPlace } from '#foundation/base/features/job-ids.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import { type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { jobIdOfRecord, textHeadersOf } from '#clients/queue/job-record.ts'
import { storedRangesOf } from '#clients/queue/job-search.ts'
import { withReturnValue } from '#clients/queue/outcomes/job-lookup.ts'
import { bullIdOf, envelopeOf, parsedObjectOf } from './job-form.ts'
import type { NotesRecord } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import type { BullEvent } from './types.ts'

const POLL_MS = 500
/** How long a job's event waits for the job's own record, so that `waiting` comes before it. */
const ORDER_MS = 250

export type StreamEntry = [id: string, fields: string[]]

export class EventStream {
  readonly #store: QueueStore
  readonly #consumer: Consumer
  /** The stream begins when its object was created, although connecting takes a while. */
  readonly #createdMs: number
  /** For each partition of the queue, the next offset. */
  readonly #queueNext: number[] = []
  /** Records of the history that have not been emitted. */
  readonly #pending: { record: ConsumedRecord; untilMs: number }[] = []
  #historyNext = 0
  #start: Promise<void> | undefined
  #follower: TopicFollower | undefined

  constructor(store: QueueStore) {
    this.#store = store
    this.#consumer = new Consumer(store.cluster, { onOutOfRange: 'beginning' })
    this.#createdMs = Math.floor(store.env.clock.nowMs())
  }

  /** Only the first `lastId` counts. `$` is now. */
  start(lastId: string): Promise<void> {
    return (this.#start ??= this.#assign(lastId).catch((error: unknown) => {
      this.#start = undefined
      throw error
    }))
  }

  /** Waits for up to half a second. After a failure, the next call goes on where this one was. */
  async read(): Promise<StreamEntry[]> {
    const { cluster, env, topic, topics } = this.#store
    this.#follower ??= new TopicFollower(cluster, this.#consumer, [topic, topics.history])
    const records = await this.#follower
      .poll(this.#pending.length > 0 ? ORDER_MS / 5 : POLL_MS)
      .catch((error: unknown) => {
        // A follower keeps its failure.
        this.#follower = undefined
        throw error
      })
    const entries: StreamEntry[] = []
    const nowMs = env.clock.monotonicMs()
    for (const record of records) {
      if (record.topic === topics.history) this.#pending.push({ record, untilMs: nowMs + ORDER_MS })
      else this.#queueNext[record.partition] = record.offset + 1
      if (record.topic === topic) entries.push(...this.#entriesOf(eventsOfJob(record)))
    }
    let done = 0
    try {
      for (const { record, untilMs } of this.#pending) {
        const { events = [], partition = 0, offset = -1 } = await this.#eventsOf(record)
        if (offset >= (this.#queueNext[partition] ?? 0) && nowMs < untilMs) break
        this.#historyNext = record.offset + 1
        entries.push(...this.#entriesOf(events))
        done++
      }
    } catch (error) {
      this.#store.onError(error)
    }
    this.#pending.splice(0, done)
    return entries
  }

  close(): void {
    this.#consumer.close()
  }

  async #assign(lastId: string): Promise<void> {
    const { cluster, topic, topics } = this.#store
    const [, ...named] = /^(\d+)(?:-(\d+))?$/.exec(lastId) ?? []
    await this.#store.setUp()
    const assigned = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
      const ranges = (await Promise.all([topics.history, topic].map((name) => storedRangesOf(cluster, name)))).flat()
      const recent = await findOffsets(
        cluster,
        ranges.map((range) => ({ ...range, at: { timestampMs: this.#createdMs } })),
      )
      return ranges.map(({ from, to, ...place }, i) => {
        const wanted = named.length > 0 && i < 2 ? Number(named[i] ?? 0) : recent[i]!.offset
        return { ...place, from: { offset: wanted < 0 ? to : Math.min(Math.max(wanted, from), to) } }
      })
    })
    this.#historyNext = assigned[0]!.from.offset
    for (const { partition, from } of assigned.slice(1)) this.#queueNext[partition] = from.offset
    this.#consumer.assign(assigned)
  }

  #entriesOf(events: readonly BullEvent[]): StreamEntry[] {
    const id = `${this.#historyNext}-${this.#queueNext[0]}`
    return events.map((event) => [
      id,
      Object.entries(event).flatMap(([name, value]) => (value === undefined ? [] : [name, String(value)])),
    ])
  }

  async #eventsOf({ key, value }: ConsumedRecord): Promise<Partial<JobPlace & Pick<NotesRecord, 'events'>>> {
    if (key === null || value === null) return {}
    const name = utf8TextOf(key)
    if (name.startsWith('bullmq/')) return parsedObjectOf(utf8TextOf(value)) ?? {}
    const stored = parseJobEvent(this.#store.group, name, () => utf8TextOf(value))
    // A client that removes a job publishes that itself, because it also cancels records that it replaces.
    if (stored === undefined || stored.event === 'removed') return {}
    const whole = await withReturnValue(this.#store, stored)
    const [{ event, partition, offset }, jobId] = [stored, bullIdOf(stored.jobId)]
    let fields: BullEvent
    if (whole?.event === 'completed')
      fields = { returnvalue: JSON.stringify(whole.returnvalue ?? null), prev: 'active' }
    else if (whole?.event === 'failed') fields = { failedReason: whole.failedReason, prev: 'active' }
    else if (whole?.event === 'progress') fields = { data: JSON.stringify(whole.data) }
    else return {}
    return { partition, offset, events: [{ event, jobId, ...fields }] }
  }
}

/** The client that adds a delayed job publishes its `added`. */
function eventsOfJob(record: ConsumedRecord): BullEvent[] {
  const headers = textHeadersOf(record.headers)
  const { opts, notes } = envelopeOf(headers)
  const jobId = bullIdOf(jobIdOfRecord(record))
  if (notes !== undefined) return [{ event: 'waiting', jobId }]
  if (opts.delay) return [{ event: 'waiting', jobId, prev: 'delayed' }]
  return [
    { event: 'added', jobId, name: headers[NAME_HEADER] },
    { event: 'waiting', jobId },
  ]
}
