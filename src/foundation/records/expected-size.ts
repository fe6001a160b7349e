// How large compressed data will be, from its framing and without decoding it. The result is a hint: a sender can make it
// wrong, so it may choose a buffer or a thread, but never decides whether a batch is valid.

import { BATCH_HEADER_BYTES, codecIdAt } from './batch-header.ts'
import { CodecFault } from './codec-fault.ts'
import { type Codec, codecOf } from './codecs.ts'
import { lz4ExpectedBytes } from './lz4.ts'
import { SCRATCH_OUTPUT_BYTES } from './scratch/block-decoders.ts'
import { zstdExpectedBytes } from './scratch/zstd-frame.ts'
import { snappyExpectedBytes } from './snappy.ts'
import { gzipExpectedBytes } from './stream-decoder.ts'

/** A batch whose records exceed this size is *large*: they do not fit the memory that decompression reuses. */
export const SMALL_BATCH_BYTES_MAX = SCRATCH_OUTPUT_BYTES

const EXPECTED_BYTES: Readonly<Record<Codec, (bytes: Uint8Array) => number>> = {
  none: () => 0,
  gzip: gzipExpectedBytes,
  snappy: snappyExpectedBytes,
  lz4: lz4ExpectedBytes,
  zstd: zstdExpectedBytes,
}

/** The bytes that decompressing the batch is expected to produce. Zero if it is uncompressed or its framing is malformed. */
export function expectedDecompressedBytes(batch: Uint8Array): number {
  const id = batch.length > BATCH_HEADER_BYTES ? codecIdAt(batch, 0) : 0
  if (id === 0) return 0
  try {
    return EXPECTED_BYTES[codecOf(id) ?? 'none'](batch.subarray(BATCH_HEADER_BYTES))
  } catch (error) {
    if (error instanceof CodecFault) return 0
    throw error
  }
}

export const seemsLarge = (batch: Uint8Array): boolean => expectedDecompressedBytes(batch) > SMALL_BATCH_BYTES_MAX
