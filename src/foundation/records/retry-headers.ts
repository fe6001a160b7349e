// Finds and validates the retry headers in a batch. With them, a job overrides its queue's number of delivery attempts
// and its back-off. Its priority is found with them.

import {
  ATTEMPTS_HEADER,
  BACKOFF_HEADER,
  PRIORITY_HEADER,
  retryHeaderProblem,
  TIMEOUT_HEADER,
} from '#foundation/base/features/queue-terms.ts'
import { baseOffsetAt, BATCH_RECORDS_AND_HEADERS_MAX, batchBytesAt, codecIdAt } from './batch-header.ts'
import { BadBatchError, selectedRecordsOf } from './read.ts'
import { RECORD_ERRORS_MAX, type RecordError } from './validate.ts'

export interface RetryHeader {
  readonly offset: number
  readonly name: string
  readonly text: string
}

const NAMES = [ATTEMPTS_HEADER, BACKOFF_HEADER, PRIORITY_HEADER].map((name) => ({ name, bytes: Buffer.from(name) }))
const CHECKED_NAMES = [...NAMES, { name: TIMEOUT_HEADER, bytes: Buffer.from(TIMEOUT_HEADER) }]
const PREFIX = Buffer.from('chronik-')
/**
 * Identifies a dead letter, whose retry headers are ignored. They were copied from the failed job, and apply only once
 * it is sent back to its queue.
 */
const DEAD_LETTER_HEADER = Buffer.from('__dlq.errors.topic')
/** Longer than any valid value. */
const TEXT_LENGTH_MAX = 64

/** Yields them in the batch's order, up to the first record that can't be decoded. */
export function* retryHeadersIn(chunk: Uint8Array, at: number, names = NAMES): Generator<RetryHeader, void, void> {
  const batch = Buffer.from(chunk.buffer, chunk.byteOffset + at, batchBytesAt(chunk, at))
  if (codecIdAt(chunk, at) === 0 && !(batch.includes(PREFIX) && names.some(({ bytes }) => batch.includes(bytes))))
    return
  const hasHeaders = (_offset: number, count: number): boolean => count > 0 && count <= BATCH_RECORDS_AND_HEADERS_MAX
  try {
    for (const { offset, headers } of selectedRecordsOf(chunk, at, hasHeaders)) {
      if (headers.some(({ key }) => DEAD_LETTER_HEADER.equals(key))) continue
      for (const { key, value } of headers) {
        const name = names.find(({ bytes }) => bytes.equals(key))?.name
        if (name === undefined) continue
        yield { offset, name, text: String.fromCharCode(...(value?.subarray(0, TEXT_LENGTH_MAX) ?? [])) }
      }
    }
  } catch (error) {
    // A cluster link copies batches unchecked. Undecodable records are delivered as they are, with their queue's
    // options.
    if (!(error instanceof BadBatchError)) throw error
  }
}

/** The records of a producer's valid batch whose options are malformed, or that have a priority in spite of its refusal. */
export function retryHeaderErrors(batch: Uint8Array, priorityRefusal?: string): RecordError[] {
  const errors: RecordError[] = []
  for (const { offset, name, text } of retryHeadersIn(batch, 0, CHECKED_NAMES)) {
    const index = offset - baseOffsetAt(batch, 0)
    const isRefused = priorityRefusal !== undefined && name === PRIORITY_HEADER && text !== '0'
    const problem = retryHeaderProblem(name, text) ?? (isRefused ? `${name} ${priorityRefusal}` : undefined)
    if (problem === undefined || errors.at(-1)?.index === index) continue
    if (errors.push({ index, message: `header ${problem}` }) === RECORD_ERRORS_MAX) break
  }
  return errors
}
