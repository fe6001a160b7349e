// Encodes a checkpoint of a running store over several event loop turns. The result is the state as of one journal
// position all the same, because a log that is about to change is encoded first.

import { forEachInTurns, type PassEnv } from '#foundation/env/turns.ts'
import { CheckpointEncoder, CheckpointLayout, type JournalCursor } from './checkpoint.ts'
import type { JournaledLogState } from './log-state.ts'
import type { JournaledNodeState } from './node-state.ts'

export interface CapturedCheckpoint {
  readonly cursor: JournalCursor
  readonly bytes: Uint8Array
  /** The sequence numbers of the journal files that hold the checkpoint's tails. */
  readonly needed: ReadonlySet<number>
}

/** At most one capture may run at a time. */
export async function captureCheckpoint(
  env: PassEnv,
  state: JournaledNodeState,
  cursorNow: () => JournalCursor,
): Promise<CapturedCheckpoint> {
  const visitAll = (logs: Iterable<JournaledLogState>, visit: (log: JournaledLogState) => void): Promise<void> =>
    new Promise((resolve) => forEachInTurns(env, logs, visit, resolve))
  const layout = new CheckpointLayout()
  await visitAll(state.logs.values(), (log) => layout.add(log))
  // Start again if a log has meanwhile come to need a later format version. The version can rise only twice.
  for (;;) {
    const cursor = cursorNow()
    const encoder = new CheckpointEncoder({ cursor, state }, layout)
    const left = new Set(state.logs.values())
    const needed = new Set<number>()
    const encode = (log: JournaledLogState): void => {
      if (!left.delete(log)) return
      layout.require(log)
      if (layout.version === encoder.version) encoder.add(log)
      for (const { sequence } of log.tail) needed.add(sequence)
    }
    state.capture = encode
    await visitAll(left, encode)
    state.capture = undefined
    if (layout.version === encoder.version) return { cursor, bytes: encoder.finish(), needed }
  }
}
