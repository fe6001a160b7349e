// Keeps the batches that decompress to much more than their size off the event loop, and bounds their memory (decision
// 0254). A thread prepares them before their append. One batch of the node is decompressed at a time, and senders take turns.

import { ExclusiveTurns } from '#foundation/base/collections/exclusive-turns.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { WorkerQueue } from '#foundation/env/worker-queue.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES, codecIdAt, recordCountAt } from '#foundation/records/batch-header.ts'
import { expectedDecompressedBytes, SMALL_BATCH_BYTES_MAX } from '#foundation/records/expected-size.ts'
import { type BatchSummaries, measureCompressedBatch } from '#foundation/records/validate.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { type BatchConfigs, batchConfigsOf, prepareBatch } from '#kafka/partition/prepare-batch.ts'
import type { ProduceRefused } from '#kafka/partition/produce.ts'
import { checksRecords } from '#kafka/partition/record-checks.ts'
import type { ProduceContext } from '../handler.ts'
import type { LargeBatchJob, LargeBatchResult } from './large-batch-program.ts'
import type { ProduceEntry } from './produce-entry.ts'
import type { ProduceOperation } from './produce-operation.ts'
import { mayBeAppended } from './schema-ids.ts'

/** The event loop decompresses this much for one request. Its further compressed batches count as large. */
const REQUEST_BYTES_MAX = 32 * 1024 * 1024
/** Reading this many records takes as long as decompressing a few megabytes. */
const SMALL_BATCH_RECORDS_MAX = 50_000
const THREAD = { heapMegabytesMax: 256, timeoutMs: 600_000, idleMs: 30_000, lengthMax: 1, sizeMax: 1 }
const LOG_INTERVAL_MS = 60_000
const loadProgram = () => import('./large-batch-program.ts')

/** Clients retry this code without refreshing their metadata. */
const NOT_PREPARED: ProduceRefused = {
  kind: 'refused',
  error: ErrorCode.NOT_ENOUGH_REPLICAS,
  message: 'the batch is large when decompressed, and could not be validated yet',
  recordErrors: [],
}
const UNPREPARED = { configs: '', result: NOT_PREPARED }

/** Who shares a thread's time with whom. */
export const senderOf = ({ principal, clientHost, clientId }: ProduceContext): string =>
  JSON.stringify([principalText(principal), clientHost, clientId])

const keyOf = (config: BatchConfigs): string => JSON.stringify(batchConfigsOf(config))

/** Where the event loop decodes a batch several times, one that could not have been sent uncompressed takes a turn. */
const smallBytesMaxOf = (target: ProduceEntry['target']): number =>
  typeof target !== 'number' && checksRecords(target.config)
    ? Math.min(SMALL_BATCH_BYTES_MAX, target.config['max.message.bytes'])
    : SMALL_BATCH_BYTES_MAX

export class LargeBatches {
  /** Whoever decompresses or parses a large batch takes a turn, so that the node needs the memory only once. */
  readonly turns = new ExclusiveTurns()
  readonly #env: Env
  readonly #log: QuietLog
  readonly #thread: WorkerQueue<LargeBatchJob, LargeBatchResult>
  /** By the batch's bytes, with the configs that the result is valid for. */
  readonly #results = new WeakMap<Uint8Array, { readonly configs: string; readonly result: LargeBatchResult }>()
  #isClosed = false

  constructor(env: Env) {
    this.#env = env
    this.#log = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    this.#thread = new WorkerQueue(env, { program: loadProgram, ...THREAD })
  }

  /**
   * Sets `isLarge` on the batches of a request. The framing of one may understate its size, so the others are decompressed
   * here, while the request can still wait. They keep a `summary`, which saves their append that work.
   */
  mark(batches: readonly ProduceEntry[], summaries?: BatchSummaries): void {
    let bytesLeft = REQUEST_BYTES_MAX
    for (const batch of batches) {
      const { records, target } = batch
      if (records === null || records.length < BATCH_HEADER_BYTES || codecIdAt(records, 0) === 0 || batch.isRestore)
        continue
      const bytesMax = Math.min(smallBytesMaxOf(target), bytesLeft)
      batch.isLarge =
        bytesMax <= 0 ||
        recordCountAt(records, 0) > SMALL_BATCH_RECORDS_MAX ||
        expectedDecompressedBytes(records) > bytesMax
      if (batch.isLarge || (typeof target === 'number' && target !== ErrorCode.NOT_LEADER_OR_FOLLOWER)) continue
      const summary = summaries?.summaryOf(records)
      const measured = summary ? { bytes: summary.bytes, summary } : measureCompressedBatch(records, bytesMax)
      batch.summary = measured?.summary
      batch.isLarge = measured === undefined
      bytesLeft -= measured?.bytes ?? bytesMax
    }
  }

  /** Resolves when the request's large batches are prepared. Undefined if it has none. None begins after `waitMs`. */
  begin(operation: ProduceOperation, waitMs: number): Promise<void> | undefined {
    if (!operation.batches.some(({ isLarge }) => isLarge)) return undefined
    const { batches, context, zstdAllowed } = operation
    const untilMs = this.#env.clock.monotonicMs() + waitMs
    const large = batches.filter(({ isLarge }) => isLarge)
    for (const { records } of large) this.#results.set(records!, UNPREPARED)
    return (async () => {
      for (const batch of large) {
        await this.turns.run(senderOf(context), async () => {
          const { target, records } = batch
          if (typeof target === 'number' || !mayBeAppended(target, records)) return
          const { clock } = this.#env
          const startMs = clock.monotonicMs()
          if (startMs >= untilMs) return
          const config = batchConfigsOf(target.config)
          const result = await this.#run({ records, config, zstdAllowed, nowMs: clock.nowMs() })
          context.charge?.addThreadTime(clock.monotonicMs() - startMs)
          this.#results.set(records, { configs: keyOf(config), result })
        })
      }
    })()
  }

  /** `prepareBatch` for the event loop. It decompresses a large batch only if the topic's configs have just changed. */
  readonly prepare: typeof prepareBatch = (sent, config, options, nowMs) => {
    const known = this.#results.get(sent)
    if (known === UNPREPARED) return NOT_PREPARED
    if (known === undefined || known.configs !== keyOf(config)) return prepareBatch(sent, config, options, nowMs)
    const { result } = known
    if (result.kind === 'refused') return result
    const records = result.repaired ?? sent
    return { kind: 'prepared', records, stored: result.recompressed ?? records, valid: result.valid }
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#thread.close()
  }

  async #run(job: LargeBatchJob): Promise<LargeBatchResult> {
    try {
      const outcome = await this.#thread.run(job, 1)
      if (outcome.kind === 'done') return outcome.response
      if (this.#isClosed) return NOT_PREPARED
      throw new Error(`the outcome was ${outcome.kind}`)
    } catch (error) {
      const message = 'the thread for large batches failed, so the event loop validates a large batch'
      this.#log.write('warn', message, message, { error: stackOfError(error) })
      return (await this.#env.host.compute(loadProgram)).runLargeBatchJob(job)
    }
  }
}
