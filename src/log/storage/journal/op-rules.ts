// What the committer needs to know about each kind of operation: whether it changes segment files, how much of a frame
// it takes, and whether it is still valid.

import { JOURNAL_RECORD_BYTES_MAX } from './journal-record.ts'
import type { Log } from '../log/log.ts'
import type { QueuedOp, ReplaceSegmentsOp } from '../log/log-op.ts'
import { epochsBytes, votersBytes } from './raft-fields.ts'

/** An upper bound on the encoded size of a log's id and folder name. */
const NAME_BYTES_MAX = 1024

/**
 * The operations that change segment files once durable. They must wait while other work on the log's files is in
 * progress.
 */
export const OP_CHANGES_FILES: { readonly [K in QueuedOp['kind']]: boolean } = {
  create: false,
  append: false,
  'epoch-start': false,
  truncate: true,
  install: true,
  'log-start': true,
  release: true,
  replace: true,
  drop: true,
  marker: false,
}

/** Whether the segments that a replacement was built from are unchanged. */
export function areReplacedSegmentsUnchanged(log: Log, op: ReplaceSegmentsOp): boolean {
  const from = log.state.segments.findIndex((segment) => segment.baseOffset === op.replaced[0]?.baseOffset)
  return op.replaced.every((was, i) => {
    const is = log.state.segments[from + i]
    return (
      is?.baseOffset === was.baseOffset &&
      is.endOffset === was.endOffset &&
      is.bytes === was.bytes &&
      is.revision === was.revision
    )
  })
}

/**
 * Returns the record and data bytes of all the log's queued operations. A truncation must be journaled in one frame
 * with everything queued after it.
 */
export function truncationFrameBytes(log: Log): [number, number] {
  let meta = 0
  let data = 0
  for (const op of log.queue) {
    const bytes = journalBytesOfOp(log, op)
    meta += bytes[0]
    data += bytes[1]
  }
  return [meta, data]
}

/**
 * An upper bound on an operation's record and data bytes in a frame. `JOURNAL_RECORD_BYTES_MAX` includes the hard state
 * or tombstone (38 bytes) that may accompany a creation, an install or a drop.
 */
export function journalBytesOfOp(log: Log, op: QueuedOp): [number, number] {
  switch (op.kind) {
    case 'append':
      return [JOURNAL_RECORD_BYTES_MAX, op.piece.bytes]
    case 'create':
      return [JOURNAL_RECORD_BYTES_MAX + NAME_BYTES_MAX + log.descriptor.length, 0]
    case 'install':
      return [JOURNAL_RECORD_BYTES_MAX + epochsBytes(op.to.epochs), 0]
    case 'epoch-start': {
      const { voters } = op.entry
      return [JOURNAL_RECORD_BYTES_MAX + (voters === undefined ? 0 : votersBytes(voters)), 0]
    }
    default:
      return [JOURNAL_RECORD_BYTES_MAX, 0]
  }
}
