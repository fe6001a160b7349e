// Splits a record batch of a job queue into spans of offsets with equal options. A job can set its own number of
// attempts, its back-off and its priority in headers.

import { ATTEMPTS_HEADER, PRIORITY_HEADER, retryHeaderProblem } from '#foundation/base/features/queue-terms.ts'
import { retryHeadersIn } from '#foundation/records/retry-headers.ts'
import type { OffsetSpan } from '../state/share-state.ts'
import { NO_RETRY_OPTIONS, type RetryOptions, retryOptionsOf } from './delivery-rules.ts'

interface OwnOptions {
  readonly retry?: RetryOptions | undefined
  /** Undefined instead of 0. */
  readonly priority?: number | undefined
}

export interface JobSpan extends OffsetSpan, OwnOptions {}

/** `spans` are the offsets of the records of the batch at `at`. Of two headers with one name, the last counts. */
export function jobSpansOf(chunk: Uint8Array, at: number, spans: readonly OffsetSpan[]): readonly JobSpan[] {
  if (spans.length === 0) return spans
  const byOffset = new Map<number, OwnOptions>()
  for (const { offset, name, text } of retryHeadersIn(chunk, at)) {
    // A malformed header dates from before the topic was a queue.
    if (retryHeaderProblem(name, text) !== undefined) continue
    let { retry, priority } = byOffset.get(offset) ?? {}
    const { attempts, backoff } = retry ?? NO_RETRY_OPTIONS
    if (name === PRIORITY_HEADER) priority = Number(text) || undefined
    else retry = name === ATTEMPTS_HEADER ? retryOptionsOf(Number(text), backoff) : retryOptionsOf(attempts, text)
    byOffset.set(offset, { retry, priority })
  }
  if (byOffset.size === 0) return spans
  const divided: JobSpan[] = []
  const add = (firstOffset: number, lastOffset: number, { retry, priority }: OwnOptions = {}): void => {
    if (lastOffset < firstOffset) return
    const last = divided.at(-1)
    if (last?.lastOffset === firstOffset - 1 && last.retry === retry && last.priority === priority)
      divided[divided.length - 1] = { ...last, lastOffset }
    else divided.push({ firstOffset, lastOffset, retry, priority })
  }
  const offsets = [...byOffset.keys()].toReversed()
  for (const { firstOffset, lastOffset } of spans) {
    let next = firstOffset
    while ((offsets.at(-1) ?? Infinity) <= lastOffset) {
      const offset = offsets.pop()!
      add(next, offset - 1)
      add(offset, offset, byOffset.get(offset))
      next = offset + 1
    }
    add(next, lastOffset)
  }
  return divided
}
