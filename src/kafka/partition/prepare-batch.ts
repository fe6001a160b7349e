// The part of an append that depends only on the batch and its topic's configs: validation, repair, the topic's codec and
// the limits on size. It is pure, so another thread can run it.

import { assert } from '#foundation/base/assert.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_BYTES_MAX, BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { type Codec, inspectDecompressed, STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { validateOrRepairBatch } from '#foundation/records/repair.ts'
import { recompressBatch } from '#foundation/records/rewrite.ts'
import type { BatchSummaries, ValidationRules, ValidBatch } from '#foundation/records/validate.ts'
import { RECORD_CHECK_CONFIGS, uncompressedBytesMaxOf } from './record-checks.ts'
import type { ProduceRefused } from './produce.ts'

const BATCH_CONFIGS = [
  ...RECORD_CHECK_CONFIGS,
  'cleanup.policy',
  'compression.gzip.level',
  'compression.type',
  'compression.zstd.level',
  'max.decompressed.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
  'segment.bytes',
] as const
export type BatchConfigs = Pick<TopicConfigs, (typeof BATCH_CONFIGS)[number]>

export const batchConfigsOf = (config: BatchConfigs): BatchConfigs =>
  Object.fromEntries(BATCH_CONFIGS.map((name) => [name, config[name]])) as BatchConfigs

export interface PrepareOptions {
  /** zstd needs Produce v7 (KIP-110). */
  readonly zstdAllowed: boolean
  readonly summaries?: BatchSummaries | undefined
}

export interface PreparedBatch {
  readonly kind: 'prepared'
  /** The batch as it was sent, or its repaired copy. */
  readonly records: Uint8Array
  /** The same in the topic's codec. */
  readonly stored: Uint8Array
  readonly valid: ValidBatch
}

export function prepareBatch(
  sent: Uint8Array,
  config: BatchConfigs,
  options: PrepareOptions,
  nowMs: number,
): PreparedBatch | ProduceRefused {
  const { records, valid } = validateOrRepairBatch(sent, rulesFor(config, options, nowMs))
  if (valid.kind === 'invalid') {
    return { kind: 'refused', error: ErrorCode[valid.error], message: valid.message, recordErrors: valid.recordErrors }
  }
  const stored = withTopicCompression(records, valid, config)
  return sizeProblem(stored, config) ?? { kind: 'prepared', records, stored, valid }
}

function rulesFor(config: BatchConfigs, options: PrepareOptions, nowMs: number): ValidationRules {
  return {
    nowMs,
    timestampType: config['message.timestamp.type'],
    timestampBeforeMaxMs: config['message.timestamp.before.max.ms'],
    timestampAfterMaxMs: config['message.timestamp.after.max.ms'],
    batchBytesMax: Math.min(config['max.message.bytes'], BATCH_BYTES_MAX),
    uncompressedBytesMax: uncompressedBytesMaxOf(config),
    decompressedRecordBytesMax: config['max.decompressed.message.bytes'],
    keyRequired: config['cleanup.policy'].includes('compact'),
    zstdAllowed: options.zstdAllowed,
    summaries: options.summaries,
  }
}

function withTopicCompression(records: Uint8Array, valid: ValidBatch, config: BatchConfigs): Uint8Array {
  const type = config['compression.type']
  const codec = type === 'uncompressed' ? 'none' : type
  if (codec === 'producer' || codec === valid.codec) return records
  const levels: Partial<Record<Codec, number>> = {
    gzip: config['compression.gzip.level'],
    zstd: config['compression.zstd.level'],
  }
  const sent = records.subarray(BATCH_HEADER_BYTES)
  return inspectDecompressed(valid.codec, sent, STORED_UNCOMPRESSED_BYTES_MAX, (payload) => {
    assert(payload.kind === 'ok', 'a valid batch decompresses')
    return recompressBatch(records, payload.bytes, { codec, level: levels[codec] })
  })
}

/** Checks the size again, because recompression may have grown the batch. */
export function sizeProblem(
  { length }: Uint8Array,
  config: BatchConfigs,
  batchBytesMax = Math.min(config['max.message.bytes'], BATCH_BYTES_MAX),
): ProduceRefused | undefined {
  const refused = (error: ErrorCode, message: string) =>
    ({ kind: 'refused', error, message, recordErrors: [] }) as const
  if (length > batchBytesMax) {
    const stored = `with compression.type=${config['compression.type']} the batch has ${length} bytes`
    return refused(ErrorCode.MESSAGE_TOO_LARGE, `${stored}, which exceeds max.message.bytes (${batchBytesMax})`)
  }
  if (length <= config['segment.bytes']) return undefined
  return refused(
    ErrorCode.RECORD_LIST_TOO_LARGE,
    `the batch of ${length} bytes exceeds segment.bytes (${config['segment.bytes']})`,
  )
}
