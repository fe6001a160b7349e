// Payload validation of produced batches (decision 0225): how long a request waits for a check, and how much memory the
// checks take that no request waits for, the backlog.
//
// A batch that waits holds up its connection, so it waits only briefly for the registry or the slow thread (decision
// 0163). Its check is then overdue: the producer gets a retriable error, the check goes on, and the retry takes its
// result. If the backlog has no room for it, the check is abandoned instead, and the retry begins again.

import type { Timer } from '#foundation/env/env.ts'
import { BATCH_HEADER_BYTES, batchBytesAt, codecIdAt } from '#foundation/records/batch-header.ts'
import { PayloadThreads, senderKeyOf } from './threads.ts'
import type { RegistryOptions } from '../cluster.ts'
import { bytesDigest } from '../content.ts'
import { RegistryError } from '../errors.ts'
import type { SchemaRegistry } from '../registry.ts'
import {
  type BatchToValidate,
  type CheckOptions,
  checkPayloads,
  type FinishedCheck,
  type PayloadResult,
} from './batch-check.ts'
import { PayloadSchemaCache } from './schema-cache.ts'
import { LOOKUP_WAIT_MS_MAX } from '../validation/validator.ts'

/** How long the result of an overdue check waits for the retry, and how many checks are remembered. */
const RESULT_KEPT_MS = 30_000
const OVERDUE_MAX = 1000
/** The memory of a check besides its batch. */
const CHECK_BYTES = 2048

export interface RequestWait {
  readonly waitMs: number
  /** False with `acks=0`. Such a batch waits for all of `waitMs`, because an error would lose it. */
  readonly isRetried: boolean
}

interface Overdue {
  finished?: FinishedCheck
  expiry?: Timer
}

const busy = (message: string): PayloadResult => ({ kind: 'busy', message })
const STILL_RUNNING = busy('the check is waiting for the schema registry or for CPU time')
const BACKLOG_FULL = busy('too many batches are waiting for their checks')

export class PayloadValidator {
  readonly #env: RegistryOptions['env']
  readonly #cache: PayloadSchemaCache
  readonly #threads: PayloadThreads
  readonly #backlogBytesMax: number
  #backlogBytes = 0
  readonly #backlogOfTopic = new Map<string, number>()
  /** By `fingerprintOf`, oldest first. */
  readonly #overdue = new Map<string, Overdue>()
  /** The senders with a check that used up its wait, and is still running. */
  readonly #stalled = new Set<string>()

  constructor(registry: Pick<SchemaRegistry, 'run'>, options: RegistryOptions) {
    this.#env = options.env
    this.#cache = new PayloadSchemaCache(registry, options)
    this.#threads = new PayloadThreads(options.env, options.payloadMemory)
    this.#backlogBytesMax = options.payloadMemory.backlogBytes
  }

  /** Checks a batch whose request waits for the result. Never rejects. */
  validate(batch: BatchToValidate, { waitMs, isRetried }: RequestWait): Promise<PayloadResult> {
    const { timers } = this.#env
    const fingerprint = isRetried && this.#overdue.size > 0 ? fingerprintOf(batch) : ''
    const overdue = this.#overdue.get(fingerprint)
    if (overdue !== undefined && overdue.finished === undefined) return Promise.resolve(STILL_RUNNING)
    this.#forget(fingerprint)
    const { promise, resolve } = Promise.withResolvers<PayloadResult>()
    const { promise: abandoned, resolve: abandon } = Promise.withResolvers<void>()
    let slowWaitTimer: Timer | undefined
    let isAwaited = true
    const end = (result: PayloadResult): void => {
      isAwaited = false
      deadline.cancel()
      slowWaitTimer?.cancel()
      resolve(result)
    }
    const giveUp = (): void => {
      // One batch of a sender may exceed the limit, so that neither its size nor the backlog of `warn` stops it for ever.
      const isFirst = !this.#stalled.has(senderKeyOf(batch)) && this.#backlogBytes <= 2 * this.#backlogBytesMax
      const hasRoom = isFirst || this.#hasRoomFor(batch)
      end(hasRoom ? STILL_RUNNING : BACKLOG_FULL)
      if (hasRoom && isRetried) void this.#continueOverdue(batch, running)
      else abandon()
    }
    const deadline = timers.after(waitMs, giveUp)
    const onSlowWait = (isWaiting: boolean): void => {
      slowWaitTimer?.cancel()
      if (!isWaiting || !isAwaited || !isRetried) return
      // The other batches of a stalled sender don't wait, so that their waits don't add up.
      slowWaitTimer = timers.after(this.#stalled.has(senderKeyOf(batch)) ? 0 : LOOKUP_WAIT_MS_MAX, giveUp)
    }
    const running = this.#check(batch, { earlier: overdue?.finished, onSlowWait, abandoned })
    void running.then(({ result }) => end(result))
    return promise
  }

  /** Checks a batch that nothing waits for, unless the backlog is full. Never rejects. */
  async inspect(batch: BatchToValidate): Promise<PayloadResult> {
    if (!this.#hasRoomFor(batch)) return BACKLOG_FULL
    return (await this.#inBacklog(batch, this.#check(batch))).result
  }

  async close(): Promise<void> {
    for (const fingerprint of this.#overdue.keys()) this.#forget(fingerprint)
    this.#cache.close()
    await this.#threads.close()
  }

  async #check(batch: BatchToValidate, options?: CheckOptions): Promise<FinishedCheck> {
    try {
      return await checkPayloads({ cache: this.#cache, threads: this.#threads }, batch, options)
    } catch (error) {
      if (error instanceof RegistryError) return { result: busy(error.message), answers: [] }
      const cause = error instanceof Error ? error.stack : String(error)
      this.#env.log.error('payload validation failed unexpectedly; please report this', { topic: batch.topic, cause })
      return { result: busy("internal error; see the node's log"), answers: [] }
    }
  }

  /** A topic may take as much as it leaves free, so that one topic never fills the backlog for all. */
  #hasRoomFor({ topic, bytes }: BatchToValidate): boolean {
    return (
      (this.#backlogOfTopic.get(topic) ?? 0) + bytes.length + CHECK_BYTES <= this.#backlogBytesMax - this.#backlogBytes
    )
  }

  async #inBacklog({ topic, bytes }: BatchToValidate, running: Promise<FinishedCheck>): Promise<FinishedCheck> {
    const add = (size: number): void => {
      const ofTopic = (this.#backlogOfTopic.get(topic) ?? 0) + size
      this.#backlogBytes += size
      if (ofTopic === 0) this.#backlogOfTopic.delete(topic)
      else this.#backlogOfTopic.set(topic, ofTopic)
    }
    add(bytes.length + CHECK_BYTES)
    const finished = await running
    add(-(bytes.length + CHECK_BYTES))
    return finished
  }

  async #continueOverdue(batch: BatchToValidate, running: Promise<FinishedCheck>): Promise<void> {
    const fingerprint = fingerprintOf(batch)
    // If a retry began a second check before the first was overdue, the result of whichever ends first counts.
    const overdue: Overdue = this.#overdue.get(fingerprint) ?? {}
    this.#overdue.set(fingerprint, overdue)
    if (this.#overdue.size > OVERDUE_MAX) this.#forget(this.#overdue.keys().next().value!)
    const stallsSender = !this.#stalled.has(senderKeyOf(batch))
    this.#stalled.add(senderKeyOf(batch))
    const finished = await this.#inBacklog(batch, running)
    if (stallsSender) this.#stalled.delete(senderKeyOf(batch))
    if (this.#overdue.get(fingerprint) !== overdue || overdue.finished !== undefined) return
    if (finished.result.kind === 'busy') return this.#forget(fingerprint)
    overdue.finished = finished
    overdue.expiry = this.#env.timers.after(RESULT_KEPT_MS, () => this.#forget(fingerprint))
  }

  #forget(fingerprint: string): void {
    this.#overdue.get(fingerprint)?.expiry?.cancel()
    this.#overdue.delete(fingerprint)
  }
}

/** Covers all that a result depends on. A producer may give its retry a new header, with another epoch or sequence. */
function fingerprintOf({ rules, keyHeader, exemptHeader, uncompressedBytesMax, bytes }: BatchToValidate): string {
  const context = JSON.stringify([
    rules.key,
    keyHeader,
    exemptHeader,
    uncompressedBytesMax,
    codecIdAt(bytes, 0),
    batchBytesAt(bytes, 0),
  ])
  return context + bytesDigest(bytes.subarray(BATCH_HEADER_BYTES))
}
