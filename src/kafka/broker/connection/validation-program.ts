// The entry point of the validation thread (see `TaskProgram`). A task is a produced batch, and its result is a
// `RecordsSummary`.

import { SharedTaskRunner } from '#foundation/env/shared-tasks.ts'
import type { TaskRunner } from '#foundation/env/spare-core.ts'
import { type RecordsSummary, summarizeCompressedBatch } from '#foundation/records/validate.ts'

export const workerModuleUrl: string = import.meta.url

export function openTaskRunner(memory: SharedArrayBuffer): TaskRunner {
  return new SharedTaskRunner(memory, (batch, result) => {
    const summary = summarizeCompressedBatch(batch)
    if (summary === undefined) return false
    result.set([summary.bytes, summary.minTimestampMs, summary.maxTimestampMs, Number(summary.isKeyMissing)])
    return true
  })
}

export function summaryOfResult(result: Float64Array): RecordsSummary {
  return { bytes: result[0]!, minTimestampMs: result[1]!, maxTimestampMs: result[2]!, isKeyMissing: result[3] === 1 }
}
