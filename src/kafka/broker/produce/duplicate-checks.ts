// Compares presumed duplicates with the log, within node-wide limits on memory and concurrent reads. Such a batch
// counts as a retry only if the log has the same records.

import { stackOfError } from '#foundation/base/error-text.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import {
  compareWithLog,
  type DuplicateVerdict,
  type PresumedDuplicate,
} from '#kafka/partition/producers/duplicate-evidence.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { producerIdAt } from '#foundation/records/batch-header.ts'

const RUNNING_MAX = 2
/** Beyond this, producers are told to retry. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024
const OVERHEAD_BYTES = 1024

export const DUPLICATE_REFUSALS = {
  different: {
    error: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    message: 'a batch was refused, because other records have its producer id and sequences; restart the producer',
  },
  // After an out-of-order error, clients would write the batch again in a new epoch.
  unknown: {
    error: ErrorCode.REQUEST_TIMED_OUT,
    message: "a batch repeats its producer's sequences, but could not be compared with the stored records",
  },
} as const

export class DuplicateChecks {
  readonly #quietLog: Pick<QuietLog, 'write'>
  readonly #running = new Limiter(RUNNING_MAX)
  #waitingBytes = 0

  constructor(quietLog: Pick<QuietLog, 'write'>) {
    this.#quietLog = quietLog
  }

  /** Copies the batch. Never rejects. */
  async compare(
    partition: Pick<Partition, 'index' | 'log' | 'topic'>,
    duplicate: PresumedDuplicate,
  ): Promise<DuplicateVerdict> {
    if (this.#waitingBytes >= WAITING_BYTES_MAX) return 'unknown'
    const batch = new Uint8Array(duplicate.batch)
    const fields = { topic: partition.topic, partition: partition.index, producerId: producerIdAt(batch, 0) }
    this.#waitingBytes += batch.length + OVERHEAD_BYTES
    try {
      const verdict = await this.#running.within(() => compareWithLog(partition.log, { ...duplicate, batch }))
      const level = verdict === 'different' ? 'warn' : 'info'
      if (verdict !== 'same') this.#quietLog.write(level, verdict, DUPLICATE_REFUSALS[verdict].message, fields)
      return verdict
    } catch (error) {
      this.#quietLog.write('warn', 'comparison', DUPLICATE_REFUSALS.unknown.message, {
        ...fields,
        error: stackOfError(error),
      })
      return 'unknown'
    } finally {
      this.#waitingBytes -= batch.length + OVERHEAD_BYTES
    }
  }
}
