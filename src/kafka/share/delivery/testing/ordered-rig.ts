// Test support: the delivery window and the records of a share partition that is ordered by key, over a log in memory.
// The test decides when a write begins and succeeds.

import assert from 'node:assert/strict'
import { asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import * as header from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import type { ShareReadResult, ShareSourceReplica } from '../../ports.ts'
import { PackedBatches } from '../../state/packed-batches.ts'
import {
  type DeliveryProgress,
  type HandedOverLock,
  mergeDeliveryProgress,
  NO_DELIVERY_TOTALS,
} from '../../state/share-state.ts'
import { Acquisition } from '../acquisition.ts'
import { DeliveredBatches } from '../cached-read.ts'
import { DeliverableRecords } from '../deliverable-records.ts'
import type { ShareDeliveryConfig } from '../delivery-rules.ts'
import { DeliveryWindow } from '../delivery-window.ts'
import { ShareReadCache } from '../read-cache.ts'
import { locksToHandOver } from '../restore-delivery-window.ts'
import { WAITING_RETRIES_MAX } from '../retry-limit.ts'

const RULES: ShareDeliveryConfig = {
  lockMs: 30_000,
  attempts: 0,
  isQueue: true,
  isPaused: false,
  hasResults: false,
  isOrdered: true,
  deliveryLimit: 100,
  locksMax: 2000,
  mayRenew: true,
  hasDeadLetterTopic: false,
  discardsFailures: false,
  backoffMs: 0,
  backoffMaxMs: 60_000,
}
const READ_BATCHES_MAX = 8

export class OrderedRig {
  readonly time = new FakeClock()
  readonly cache = new ShareReadCache(4 << 20)
  readonly batches: Uint8Array[] = []
  readonly warnings: string[] = []
  /** The record batches of the latest `take`. */
  sent: Uint8Array[] = []
  logStartOffset = 0
  endOffset = 0
  readError: ErrorCode = ErrorCode.NONE
  waitingMax = WAITING_RETRIES_MAX
  stored: DeliveryProgress = { startOffset: 0, stateBatches: [], totals: NO_DELIVERY_TOTALS }
  window: DeliveryWindow
  records: DeliverableRecords
  #hasYielded = false

  constructor(rules: Partial<ShareDeliveryConfig> = {}) {
    this.window = this.#load({ ...RULES, ...rules }, [])
    this.records = this.#open()
  }

  get now() {
    return { monotonicMs: this.time.clock.monotonicMs(), wallMs: this.time.clock.nowMs() }
  }

  /** Appends one batch. Each character of a text is a key, and `-` is none. */
  append(keys: string | readonly (string | null)[], options: BatchOptions = {}): void {
    const records = Array.from(keys, (key) => ({
      key: key === null || key === '-' ? null : Buffer.from(key),
      value: Buffer.from(`value of ${key}`),
      timestampMs: 1,
    }))
    this.appendBatch(buildBatch(records, options))
  }

  appendBatch(batch: Uint8Array): void {
    Buffer.from(batch.buffer, batch.byteOffset).writeBigInt64BE(BigInt(this.endOffset))
    this.batches.push(batch)
    this.endOffset = header.nextOffsetAt(batch, 0)
  }

  /** Acquires like a fetch that waits for the share partition's next turns, and returns the offsets. */
  take(maxRecords = 500, memberId = 'm', isRecordLimit = true): number[] {
    const acquisition = new Acquisition({ memberId, maxRecords, isRecordLimit, batchSize: maxRecords })
    const delivered = new DeliveredBatches()
    do {
      this.#hasYielded = false
      this.records.beginTurn()
      this.records.acquire(acquisition, delivered, () => true)
    } while (acquisition.count === 0 && this.#hasYielded)
    this.sent = delivered.chunks
    return acquisition.spans.flatMap(({ firstOffset, lastOffset }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, i) => firstOffset + i),
    )
  }

  acknowledge(offsets: readonly number[], type: number = AcknowledgeType.ACCEPT, memberId = 'm'): void {
    const all = offsets.map((offset) => ({ firstOffset: offset, lastOffset: offset, type }))
    assert.equal(this.window.acknowledge(memberId, all, this.now), undefined)
  }

  /** Returns the function that makes the write succeed. */
  beginWrite(): () => void {
    const [update, { order }] = [this.window.takeUpdate(), this.window]
    const write = order?.onWriteBegun()
    return () => {
      this.stored = mergeDeliveryProgress(this.stored, update)
      order?.onDurable(write!)
    }
  }

  write(): void {
    this.beginWrite()()
  }

  /** Accepts the records durably, and takes the next. */
  finish(offsets: readonly number[]): number[] {
    this.acknowledge(offsets)
    this.write()
    return this.take()
  }

  async pass(ms: number): Promise<void> {
    await this.time.advance(ms)
    this.window.tick(this.now)
  }

  changeRules(rules: Partial<ShareDeliveryConfig>): void {
    this.window.changeRules({ ...this.window.rules, ...rules }, this.now)
    this.records.close()
    this.records = this.#open()
  }

  /** A new leader loads what is stored. */
  changeLeader({ keepsLocks = false, ...rules }: Partial<ShareDeliveryConfig> & { keepsLocks?: boolean } = {}): void {
    this.records.close()
    this.window = this.#load(
      { ...this.window.rules, ...rules },
      keepsLocks ? locksToHandOver(this.window.ranges, 1) : [],
    )
    this.records = this.#open()
  }

  #load(rules: ShareDeliveryConfig, locks: HandedOverLock[]): DeliveryWindow {
    const stateBatches = PackedBatches.of(this.stored.stateBatches)
    return new DeliveryWindow({ ...this.stored, stateBatches, locks }, rules, this.now)
  }

  #open(): DeliverableRecords {
    const source = { topic: 't', endOffset: () => this.endOffset, read: (from: number) => this.#read(from) }
    return new DeliverableRecords({
      env: this.time,
      id: { groupId: 'g', topicId: 't', partition: 0 },
      source: Object.defineProperty(source, 'logStartOffset', {
        get: () => this.logStartOffset,
      }) as unknown as ShareSourceReplica,
      window: this.window,
      cache: this.cache,
      readCommitted: false,
      warnings: { warn: (message) => void this.warnings.push(message) },
      waitingMax: () => this.waitingMax,
      onReady: () => undefined,
      onYielded: () => (this.#hasYielded = true),
      onChanged: () => undefined,
    })
  }

  #read(from: number): ShareReadResult {
    if (this.readError !== ErrorCode.NONE) return { errorCode: this.readError, records: undefined, aborted: [] }
    const first = this.batches.findIndex((batch) => header.lastOffsetAt(batch, 0) >= from)
    const chunks = this.batches.slice(first, first + READ_BATCHES_MAX)
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0)
    const records = { chunks, bytes, next: asOffset(header.nextOffsetAt(chunks.at(-1)!, 0)) }
    return { errorCode: ErrorCode.NONE, records, aborted: [] }
  }
}
