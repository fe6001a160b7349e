// The entry point of the thread that prepares large batches (see `WorkerProgram`).

import { freeBuffer } from '#foundation/base/free-buffer.ts'
import type { RelieveHeap, WorkerHandler } from '#foundation/env/workers.ts'
import type { ValidBatch } from '#foundation/records/validate.ts'
import { type BatchConfigs, prepareBatch } from '#kafka/partition/prepare-batch.ts'
import type { ProduceRefused } from '#kafka/partition/produce.ts'

export const workerModuleUrl: string = import.meta.url

export interface LargeBatchJob {
  readonly records: Uint8Array
  readonly config: BatchConfigs
  readonly zstdAllowed: boolean
  readonly nowMs: number
}

/** A `PreparedBatch` without the bytes that the sender of the job already has. */
export type LargeBatchResult =
  | ProduceRefused
  | {
      readonly kind: 'prepared'
      readonly repaired: Uint8Array | undefined
      readonly recompressed: Uint8Array | undefined
      readonly valid: ValidBatch
    }

export function runLargeBatchJob(job: LargeBatchJob): LargeBatchResult {
  const result = prepareBatch(job.records, job.config, job, job.nowMs)
  if (result.kind === 'refused') return result
  const { records, stored, valid } = result
  const repaired = records === job.records ? undefined : records
  return { kind: 'prepared', repaired, recompressed: stored === records ? undefined : stored, valid }
}

export function loadWorkerHandler(relieveHeap?: RelieveHeap): Promise<WorkerHandler<LargeBatchJob, LargeBatchResult>> {
  return Promise.resolve(async (job) => {
    const result = runLargeBatchJob(job)
    // An idle thread would keep the job's buffers. Validation alone frees what it has decompressed.
    const isUnchanged = result.kind === 'prepared' && (result.repaired ?? result.recompressed) === undefined
    freeBuffer(job.records)
    relieveHeap?.(!isUnchanged)
    return result
  })
}
