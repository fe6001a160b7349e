// Test support: compressed batches that are large enough for the validation thread, valid and invalid.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { assembleBatchWithCrc, buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import { BATCH_BYTES_MIN, LARGE_REQUEST_BYTES_MIN } from '../connection/early-validation.ts'

const RECORD_BYTES_MAX = 50_000
/** Later than the topic allows, by any clock. */
const FUTURE_MS = 2 ** 50

/** The configs of a topic that gives each sample its `errorCode`. */
export const STRICT_TOPIC_CONFIGS = {
  'cleanup.policy': 'compact',
  'segment.bytes': '1048576',
  'message.timestamp.after.max.ms': '3600000',
  'max.decompressed.message.bytes': String(RECORD_BYTES_MAX),
}

export interface SampleBatch {
  readonly what: string
  readonly records: Uint8Array
  readonly errorCode: ErrorCode
}

export function sampleBatches(chance: Prng): SampleBatch[] {
  const record = (bytes: number): RecordToAppend => ({
    key: chance.bytes(1),
    value: chance.bytes(bytes),
    timestampMs: 1,
  })
  const samples = (codec: Codec, bytes: number): SampleBatch[] => {
    const withLast = (last: Partial<RecordToAppend>) =>
      buildBatch([record(bytes), { ...record(1), ...last }], { codec })
    const valid = withLast({})
    const { INVALID_RECORD, INVALID_TIMESTAMP, NONE } = ErrorCode
    const cutOff = assembleBatchWithCrc(valid.subarray(0, BATCH_HEADER_BYTES), valid.subarray(BATCH_HEADER_BYTES, -20))
    return [
      { what: 'valid records', records: valid, errorCode: NONE },
      { what: 'a null value', records: withLast({ value: null }), errorCode: NONE },
      { what: 'a null key', records: withLast({ key: null }), errorCode: INVALID_RECORD },
      { what: 'a late timestamp', records: withLast({ timestampMs: FUTURE_MS }), errorCode: INVALID_TIMESTAMP },
      {
        what: 'a huge record',
        records: withLast({ value: new Uint8Array(RECORD_BYTES_MAX) }),
        errorCode: INVALID_RECORD,
      },
      { what: 'a cut-off stream', records: cutOff, errorCode: INVALID_RECORD },
    ]
  }
  const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const
  return codecs.flatMap((codec) => [BATCH_BYTES_MIN, LARGE_REQUEST_BYTES_MIN].flatMap((bytes) => samples(codec, bytes)))
}
